//! The exits that a proxy uses: one for all that it allows, and one other for the ports that it does not
//! (`docs/protocol/hops.md` §5).

use std::sync::Arc;

use super::selector::{PortError, draw_for_port};
use super::session::{Manners, Session};
use crate::mixnet::{ExitChoice, Recipient};

/// Each further exit is one more that sees the client's traffic, so an exit is kept for as long as it answers.
pub(super) struct Sessions {
    pub(super) main: Arc<Session>,
    other: Option<Arc<Session>>,
    exits: ExitChoice,
    manners: Manners,
}

impl Sessions {
    /// Greets the first exit now, so that the first connection need not.
    pub(super) fn new(manners: Manners, first: Recipient, exits: ExitChoice) -> Self {
        exits.note_use([first]);
        Self { main: Session::begin(first, manners.clone()), other: None, exits, manners }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<Session>> {
        std::iter::once(&self.main).chain(&self.other)
    }

    /// The session for a connection to this port. If no exit that allows it may be used, that is the main one, with the reason:
    /// a statement is only a summary and may be outdated, so the exit itself decides.
    pub(super) fn for_port(&mut self, port: u16) -> Option<(Arc<Session>, Option<PortError>)> {
        self.replace_silent()?;
        if let Some(session) = self.all().find(|session| self.exits.allows(session.exit, port)) {
            return Some((session.clone(), None));
        }
        let drawn = match draw_for_port(&self.exits, port) {
            Ok(exit) if self.other.is_some() || !self.exits.may_draw() => Err(PortError::TooManyExits { port, exit }),
            drawn => drawn,
        };
        Some(match drawn {
            Ok(exit) => {
                tracing::info!(%exit, "using another exit for a port that the main one does not allow");
                let session = self.begin(exit);
                (self.other.insert(session).clone(), None)
            }
            Err(error) => (self.main.clone(), Some(error)),
        })
    }

    fn replace_silent(&mut self) -> Option<()> {
        if let Some(session) = self.other.take_if(|session| session.has_ended()) {
            self.exits.note_silent(session.exit);
        }
        if self.main.has_ended() {
            self.exits.note_silent(self.main.exit);
            let exit = self.exits.best().ok()??;
            self.main = self.other.take_if(|session| session.exit == exit).unwrap_or_else(|| self.begin(exit));
        }
        Some(())
    }

    fn begin(&self, exit: Recipient) -> Arc<Session> {
        self.exits
            .note_use(self.all().filter(|session| !session.has_ended()).map(|session| session.exit).chain([exit]));
        Session::begin(exit, self.manners.clone())
    }
}

impl Drop for Sessions {
    fn drop(&mut self) {
        self.all().for_each(|session| session.end());
    }
}
