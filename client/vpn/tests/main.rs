//! The integration tests of the VPN client and its daemon.

mod daemon;
mod vpnc;
