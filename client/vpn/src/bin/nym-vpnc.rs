//! `nym-vpnc`: controls the daemon, or runs the VPN as a proxy without privileges (`docs/vpn.md`).

fn main() -> std::process::ExitCode {
    nym_vpnc::program::main()
}
