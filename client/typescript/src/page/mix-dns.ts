// @nymproject/mix-dns
import { getMixTunnel } from "@nymproject/mix-tunnel";

export { disconnectMixTunnel, getTunnelState, setupMixTunnel, type SetupMixTunnelOpts } from "@nymproject/mix-tunnel";

/** The first IPv4 address of a name, else its first IPv6 address. An address comes back as it is. */
export const mixDNS = async (hostname: string): Promise<string> => (await getMixTunnel()).mixDNS(hostname);
