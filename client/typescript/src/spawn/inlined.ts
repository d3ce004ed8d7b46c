import source from "built-worker";

let url: string | undefined;

export default () => new Worker((url ??= URL.createObjectURL(new Blob([source], { type: "text/javascript" }))));
