//! `nym-credential-proxy`.

fn main() -> std::process::ExitCode {
    nym_credential_proxy::program::main()
}
