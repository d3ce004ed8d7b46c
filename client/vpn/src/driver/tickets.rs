//! The check before a payment. The rules are those of `nym-ticketbooks`.

use std::pin::pin;
use std::time::Duration;

use nym_program::Exit;
use nym_ticketbooks::{Payer, PaymentError, Stop};
use tokio::time::timeout;

use super::Client;
use super::outage::responds_by_tcp;
use crate::gateways::Gateway;
use crate::{Error, Kind, Result};

/// A preparation that takes longer is a check with the signers.
const SLOW_PREPARATION: Duration = Duration::from_secs(1);

const CHECK: &str =
    "run `nym-vpnc account check-tickets` to skip the spent ones, and choose other gateways if that finds none";
const OVER_BUDGET: &str = "tickets are being spent without application traffic: disconnect, and choose other gateways";

/// Shows a check in the folder's sessions until it is dropped.
struct Checking<'a>(&'a Client);

impl Client {
    /// Call it before each payment to this gateway. Returns false if the store is a copy that could not be checked.
    pub(crate) async fn prepare_payment(
        &self,
        payer: &mut Payer,
        kind: Kind,
        gateway: &Gateway,
        has_budget: bool,
    ) -> Result<bool> {
        let mut preparing = pin!(payer.prepare(&self.account.wallet, has_budget));
        let prepared = match timeout(SLOW_PREPARATION, &mut preparing).await {
            Ok(prepared) => prepared,
            Err(_) => {
                let _checking = Checking::begin(self);
                preparing.await
            }
        };
        prepared.map_err(|error| match error {
            // The failure makes the client prefer other gateways. If this one is chosen again, there is none.
            PaymentError::Stopped(Stop::Barred)
                if !self.machine.borrow().avoided().contains_key(&gateway.identity()) =>
            {
                gateway.fault(kind, "has refused too many tickets as spent, and gets no more today")
            }
            PaymentError::Stopped(stop @ (Stop::Store | Stop::Barred)) => {
                Error::because(Exit::Refused, format_args!("{stop}: {CHECK}"))
            }
            PaymentError::Stopped(Stop::Budget) => Error::NoGateway(OVER_BUDGET.into()),
            PaymentError::Stopped(Stop::Pause) => gateway.fault(kind, "does not take its ticket"),
            PaymentError::Store(error) => error.into(),
        })
    }

    /// Whether a payment may be prepared before this entry is contacted. While the machine is offline, that would use up the check.
    pub(crate) async fn may_prepare(&self, entry: &Gateway) -> Result<bool> {
        Ok(!self.account.wallet.is_check_due().await? || responds_by_tcp(entry).await)
    }
}

impl<'a> Checking<'a> {
    fn begin(client: &'a Client) -> Self {
        client.sessions.borrow_mut().is_checking = true;
        client.store_sessions();
        Self(client)
    }
}

impl Drop for Checking<'_> {
    fn drop(&mut self) {
        self.0.sessions.borrow_mut().is_checking = false;
        self.0.store_sessions();
    }
}
