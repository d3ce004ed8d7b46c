//! Creating, owning and watching tables through netlink. Only a socket can own a table, so `nft` cannot do that for the daemon.

use std::io::{self, ErrorKind};

use rtnetlink::packet_core::{NLM_F_DUMP, NLM_F_REQUEST};
use rtnetlink::sys::protocols::NETLINK_NETFILTER;
use rtnetlink::sys::{AsyncSocket as _, AsyncSocketExt as _, Socket, TokioSocket};

/// Other programs can neither change nor flush a table with this flag.
pub(super) const OWNER: u32 = 2;
/// A table with this flag outlives its owner. It needs Linux 6.9.
pub(super) const PERSIST: u32 = 4;

const SUBSYSTEM: u16 = 10;
const EVENT_GROUP: u32 = 7;
const FAMILY_INET: u8 = 1;
const BATCH_BEGIN: u16 = 16;
const BATCH_END: u16 = 17;
const NEW_TABLE: u16 = SUBSYSTEM << 8;
const DELETE_TABLE: u16 = NEW_TABLE + 2;
const NEW_RULE: u16 = NEW_TABLE + 6;
const GET_RULE: u16 = NEW_TABLE + 7;
/// The table's name, also in messages about its chains and rules.
const ATTRIBUTE_NAME: u16 = 1;
const ATTRIBUTE_FLAGS: u16 = 2;
const HEADER_LENGTH: usize = 16;

/// It owns its tables until it is dropped.
pub(super) struct Tables(Socket);

/// Reports each change of any table.
pub(super) struct Events(TokioSocket);

impl Tables {
    pub(super) fn open() -> io::Result<Self> {
        let mut socket = Socket::new(NETLINK_NETFILTER)?;
        socket.bind_auto()?;
        socket.set_non_blocking(true)?;
        Ok(Self(socket))
    }

    pub(super) fn delete(&self, name: &str) -> io::Result<()> {
        self.commit(name, &[(NEW_TABLE, None), (DELETE_TABLE, None)])
    }

    /// Replaces any table of this name by an empty one.
    pub(super) fn create(&self, name: &str, flags: u32) -> io::Result<()> {
        self.commit(name, &[(NEW_TABLE, None), (DELETE_TABLE, None), (NEW_TABLE, Some(flags))])
    }

    pub(super) fn set_flags(&self, name: &str, flags: u32) -> io::Result<()> {
        self.commit(name, &[(NEW_TABLE, Some(flags))])
    }

    /// The kernel runs the transaction during the call that sends it, and responds only with errors.
    fn commit(&self, name: &str, requests: &[(u16, Option<u32>)]) -> io::Result<()> {
        let mut batch = message(BATCH_BEGIN, &[])?;
        for (kind, flags) in requests {
            let mut attributes = table_name(name)?;
            if let Some(flags) = flags {
                attributes.extend(attribute(ATTRIBUTE_FLAGS, &flags.to_be_bytes())?);
            }
            batch.extend(message(*kind, &attributes)?);
        }
        batch.extend(message(BATCH_END, &[])?);
        self.0.send(&batch, 0)?;
        let mut outcome = Ok(());
        loop {
            let response = match self.0.recv_from_full() {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return outcome,
                response => response?.0,
            };
            let code =
                response.get(HEADER_LENGTH..).and_then(<[u8]>::first_chunk::<4>).ok_or(ErrorKind::InvalidData)?;
            outcome = outcome.and(Err(io::Error::from_raw_os_error(i32::from_ne_bytes(*code).wrapping_neg())));
        }
    }
}

impl Events {
    pub(super) fn subscribe() -> io::Result<Self> {
        let mut socket = TokioSocket::new(NETLINK_NETFILTER)?;
        socket.socket_mut().bind_auto()?;
        socket.socket_mut().add_membership(EVENT_GROUP)?;
        Ok(Self(socket))
    }

    /// Waits until this table may have changed.
    pub(super) async fn changed(&self, name: &str) {
        let expected = table_name(name).unwrap_or_default();
        loop {
            let Ok((reports, _)) = self.0.recv_from_full().await else {
                // Reports were lost, and one of them may have been about this table.
                return;
            };
            if reports.windows(expected.len()).any(|bytes| bytes == expected) {
                return;
            }
        }
    }
}

/// Whether the table exists and has any rule.
pub(super) fn has_rules(name: &str) -> io::Result<bool> {
    let Tables(socket) = Tables::open()?;
    socket.send(&message(GET_RULE, &table_name(name)?)?, 0)?;
    Ok(socket.recv_from_full()?.0.get(4..6) == Some(&NEW_RULE.to_ne_bytes()))
}

fn table_name(name: &str) -> io::Result<Vec<u8>> {
    attribute(ATTRIBUTE_NAME, format!("{name}\0").as_bytes())
}

fn message(kind: u16, attributes: &[u8]) -> io::Result<Vec<u8>> {
    let length = u32::try_from(HEADER_LENGTH + 4 + attributes.len()).map_err(io::Error::other)?;
    let flags = if kind == GET_RULE { NLM_F_REQUEST | NLM_F_DUMP } else { NLM_F_REQUEST };
    let header = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8]].concat();
    Ok([&header[..], &[FAMILY_INET, 0], &SUBSYSTEM.to_be_bytes(), attributes].concat())
}

fn attribute(kind: u16, value: &[u8]) -> io::Result<Vec<u8>> {
    let length = u16::try_from(4 + value.len()).map_err(io::Error::other)?;
    let mut bytes = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    Ok(bytes)
}
