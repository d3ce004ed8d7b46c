//! The client's dealings with one gateway: the only place where tickets leave.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::Duration;

use nym_ecash::{CredentialSpendingData, TicketType};
use nym_program::Exit;
use nym_ticketbooks::{COMMON_TYPE, Fate, Payer, types_for};
use nym_vpn_requests::{Error as Unanswered, Refusal};
use nym_wireguard::{PublicKey, StaticSecret};
use nyxd_client::machine_time;

use crate::driver::Client;
use crate::gateways::{Gateway, Listed};
use crate::sessions::Session;
use crate::status::megabytes;
use crate::{Error, Kind, Result, ticket_type};

/// For each answer of a gateway.
const PATIENCE: Duration = Duration::from_secs(15);

/// What a gateway says.
pub(crate) type Answer<T> = Result<T, Unanswered>;

/// A session in use.
pub(crate) struct Tab<'a> {
    pub(crate) client: &'a Client,
    pub(crate) gateway: &'a Gateway,
    pub(crate) kind: Kind,
    pub(crate) session: Session,
    takes_common_type: bool,
    /// Traffic may flow that the disk does not know of.
    pub(crate) is_carrying: bool,
    /// The risks to the user's anonymity that `status` shows for this hop.
    pub(crate) warnings: BTreeSet<String>,
}

impl<'a> Tab<'a> {
    /// With the key of before, if there is one. A new one is not stored until the gateway has answered.
    pub(crate) fn open(client: &'a Client, kind: Kind, listed: &'a Listed) -> Self {
        let gateway = &listed.gateway;
        let (identity, now) = (gateway.identity(), machine_time());
        let session = client.sessions.borrow().open(kind, identity, client.exports, now);
        let warnings = client.warnings(kind, gateway);
        let takes_common_type = kind == Kind::Exit || listed.declared.takes_common_type();
        let tab = Self { client, gateway, kind, session, takes_common_type, is_carrying: false, warnings };
        tab.note_need(!tab.session.has_credit());
        tab
    }

    /// The types that this gateway is paid with.
    pub(crate) fn types(&self) -> Vec<TicketType> {
        types_for(ticket_type(self.kind), self.takes_common_type)
    }

    /// Tells the other hops whether to leave a ticket for this one.
    pub(crate) fn note_need(&self, is_balance_low: bool) {
        self.client.needs_ticket[self.kind as usize].set(is_balance_low && self.gateway.vpn.demands_tickets);
    }

    /// Bytes for a ticket.
    pub(crate) fn worth(&self) -> u64 {
        self.client.settings.borrow().ticket_bytes.unwrap_or(ticket_type(self.kind).bandwidth())
    }

    /// Makes sure of a first ticket, so that no gateway waits for a check or a purchase, and the other one is not paid in vain.
    pub(crate) async fn provide(&self, may_prepare: bool) -> Result<()> {
        if self.gateway.vpn.demands_tickets && self.session.tickets == 0 {
            if may_prepare {
                self.prepare(&mut self.payer()?).await?;
            }
            self.find_ticket().await?;
        }
        Ok(())
    }

    /// What is shown to a gateway that says it does not know the key.
    pub(crate) async fn admission(&mut self) -> Result<CredentialSpendingData> {
        if self.session.unanswered.is_none() {
            self.audit(0).await?;
        }
        self.payment().await
    }

    /// The payment that it has not answered, or else a new one. Both are on disk.
    pub(crate) async fn payment(&mut self) -> Result<CredentialSpendingData> {
        let (account, kind) = (&self.client.account, self.kind);
        if !self.gateway.vpn.demands_tickets {
            return Err(self.fault("demands a ticket although it announces free service"));
        }
        let mut payer = self.payer()?;
        let is_current = self.prepare(&mut payer).await?;
        if !payer.is_reserved() {
            self.find_ticket().await?;
        }
        self.note_need(false);
        let (payment, mut payer) = account.payment(kind, payer).await?;
        if self.session.unanswered.replace(payment.to_bytes()).is_none() {
            self.session.is_unchecked = !is_current;
            self.session.tickets += 1;
            self.client.paid[kind as usize].update(|paid| paid + 1);
            self.session.meter.pay(self.worth());
            if payment.payment.ticket_type() == Ok(COMMON_TYPE) {
                self.client.mixnet.note_wireguard_payment();
            }
        }
        // From here on the session owns the payment, because it expires with the session's key.
        self.store()?;
        payer.release(&account.wallet.store).await?;
        Ok(payment)
    }

    /// One that holds the session's unanswered payment.
    fn payer(&self) -> Result<Payer> {
        let key = PublicKey::from(&StaticSecret::from(self.session.keys.secret));
        let mut payer = Payer::new(ticket_type(self.kind), self.gateway.key, key.to_bytes());
        payer.takes_common_type = self.takes_common_type;
        if let Some(bytes) = &self.session.unanswered {
            let payment = CredentialSpendingData::from_bytes(bytes);
            payer.hold(payment.map_err(|error| Error::value("a stored payment", error))?);
        }
        Ok(payer)
    }

    async fn prepare(&self, payer: &mut Payer) -> Result<bool> {
        let has_budget = self.client.may_pay(self.kind, self.worth());
        self.client.prepare_payment(payer, self.kind, self.gateway, has_budget).await
    }

