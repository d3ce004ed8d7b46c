//! Who owns the other end of a connection within this machine, by Linux's tables of TCP sockets (proc_net(5)).

use std::net::{IpAddr, SocketAddr};

/// The system writes a table in pieces, so a row can be missed while other sockets open and close.
const MAX_READINGS: usize = 3;

/// Whether the same user owns both ends. False if the system does not tell.
pub fn is_same_user(local: SocketAddr, peer: SocketAddr) -> bool {
    let compare = |_| {
        let read = |file: &str| std::fs::read_to_string(file).unwrap_or_default();
        same_owner(&(read("/proc/net/tcp") + &read("/proc/net/tcp6")), local, peer)
    };
    (0..MAX_READINGS).find_map(compare).unwrap_or(false)
}

fn same_owner(table: &str, local: SocketAddr, peer: SocketAddr) -> Option<bool> {
    Some(owner(table, local, peer)? == owner(table, peer, local)?)
}

fn owner(table: &str, local: SocketAddr, remote: SocketAddr) -> Option<&str> {
    let is = |text: &str, wanted: SocketAddr| address(text) == Some((wanted.ip().to_canonical(), wanted.port()));
    table.lines().find_map(|row| match Vec::from_iter(row.split_ascii_whitespace())[..] {
        // A socket that was closed has no inode, and shows root as its owner.
        [_, from, to, _, _, _, _, user, _, inode, ..] if inode != "0" && is(from, local) && is(to, remote) => {
            Some(user)
        }
        _ => None,
    })
}

/// An address is written as words of 32 bits in the machine's byte order.
fn address(text: &str) -> Option<(IpAddr, u16)> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(words.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(&bytes[..]) {
        Ok(octets) => IpAddr::from(octets),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(&bytes[..]).ok()?),
    };
    Some((ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

#[cfg(all(test, target_endian = "little"))]
mod tests {
    use super::*;

    #[test]
    fn only_an_open_socket_of_the_same_user_counts() {
        const V4: &str = "0100007F";
        const MAPPED: &str = "0000000000000000FFFF00000100007F";
        let row = |ip: &str, from: &str, to: &str, user: u32, inode: u32| {
            format!("   0: {ip}:{from} {ip}:{to} 01 00000000:00000000 00:00000000 00000000 {user:5} 0 {inode} 1\n")
        };
        let [local, peer] = [1977, 40000].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        for (own, ip, user, inode, expected) in [
            (1000, V4, 1000, 8, Some(true)),
            (1000, MAPPED, 1000, 8, Some(true)),
            (1000, V4, 1001, 8, Some(false)),
            (1000, V4, 0, 8, Some(false)),
            (0, V4, 0, 0, None),
        ] {
            let table = row(V4, "07B9", "9C40", own, 7) + &row(ip, "9C40", "07B9", user, inode);
            assert_eq!(same_owner(&table, local, peer), expected, "{table}");
        }
    }
}
