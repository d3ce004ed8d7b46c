//! Tells the user's list of entries what the gateways have seen and done (`docs/protocol/hops.md` §6).

use std::convert::Infallible;
use std::time::Duration;

use nym_program::Exit;
use nym_topology::{Entries, Verdict};
use nyxd_client::machine_time;
use rand::rngs::OsRng;

use super::Client;
use super::outage::responds_at;
use crate::access::has_route;
use crate::gateways::{Gateway, Listed, Wish};
use crate::machine::Blame;
use crate::{Error, Kind, Result, State};

impl Client {
    /// The entry has taken a connection, and is about to learn of this exit. Call it before a ticket is spent.
    ///
    /// # Errors
    /// An earlier entry gets another try, because it may have failed only while this machine was offline.
    pub(crate) fn note_answer(&self, entry: &Gateway, exit: &Gateway) -> Result<()> {
        self.note_line(entry)?;
        self.note_draw(entry, exit);
        Ok(())
    }

    /// The same for the mixnet, whose client pays as it connects. So the entry is probed first if its answer could end the attempt.
    pub(crate) async fn note_answer_ahead(&self, entry: &Gateway) -> Result<()> {
        let (mut list, now) = self.entries.read();
        let port = self.topology.borrow().as_ref().and_then(|network| {
            let node = network.node(&entry.key)?;
            network.required_tls(node).map(|tls| tls.port).or(node.entry.as_ref().map(|ports| ports.ws_port))
        });
        if let Some(port) = port
            && !self.has_named_entry()
            && list.note_answer(&entry.key, now) == Verdict::Retry
            && responds_at(entry.at(Kind::Entry, port)).await
        {
            self.note_line(entry)?;
        }
        Ok(())
    }

    /// The entry has taken a client of the mixnet. It is paid, so it stays whatever has become of earlier ones.
    pub(crate) fn note_admission(&self, entry: &Gateway, exit: &Gateway) {
        if !self.has_named_entry() {
            let _is_paid = self.entries.change(|list, now| list.note_answer(&entry.key, now));
        }
        self.note_draw(entry, exit);
    }

    /// Call it before an exit sees traffic, or a key that has carried some.
    pub(crate) fn note_exit(&self, exit: &Gateway) {
        self.entries.change(|list, now| list.note_exit(&exit.key, now));
    }

    /// The attempt or the tunnel has ended. Returns the pause before the next.
    pub(crate) fn note_failure(&self, error: &Error) -> Duration {
        let pause = self.note(|machine, now| machine.fail(error, now, &mut OsRng));
        if self.has_no_link() {
            // The next attempt takes the same entry, so that no other sees the address when the link returns.
            self.machine.borrow_mut().forget_silence();
            return pause;
        }
        let machine = self.machine.borrow();
        match key_of(machine.entry()).zip(machine.blame()) {
            Some((key, Blame::Silence)) => self.entries.change(|list, now| list.note_silence(&key, now)),
            Some((key, Blame::Fault)) => self.entries.change(|list, now| list.note_fault(&key, now)),
            None => {}
        }
        pause
    }

    /// The relay or another client of the user may have found that the line works, and so have taken the verdict to try again.
    pub(super) fn follow_list(&self) {
        let (list, _) = self.entries.read();
        self.machine
            .borrow_mut()
            .retry_silent_entries(|entry| key_of(entry).is_some_and(|key| list.is_working_entry(&key)));
    }

    /// The gateway can see this machine's address, unless there is no link.
    pub(super) fn note_contact(&self, gateway: &Gateway) {
        if gateway.addresses.iter().any(|address| has_route(*address)) {
            self.entries.change(|list, now| list.note_contact(&gateway.key, now));
        }
    }

    /// Call it before an entry is contacted. One that the user has named does not join the list.
    pub(super) fn note_named(&self, entry: &Gateway) {
        if self.has_named_entry() {
            self.note_contact(entry);
        }
    }

    /// Keeps the gateways of a tunnel on record, however it ends.
    pub(super) async fn renew_records(&self, [entry, exit]: &[Listed; 2]) -> Infallible {
        loop {
            tokio::time::sleep(Entries::RENEWAL_INTERVAL).await;
            self.note_contact(&entry.gateway);
            if matches!(self.machine.borrow().state(), State::Connected { .. }) {
                self.note_exit(&exit.gateway);
            }
        }
    }

    pub(crate) fn has_named_entry(&self) -> bool {
        matches!(self.settings.borrow().gateways.entry, Wish::Id(_))
    }

    fn has_no_link(&self) -> bool {
        let network = self.topology.borrow();
        let mut addresses = network.iter().flat_map(|network| &network.nodes).flat_map(|node| &node.ip_addresses);
        network.is_some() && !addresses.any(|address| has_route(*address))
    }

    fn note_line(&self, entry: &Gateway) -> Result<()> {
        if self.has_named_entry()
            || self.entries.change(|list, now| list.note_answer(&entry.key, now)) == Verdict::Proceed
        {
            return Ok(());
        }
        self.machine.borrow_mut().retry_silent_entries(|_| true);
        Err(Error::because(Exit::Node, "this machine is online, so an earlier entry gets another try"))
    }

    fn note_draw(&self, entry: &Gateway, exit: &Gateway) {
        self.machine.borrow_mut().answered();
        if self.sessions.borrow_mut().note_draw(entry.identity(), exit.identity(), machine_time()) {
            self.store_sessions();
        }
    }
}

fn key_of(identity: &str) -> Option<[u8; 32]> {
    bs58::decode(identity).into_vec().ok()?.try_into().ok()
}
