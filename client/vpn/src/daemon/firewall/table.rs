//! Installing the rules, and keeping other programs from removing them.

use std::fmt::Display;
use std::io;

use nftables::batch::Batch;
use nftables::helper::{self, NftablesError};
use nftables::schema::{NfListObject, Table};
use nftables::types::NfFamily;
use nym_program::Exit;

use super::netlink::{Events, OWNER, PERSIST, Tables, has_rules};
use super::{Openings, add_chains};
use crate::{Error, Result};

const TABLE: &str = "nym";
/// Has the same rules while [`TABLE`] is being replaced, which takes several transactions.
const TEMPORARY_TABLE: &str = "nym_next";
/// Another program may flush the rules between those transactions.
const MAX_ATTEMPTS: usize = 3;

pub(in crate::daemon) struct Firewall {
    may_lock: bool,
    /// `None` if the rules are not in place.
    guard: Option<Guard>,
}

enum Guard {
    Locked(Tables),
    Watched(Events),
}

impl Firewall {
    pub(in crate::daemon) fn new(may_lock: bool) -> Self {
        Self { may_lock, guard: None }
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
        self.apply(openings)
    }

    pub(in crate::daemon) fn remove(&mut self) -> Result<()> {
        self.guard = None;
        Tables::open()
            .and_then(|tables| tables.delete(TABLE).and(tables.delete(TEMPORARY_TABLE)))
            .map_err(failed("open"))
    }

    /// False after another program has flushed the rules.
    pub(in crate::daemon) fn is_intact(&self) -> bool {
        self.guard.is_some()
    }

    /// Returns when another program has done that.
    pub(in crate::daemon) async fn changed(&mut self) {
        let Some(Guard::Watched(events)) = &self.guard else { return std::future::pending().await };
        events.changed(TABLE).await;
        self.guard = None;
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
        let tables = if let Some(Guard::Locked(owner)) = self.guard.take() { owner } else { Tables::open()? };
        let is_locked = self.may_lock && tables.create(TABLE, PERSIST).is_ok();
        if !is_locked {
            tables.create(TABLE, 0)?;
        }
        commit(second)?;
        let guard = if is_locked {
            tables.set_flags(TABLE, OWNER | PERSIST)?;
            Guard::Locked(tables)
        } else {
            Guard::Watched(Events::subscribe()?)
        };
        if !has_rules(TABLE)? {
            return Err(io::Error::other("another program keeps removing its rules"));
        }
        self.guard = Some(guard);
        Ok(())
    }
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
