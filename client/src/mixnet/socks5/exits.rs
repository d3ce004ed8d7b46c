//! The exits that a proxy uses: one for all that it allows, and others only for the ports that it does not
//! (`docs/protocol/hops.md` §5).

use std::sync::Arc;

use super::selector::{Candidates, PortError};
use super::session::{Manners, Session};
use crate::mixnet::Recipient;

/// Exits in use besides the main one.
const MAX_OTHER_EXITS: usize = 7;

/// Each further exit is one more that sees the client's traffic, so an exit is kept for as long as it answers.
pub(super) struct Sessions {
    pub(super) main: Arc<Session>,
    /// The oldest first.
    others: Vec<Arc<Session>>,
    candidates: Candidates,
    manners: Manners,
}

impl Sessions {
    /// Greets the first exit now, so that the first connection need not.
    pub(super) fn new(manners: Manners, first: Recipient, candidates: Candidates) -> Self {
        Self { main: Session::begin(first, manners.clone()), others: Vec::new(), candidates, manners }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Arc<Session>> {
        std::iter::once(&self.main).chain(&self.others)
    }

    /// The session for a connection to this port. If no exit that allows it may be used, that is the main one, with the reason:
    /// a statement is only a summary and may be outdated, so the exit itself decides.
    pub(super) fn for_port(&mut self, port: u16) -> Option<(Arc<Session>, Option<PortError>)> {
        self.replace_silent()?;
        if let Some(session) = self.all().find(|session| self.candidates.allows(session.exit, port)) {
            return Some((session.clone(), None));
        }
        let drawn = match self.candidates.for_port(port) {
            Ok(exit) if self.others.len() >= MAX_OTHER_EXITS => Err(PortError::TooManyExits { port, exit }),
            drawn => drawn,
        };
        Some(match drawn {
            Ok(exit) => {
                tracing::info!(%exit, "using another exit for a port that the main one does not allow");
                let session = Session::begin(exit, self.manners.clone());
                self.others.push(session.clone());
                (session, None)
            }
            Err(error) => (self.main.clone(), Some(error)),
        })
    }

    fn replace_silent(&mut self) -> Option<()> {
        for session in self.others.extract_if(.., |session| session.has_ended()) {
            self.candidates.note_silent(session.exit);
        }
        if self.main.has_ended() {
            self.candidates.note_silent(self.main.exit);
            let exit = self.candidates.best().ok()??;
            self.main = match self.others.iter().position(|session| session.exit == exit) {
                Some(index) => self.others.remove(index),
                None => Session::begin(exit, self.manners.clone()),
            };
        }
        Some(())
    }
}

impl Drop for Sessions {
    fn drop(&mut self) {
        self.all().for_each(|session| session.end());
    }
}
