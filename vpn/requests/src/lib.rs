//! What clients of the VPN and its gateways say to each other.
