// Bundlers recognise this very form, and copy the file.
export default () => new Worker(new URL("./web-worker-0.js", import.meta.url));
