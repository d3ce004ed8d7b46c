// What the forms do through the tunnel. Each takes its form, and returns a summary and perhaps details.
import { mixDNS } from "@nymproject/mix-dns";
import { mixFetch } from "@nymproject/mix-fetch";
import { MixWebSocket } from "@nymproject/mix-websocket";

import { throughMixnet } from "./ethers-transport.js";

const REPLY_MS = 60_000;

/** By the id of the form. */
export const actions = { fetch: fetchPage, dns, websocket, download, ens };

async function fetchPage(form) {
  const response = await mixFetch(form.url.value);
  return [`${response.status} ${response.statusText}`, await response.text()];
}

async function dns(form) {
  const host = form.host.value.trim();
  return [`${host} is ${await mixDNS(host)}`];
}

async function websocket(form) {
  const socket = new MixWebSocket(form.url.value);
  const { promise, resolve, reject } = Promise.withResolvers();
  const fail = (reason) => reject(new Error(reason));
  socket.addEventListener("open", () => socket.send(form.text.value).catch(reject));
  socket.addEventListener("message", ({ data }) => resolve(typeof data === "string" ? data : `${data.byteLength} bytes`));
  socket.addEventListener("error", ({ message }) => fail(message));
  socket.addEventListener("close", ({ code }) => fail(`the server closed the connection without a reply (code ${code})`));
  const timer = setTimeout(fail, REPLY_MS, `no reply within ${REPLY_MS / 1000} s`);
  try {
    return ["A reply", await promise];
  } finally {
    clearTimeout(timer);
    await socket.close();
  }
}

async function download(form) {
  const link = form.querySelector("a");
  link.hidden = true;
  URL.revokeObjectURL(link.href);
  const response = await mixFetch(form.url.value);
  if (!response.ok) throw new Error(`the server answered ${response.status} ${response.statusText}`);
  const bytes = await response.arrayBuffer();
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  // Not the server's type: opened as HTML, the file could read this page's keys.
  link.href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  link.download = new URL(response.url).pathname.split("/").at(-1) || "download";
  link.hidden = false;
  const digits = Array.from(hash, (byte) => byte.toString(16).padStart(2, "0"));
  return [`${bytes.byteLength} bytes`, `SHA-256 ${digits.join("")}`];
}

async function ens(form) {
  // Half a megabyte that the other forms do not need.
  const { FetchRequest, JsonRpcProvider } = await import("ethers");
  // For all its requests: a resolver may send ethers on to another server.
  FetchRequest.registerGetUrl(throughMixnet);
  const provider = new JsonRpcProvider(form.url.value, "mainnet", { staticNetwork: true });
  const name = form.ens.value.trim();
  try {
    const address = await provider.resolveName(name).catch((error) => {
      if (error.revert?.name === "ResolverNotFound") return null;
      throw error;
    });
    return [address ? `${name} is ${address}` : `${name} has no address`];
  } finally {
    provider.destroy();
  }
}