    /// Notes what has become of the last payment.
    pub(crate) async fn outcome<T>(&mut self, answer: Answer<T>) -> Result<T> {
        let said = match &answer {
            Ok(_) => nym_ticketbooks::Answer::Accepted,
            Err(Unanswered::Refused(Refusal::Spent)) => nym_ticketbooks::Answer::Spent,
            Err(Unanswered::Refused(Refusal::Later(_))) => nym_ticketbooks::Answer::Postponed,
            Err(Unanswered::Refused(_)) => nym_ticketbooks::Answer::Refused,
            Err(error) => return Err(self.fault(format_args!("does not confirm a payment: {error}"))),
        };
        let fate = self.payer()?.settle(&self.client.account.wallet, said).await?;
        if fate != Fate::Reserved {
            if answer.is_err() {
                self.session.meter.carry(self.worth());
            }
            self.session.unanswered = None;
            self.store()?;
        }
        if fate == Fate::Replaced {
            let reason =
                format_args!("another copy of this folder may have spent the {}'s ticket: trying another", self.kind);
            return Err(Error::because(Exit::Node, reason));
        }
        answer.map_err(|error| match error {
            Unanswered::Refused(Refusal::Later(reason)) => self
                .gateway
                .fault(self.kind, format_args!("cannot take its ticket yet, which stays reserved: {reason}")),
            error => self.fault(format_args!("does not confirm a payment: {error}")),
        })
    }

    /// Holds the balance that it claims against the client's own count.
    pub(crate) async fn audit(&mut self, balance: u64) -> Result<()> {
        if !std::mem::replace(&mut self.session.is_counted, true) {
            self.session.meter.believe(balance);
        }
        let is_first = !std::mem::replace(&mut self.session.is_audited, true);
        let Some(missing) = self.session.meter.missing(balance, self.worth()) else { return Ok(()) };
        // A count from a backup lacks the traffic since. Once per key, or a gateway could take the balance at every start.
        if is_first && !std::mem::replace(&mut self.session.is_excused, true) {
            tracing::warn!(
                "the {} reports {} less than was saved: assuming a restored folder",
                self.kind,
                megabytes(missing)
            );
            self.session.meter.believe(balance);
            return self.store();
        }
        // Gateways rightly revoke the bandwidth of a ticket that was spent before.
        if std::mem::take(&mut self.session.is_unchecked) {
            self.session.meter.believe(balance);
            self.store()?;
            let cause =
                "its ticket may have been spent from another copy of this folder; see `nym-vpnc account check-tickets`";
            return Err(self
                .gateway
                .fault(self.kind, format_args!("reports {} less than was paid: {cause}", megabytes(missing))));
        }
        let reason = format!("withheld {} of paid bandwidth", megabytes(missing));
        self.accuse(reason.clone())?;
        Err(Error::Cheated { kind: self.kind, identity: self.gateway.identity(), reason })
    }

    /// It gets nothing for a week.
    pub(crate) fn accuse(&self, reason: String) -> Result<()> {
        self.client.sessions.borrow_mut().accuse(self.gateway.identity(), reason, machine_time());
        self.store()
    }

    /// It has failed in a way that may be nobody's fault.
    pub(crate) fn fault(&self, reason: impl Display) -> Error {
        let is_in_vain = self.session.tickets > 0 && !self.session.has_served;
        let debt = if is_in_vain { "took a ticket without providing service, and " } else { "" };
        self.gateway.fault(self.kind, format_args!("{debt}{reason}"))
    }

    pub(crate) fn store(&self) -> Result<()> {
        let (mut sessions, mut session) = (self.client.sessions.borrow_mut(), self.session.clone());
        session.is_counted &= !self.is_carrying && !session.is_exported;
        sessions.put(&session);
        sessions.store(&self.client.account.home)
    }

    /// Makes sure of a ticket that this gateway takes and the other one does not need.
    async fn find_ticket(&self) -> Result<()> {
        let (client, types) = (self.client, self.types());
        if client.spare_tickets(&types).await? > 0 {
            return Ok(());
        }
        let auto_buy = client.settings.borrow().auto_buy;
        if auto_buy && types.contains(&client.account.wallet.type_to_buy(types[0]).await?) {
            client.account.restock(types[0]).await?;
        } else if !self.takes_common_type && (auto_buy || client.account.left(COMMON_TYPE).await? > 0) {
            let reason = format!(
                "there is no ticket for the entry {}, which is not known to take {COMMON_TYPE}: buy some with \
                 `nym-vpnc account obtain-ticketbooks --type wireguard`, or choose another entry",
                self.gateway.identity()
            );
            // The next attempt fetches the declarations, and prefers an entry that can be paid.
            return Err(Error::because(if self.is_carrying { Exit::Node } else { Exit::NotFound }, reason));
        }
        if client.spare_tickets(&types).await? > 0 { Ok(()) } else { Err(Error::NoTickets(self.kind)) }
    }
}

/// Gives a question to a gateway its deadline.
pub(crate) async fn soon<T>(question: impl Future<Output = Answer<T>>) -> Answer<T> {
    tokio::time::timeout(PATIENCE, question).await.unwrap_or(Err(Unanswered::Timeout))
}
