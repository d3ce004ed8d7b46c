//! WireGuard for both ends of a path of two hops.
