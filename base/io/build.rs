//! Compiles the injection of panics into development builds only. No feature can turn it on in a release.

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rustc-check-cfg=cfg(panic_injection)");
    if std::env::var("PROFILE").is_ok_and(|profile| profile == "debug") {
        println!("cargo:rustc-cfg=panic_injection");
    }
}
