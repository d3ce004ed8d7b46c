//! Installing the rules, and keeping other programs from removing them.

use std::fmt::Display;
use std::io;
use std::process::Command;

use nftables::batch::Batch;
use nftables::helper::{self, NftablesError};
use nftables::schema::{NfListObject, Table};
use nftables::types::NfFamily;
use nym_program::Exit;

use super::netlink::{Events, OWNER, PERSIST, Tables};
use super::{Openings, add_chains};
use crate::{Error, Result};

const TABLE: &str = "nym";
/// Has the same rules while [`TABLE`] is being replaced, which takes several transactions.
const TEMPORARY_TABLE: &str = "nym_next";
/// Another program may flush the rules between those transactions.
const MAX_ATTEMPTS: usize = 3;

pub(in crate::daemon) struct Firewall {
    may_lock: bool,
    owner: Option<Tables>,
    /// Only for a table without an owner.
    events: Option<Events>,
}

impl Firewall {
    pub(in crate::daemon) fn new(may_lock: bool) -> Self {
        Self { may_lock, owner: None, events: None }
    }

    pub(in crate::daemon) fn apply(&mut self, openings: &Openings) -> Result<()> {
        for _ in 1..MAX_ATTEMPTS {
            let Err(error) = self.install(openings) else { return Ok(()) };
            tracing::warn!(%error, "cannot install the firewall's rules; retrying");
        }
        self.install(openings).map_err(failed("close"))
    }

    /// Leaves an ordinary table behind, because older versions of `nft` fail on one whose owner is gone.
    pub(in crate::daemon) fn unlock(&mut self, openings: &Openings) -> Result<()> {
        self.may_lock = false;
        if self.owner.is_some() || !self.is_intact() { self.apply(openings) } else { Ok(()) }
    }

    pub(in crate::daemon) fn remove(&mut self) -> Result<()> {
        (self.owner, self.events) = (None, None);
        Tables::open()
            .and_then(|tables| tables.delete(TABLE).and(tables.delete(TEMPORARY_TABLE)))
            .map_err(failed("open"))
    }

    /// False after another program has flushed the rules.
    pub(in crate::daemon) fn is_intact(&self) -> bool {
        self.owner.is_some() || self.events.is_some() && has_rules()
    }

    /// Returns when another program may have done that.
    pub(in crate::daemon) async fn changed(&self) {
        match &self.events {
            Some(events) => events.next().await,
            None => std::future::pending().await,
        }
    }

    fn install(&mut self, openings: &Openings) -> io::Result<()> {
        let temporary =
            || NfListObject::Table(Table { family: NfFamily::INet, name: TEMPORARY_TABLE.into(), handle: None });
        let (mut first, mut second) = (Batch::new(), Batch::new());
        for batch in [&mut first, &mut second] {
            // Deleting needs a table that is there.
            batch.add(temporary());
            batch.delete(temporary());
        }
        first.add(temporary());
        add_chains(&mut first, TEMPORARY_TABLE, openings);
        add_chains(&mut second, TABLE, openings);

        commit(first)?;
        let tables = self.owner.take().map_or_else(Tables::open, Ok)?;
        self.events = None;
        let is_locked = self.may_lock && tables.create(TABLE, PERSIST).is_ok();
        if !is_locked {
            tables.create(TABLE, 0)?;
        }
        commit(second)?;
        let events = (!is_locked).then(Events::subscribe).transpose()?;
        if is_locked {
            tables.set_flags(TABLE, OWNER | PERSIST)?;
        }
        if !has_rules() {
            return Err(io::Error::other("another program keeps removing its rules"));
        }
        (self.owner, self.events) = (is_locked.then_some(tables), events);
        Ok(())
    }
}

/// It reads the text form, because the JSON of older versions of `nft` fails on some flags.
fn has_rules() -> bool {
    let listed = Command::new(program()).args(["list", "table", "inet", TABLE]).output();
    let listed = listed.map(|listed| String::from_utf8_lossy(&listed.stdout).into_owned()).unwrap_or_default();
    listed.contains("skgid") && listed.matches("policy drop").count() == 3 && !listed.contains("flags dormant")
}

fn commit(batch: Batch<'_>) -> io::Result<()> {
    helper::apply_ruleset_with_args(&batch.to_nftables(), Some(program()), helper::DEFAULT_ARGS).map_err(|error| {
        io::Error::other(match error {
            NftablesError::NftFailed { stderr, .. } => stderr.trim().to_owned(),
            error => format!("{error}; install the package nftables"),
        })
    })
}

fn failed(verb: impl Display) -> impl FnOnce(io::Error) -> Error {
    move |cause| Error::because(Exit::Other, format_args!("cannot {verb} the firewall: {cause}"))
}

/// It is not on every user's `PATH`.
fn program() -> &'static str {
    ["/usr/sbin/nft", "/sbin/nft"].into_iter().find(|path| std::path::Path::new(path).exists()).unwrap_or("nft")
}
