//! `nym-vpnd`: sends the whole machine's traffic through the VPN (`docs/vpn-daemon.md`).

#[cfg(target_os = "linux")]
fn main() -> std::process::ExitCode {
    nym_vpnc::daemon::main()
}

#[cfg(not(target_os = "linux"))]
fn main() -> std::process::ExitCode {
    let error = std::io::Error::other("nym-vpnd needs Linux; nym-vpnc works without it, as a proxy");
    nym_program::Format::Text.fail(&error, nym_program::Exit::Other)
}
