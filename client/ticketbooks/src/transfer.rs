//! Paying a credential proxy in NYM. The transfer is public like a deposit, so it is held like one, and the order after it waits.

use std::time::Duration;

use cosmwasm_std::Coin;
use nyxd_client::{HeldPayment, Ledger, parse_address};
use sha2::{Digest, Sha256};
use tokio::time::sleep;

use crate::holding::{MAX_ROUNDS, last_block};
use crate::store::{Transfer, time_in};
use crate::{Apis, Buyer, CredentialProxy, Progress, ProxyError, TicketbookError, Wait};

/// A proxy is paid at most so many times the price of a deposit for a ticketbook.
const MAX_PRICE_FACTOR: u128 = 2;

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Pays the proxy for this many ticketbooks, or finishes an interrupted transfer, and returns the credit.
    ///
    /// # Errors
    /// It can be repeated after any of them. An error names the transactions that may have paid.
    pub async fn transfer(
        &self,
        proxy: &CredentialProxy,
        books: u32,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<u64, ProxyError> {
        let (account, conditions) = (self.account()?, self.conditions().await?);
        let seed = rand::random::<[u8; 32]>();
        for round in 0..=MAX_ROUNDS {
            let earlier = self.store.transfer(&proxy.account).await?.filter(|earlier| !earlier.hashes.is_empty());
            if let Some(earlier) = &earlier {
                self.await_transfer(earlier, progress).await;
            }
            // It is read first, so that the proxy is asked about every block until then.
            let (sequence, height) = account.sequence().await.map_err(TicketbookError::from)?;
            if let Some(earlier) = &earlier {
                if let Some(credit) = self.claim(proxy, earlier).await? {
                    return Ok(credit);
                }
                if sequence > earlier.sequence {
                    for hash in &earlier.hashes {
                        if account.has_succeeded(hash).await.map_err(TicketbookError::from)? {
                            return Err(ProxyError::Unanswered(format!("it has not credited transfer {hash} yet")));
                        }
                    }
                    self.store.drop_transfer(&proxy.account).await?;
                    let hashes = earlier.hashes.join(", ");
                    return Err(ProxyError::Unanswered(format!(
                        "neither it nor the chain has a transfer among {hashes}"
                    )));
                }
            }
            if round == MAX_ROUNDS {
                break;
            }
            let (sequence, mut hashes) = earlier.map_or((sequence, Vec::new()), |one| (one.sequence, one.hashes));
            let (payment, amount) = self.offer(proxy, books).await?;
            let schedule = conditions.short_schedule();
            let memo = proxy.address().to_string();
            let signed = account.sign(&payment, &memo, sequence, last_block(height, schedule.broadcast)).await;
            let signed = signed.map_err(TicketbookError::from)?;
            hashes.push(format!("{:X}", Sha256::digest(&signed)));
            let transfer = Transfer { sequence, hashes, left: schedule.collection, pause: schedule.pause() };
            self.store.save_transfer(&proxy.account, &transfer).await?;
            progress(Progress::Depositing { price: amount.to_string() });
            self.send(&signed, conditions.may_hold.then_some(schedule.broadcast), &seed, round).await?;
        }
        Err(TicketbookError::Dropped.into())
    }

    /// [`CredentialProxy::claim_transfer`], after which the next order waits as if the transfer were a deposit.
    ///
    /// # Errors
    /// The same.
    pub async fn claim_transfer(&self, proxy: &CredentialProxy, hash: &str) -> Result<u64, ProxyError> {
        let schedule = self.conditions().await?.short_schedule();
        let credit = proxy.claim_transfer(hash).await?;
        let earlier = self.store.transfer(&proxy.account).await?.unwrap_or_default();
        let transfer = Transfer { left: schedule.collection - schedule.broadcast, pause: schedule.pause(), ..earlier };
        self.store.save_transfer(&proxy.account, &transfer).await?;
        Ok(credit)
    }

    /// Waits for the time of an order after a transfer, and returns the pause before the first use.
    pub(crate) async fn await_credit(
        &self,
        proxy: &CredentialProxy,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Option<Duration>, ProxyError> {
        let Some(transfer) = self.store.transfer(&proxy.account).await? else { return Ok(None) };
        self.await_transfer(&transfer, progress).await;
        self.claim(proxy, &transfer).await?;
        Ok(Some(transfer.pause))
    }

    async fn await_transfer(&self, transfer: &Transfer, progress: &mut (dyn FnMut(Progress) + Send)) {
        if self.wait != Wait::Never && !transfer.left.is_zero() {
            progress(Progress::Waiting { ready_by: time_in(transfer.left + transfer.pause) });
            sleep(transfer.left).await;
        }
    }

    /// The credit, if one of the copies has paid. Their wait then remains for the next order.
    async fn claim(&self, proxy: &CredentialProxy, transfer: &Transfer) -> Result<Option<u64>, ProxyError> {
        for _ in 0..self.deadlines.looks {
            for hash in &transfer.hashes {
                match proxy.claim_transfer(hash).await {
                    // It has failed, or is in no block.
                    Err(ProxyError::Refused { status: 400 | 404, .. }) => {}
                    claimed => {
                        let credit = claimed?;
                        let claimed = Transfer { pause: transfer.pause, ..Transfer::default() };
                        self.store.save_transfer(&proxy.account, &claimed).await?;
                        return Ok(Some(credit));
                    }
                }
            }
            if !transfer.hashes.is_empty() {
                sleep(self.deadlines.look_pause).await;
            }
        }
        Ok(None)
    }

    async fn offer(&self, proxy: &CredentialProxy, books: u32) -> Result<(HeldPayment, Coin), ProxyError> {
        let (address, price) = proxy.offer().await?;
        let address = parse_address(&address, self.ecash.ledger().prefix()).map_err(TicketbookError::from)?;
        let deposit = self.ecash.default_deposit().await.map_err(TicketbookError::from)?;
        if price.denom != deposit.denom || price.amount.u128() > deposit.amount.u128().saturating_mul(MAX_PRICE_FACTOR)
        {
            let price = crate::proxy::quote(&price.to_string());
            let reason =
                format!("it asks {price} for a ticketbook, and a deposit is {deposit}: transfer that yourself");
            return Err(ProxyError::Unusable(reason));
        }
        let amount = Coin::new(price.amount.u128().saturating_mul(books.into()), price.denom);
        Ok((HeldPayment::Transfer(address, amount.clone()), amount))
    }
}
