//! The TCP end of a connection that leads through the mixnet.

use nym_io::net::TcpStream;

/// Resets its connection unless [`Self::close`] ends it, also when the process is killed: a part must not look like the whole.
pub(crate) struct Socket {
    pub(crate) tcp: TcpStream,
}

impl Socket {
    pub(crate) fn new(tcp: TcpStream) -> Self {
        // One that refuses fails when it is used.
        let _ = tcp.set_reset_on_drop(true).and(tcp.set_nodelay(true));
        Self { tcp }
    }

    /// Ends it in good order, behind what was written.
    pub(crate) fn close(self) {
        let _ = self.tcp.set_reset_on_drop(false);
    }
}
