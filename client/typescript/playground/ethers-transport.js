import { mixFetch } from "@nymproject/mix-fetch";

/** For `FetchRequest.registerGetUrl` of ethers 6: sends its requests through the mixnet. */
export async function throughMixnet(request, cancelling) {
  const cancelled = new AbortController();
  cancelling?.addListener(() => cancelled.abort());
  const response = await mixFetch(request.url, {
    method: request.method,
    headers: request.headers,
    body: request.body,
    signal: AbortSignal.any([cancelled.signal, AbortSignal.timeout(request.timeout)]),
  });
  return {
    statusCode: response.status,
    statusMessage: response.statusText,
    headers: Object.fromEntries(response.headers),
    body: new Uint8Array(await response.arrayBuffer()),
  };
}
