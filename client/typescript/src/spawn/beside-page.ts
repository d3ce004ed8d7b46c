// CommonJS does not know where it was loaded from.
export default () => new Worker("web-worker-0.js");
