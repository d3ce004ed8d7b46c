// @nymproject/mix-fetch
import { getMixTunnel, setupMixTunnel, type SetupMixTunnelOpts } from "@nymproject/mix-tunnel";

export { disconnectMixTunnel, getTunnelState, setupMixTunnel, type SetupMixTunnelOpts } from "@nymproject/mix-tunnel";

/** Also the options of the 1.x line. */
export interface SetupMixFetchOps extends SetupMixTunnelOpts {
  mixFetchOverride?: { requestTimeoutMs?: number };
  /** Without effect: the exit is a packet router (`preferredIpr`). */
  preferredNetworkRequester?: string;
  /** Without effect: a response can be read in every form. */
  responseBodyConfigMap?: unknown;
}

/** `fetch` through the tunnel, without the browser's cookies, cache and CORS. It resolves when the whole body is there. */
export async function mixFetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  if (input instanceof Request) {
    const { url, method, headers, signal, redirect, integrity } = input;
    const body = await input.arrayBuffer();
    return mixFetch(url, {
      method,
      headers,
      signal,
      redirect,
      integrity,
      body: body.byteLength ? body : null,
      ...init,
    });
  }
  const { body, url, redirected, ...head } = await (await getMixTunnel()).mixFetch(String(input), init);
  const response = new Response([204, 205, 304].includes(head.status) ? null : body, head);
  // The constructor takes no URL, and drops `set-cookie`.
  const headers = new Headers(head.headers);
  return Object.defineProperties(response, {
    url: { value: url },
    redirected: { value: redirected },
    headers: { value: headers },
  });
}

/** Sets the tunnel up, and returns `mixFetch`. */
export async function createMixFetch(opts: SetupMixFetchOps = {}): Promise<typeof mixFetch> {
  await setupMixTunnel({ requestTimeoutMs: opts.mixFetchOverride?.requestTimeoutMs, ...opts });
  return mixFetch;
}
