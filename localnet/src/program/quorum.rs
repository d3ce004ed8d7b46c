//! What the quorum is for, each step read back from the chain and the signers: keys, ticketbooks, spending, a double
//! spender caught, keys rotated under way, providers paid.

use std::fs;
use std::time::Duration;

use futures::future::join_all;
use nym_api_requests::ecash::TicketRejection;
use nym_ecash::{CredentialSpendingData, EcashDay, TICKETBOOK_SIZE, TicketType};
use nym_ticketbooks::{Store, TicketbookError};
use nyxd_client::chain_time;
use serde::Serialize;
use tokio::time::Instant;

use crate::chain::DENOM;
use crate::error::LocalnetError;
use crate::network::{LOOK, Localnet, until};
use crate::provider::{Provider, Refused};
use crate::steps::Outcome;
use crate::user::User;
use crate::words::nym;

/// How long the quorum may take to decide something.
const DECISION_PATIENCE: Duration = Duration::from_secs(60);
/// Tickets that the honest user spends at once.
const TICKETS: usize = 3;

/// All steps from ticketbooks to paid providers. A quorum that goes on from an earlier run on the same home sells
/// and verifies; nobody is convicted again, keys stay, and no payout is requested.
pub async fn walk(network: &Localnet, goes_on: bool) -> Result<(), LocalnetError> {
    let Localnet { accounts, steps, .. } = network;
    let honest = network.user(&accounts.users[0], "user-1").await?;
    let mut first = network.provider(&accounts.providers[0])?;
    let mut second = network.provider(&accounts.providers[1])?;

    steps.run("issue ticketbook", issue(network, &honest, goes_on)).await?;
    let spent = steps.run("spend", spend(&honest, &mut first)).await?;
    if goes_on {
        return steps.run("filter", filter(&spent, &mut second)).await;
    }
    let cheater = steps.run("double spend", double_spend(network, &mut first, &mut second)).await?;
    steps.run("blacklist", blacklist(network, &cheater)).await?;
    steps.run("rotate", rotate(network, &honest, &mut first)).await?;
    steps.run("redeem", redeem(network, &mut first)).await
}

/// What the status screen shows.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Standing {
    /// The key generation in service.
    pub generation: Option<u64>,
    /// Whether a ceremony runs.
    pub ceremony: bool,
    /// How many signers there are.
    pub signers: usize,
    /// How many of them answer.
    pub answering: usize,
    /// Ticketbooks paid for.
    pub deposits: u64,
    /// Entries of the aggregated filter of spent tickets, as the signer has it that has most.
    pub spent: u64,
}

/// How the quorum stands now, if there is one.
pub async fn standing(network: &Localnet) -> Result<Option<Standing>, LocalnetError> {
    let Localnet { quorum, signers, .. } = network;
    if signers.is_empty() {
        return Ok(None);
    }
    let generations = quorum.dkg.key_generations().await?;
    let statuses = join_all(signers.iter().map(|signer| signer.api().spent_tickets())).await;
    let entries = statuses.iter().flatten().map(|status| status.days.iter().map(|day| day.aggregate_entries).sum());
    Ok(Some(Standing {
        generation: generations.in_service.map(|generation| generation.epoch_id),
        ceremony: generations.ceremony.is_some(),
        signers: signers.len(),
        answering: statuses.iter().flatten().count(),
        deposits: quorum.ecash.latest_deposit().await?.map_or(0, |deposit| u64::from(deposit.id) + 1),
        spent: entries.max().unwrap_or(0),
    }))
}

/// A ticketbook of each type: paid once, fifty tickets each.
async fn issue(network: &Localnet, user: &User, resumed: bool) -> Result<((), Outcome), LocalnetError> {
    let Localnet { quorum, chain, .. } = network;
    let deposits =
        || async { Ok::<_, LocalnetError>(quorum.ecash.latest_deposit().await?.map_or(0, |last| last.id + 1)) };
    let (before, price) = (deposits().await?, quorum.ecash.default_deposit().await?);
    let held = chain.balance(quorum.ecash.address()).await?;
    let today = EcashDay::containing(chain_time(network.queries()).await?)?;
    let mut left = Vec::new();
    for ticket_type in TicketType::ALL {
        left.push(user.buyer.store.tickets_left(ticket_type, today).await?);
        user.buy(ticket_type).await?;
    }
    let mut wrong = Vec::new();
    let bought = u32::try_from(TicketType::ALL.len()).unwrap_or(u32::MAX);
    if deposits().await? != before + bought {
        wrong.push(format!("expected {bought} deposits, but the contract counts {}", deposits().await? - before));
    }
    let paid = chain.balance(quorum.ecash.address()).await?.saturating_sub(held);
    // Gateways may redeem the tickets of an earlier run meanwhile.
    if !resumed && paid != price.amount.u128() * u128::from(bought) {
        wrong.push(format!("{bought} ticketbooks at {price} were paid with {paid}{DENOM}"));
    }
    for (ticket_type, before) in TicketType::ALL.into_iter().zip(left) {
        let left = user.buyer.store.tickets_left(ticket_type, today).await?;
        if left != before + TICKETBOOK_SIZE {
            wrong.push(format!(
                "{} tickets of {} are held instead of {}",
                left,
                ticket_type.name(),
                before + TICKETBOOK_SIZE
            ));
        }
    }
    Ok((
        (),
        Outcome::of(
            &wrong,
            format!("{bought} ticketbooks at {} by {}", nym(price.amount), network.accounts.users[0].role),
        ),
    ))
}

/// Some tickets at one provider; every one is final, and none can be presented again.
async fn spend(user: &User, provider: &mut Provider) -> Result<(Vec<CredentialSpendingData>, Outcome), LocalnetError> {
    let (mut payments, mut wrong) = (Vec::new(), Vec::new());
    for _ in 0..TICKETS {
        let payment = user.pay(TicketType::V1MixnetEntry, &provider.key()).await?;
        if let Err(refused) = provider.take(payment.clone()).await? {
            wrong.push(format!("a valid ticket was refused: {refused}"));
        }
        payments.push(payment);
    }
    if provider.take(payments[0].clone()).await?.is_ok() {
        wrong.push("a payment was accepted twice".into());
    }
    Ok((payments, Outcome::of(&wrong, format!("{TICKETS} tickets at {}", provider.account().role))))
}

/// Signers that were started again, maybe elsewhere, find each other and tell the others which tickets were spent.
async fn filter(spent: &[CredentialSpendingData], provider: &mut Provider) -> Result<((), Outcome), LocalnetError> {
    let mut wrong = Vec::new();
    for payment in spent {
        if !comes_to_know(provider, payment).await? {
            wrong.push("the filter of spent tickets is missing a ticket that was spent".into());
        }
    }
    Ok(((), Outcome::of(&wrong, format!("{} knows {} spent tickets", provider.account().role, spent.len()))))
}

/// Reads the filter until it knows a ticket: once enough signers have published it.
async fn comes_to_know(provider: &mut Provider, payment: &CredentialSpendingData) -> Result<bool, LocalnetError> {
    let deadline = Instant::now() + DECISION_PATIENCE;
    loop {
        provider.refresh_filter().await?;
        if provider.suspects(payment) {
            return Ok(true);
        }
        if Instant::now() > deadline {
            return Ok(false);
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Somebody restores a copy of a wallet and spends its ticket again elsewhere: the other provider's filter knows the
/// ticket, the signers name the spender.
async fn double_spend(
    network: &Localnet,
    first: &mut Provider,
    second: &mut Provider,
) -> Result<(User, Outcome), LocalnetError> {
    let name = format!("cheater-{}", std::process::id());
    let file = network.path("ticketbooks").join(&name).with_extension("db");
    let copy = file.with_extension("copy.db");
    let mut cheater = network.user(&network.accounts.users[1], &name).await?;
    cheater.buy(TicketType::V1MixnetEntry).await?;
    cheater.buyer.store.close().await;
    fs::copy(&file, &copy).map_err(|source| LocalnetError::Write { file: copy.clone(), source })?;
    cheater.buyer.store = Store::open(&file).await?;

    let mut wrong = Vec::new();
    let honest = cheater.pay(TicketType::V1MixnetEntry, &first.key()).await?;
    if let Err(refused) = first.take(honest.clone()).await? {
        wrong.push(format!("the first spend was refused: {refused}"));
    }
    if !comes_to_know(second, &honest).await? {
        wrong.push("the filter of spent tickets is missing the ticket".into());
    }
    cheater.buyer.store = Store::open(&copy).await?;
    let again = cheater.pay(TicketType::V1MixnetEntry, &second.key()).await?;
    match second.take(again).await? {
        Err(Refused::Filter) => {}
        Err(Refused::Signers { accepted: 0, rejections }) if rejections.contains(&TicketRejection::DoubleSpend) => {
            wrong.push("the filter let the ticket pass, only the signers refused it".into());
        }
        Err(refused) => wrong.push(format!("the double spend was refused for another reason: {refused}")),
        Ok(()) => wrong.push("the double spend was accepted".into()),
    }
    let detail = format!("{} detected it, and the signers confirmed", second.account().role);
    Ok((cheater, Outcome::of(&wrong, detail)))
}

/// The signers accuse and convict the double spender by themselves; the next purchase is refused before it is paid.
async fn blacklist(network: &Localnet, cheater: &User) -> Result<((), Outcome), LocalnetError> {
    let quorum = &network.quorum;
    let public_key = cheater.key.public_key().to_base58();
    let listed =
        || async { Ok(quorum.ecash.blacklisted_account(&public_key).await?.is_some_and(|entry| entry.is_final())) };
    let mut wrong = Vec::new();
    if !until(Instant::now() + DECISION_PATIENCE, listed).await? {
        wrong.push(format!("{public_key} is not blacklisted after {} s", DECISION_PATIENCE.as_secs()));
    }
    let before = quorum.ecash.latest_deposit().await?;
    match cheater.buy(TicketType::V1MixnetExit).await {
        Err(TicketbookError::Blacklisted) => {}
        other => wrong.push(format!("the double spender's next purchase ended in {other:?}")),
    }
    if quorum.ecash.latest_deposit().await? != before {
        wrong.push("the refused purchase was paid for".into());
    }
    let shown = public_key.get(..12).unwrap_or(&public_key);
    Ok(((), Outcome::of(&wrong, format!("{shown}… is blacklisted and cannot buy"))))
}

/// New keys, and nobody waits: a ticketbook is bought while the ceremony runs, an old ticket is spent afterwards.
async fn rotate(network: &Localnet, user: &User, provider: &mut Provider) -> Result<((), Outcome), LocalnetError> {
    let in_service = || async {
        let generation = network.quorum.dkg.key_generations().await?.in_service;
        generation
            .map(|generation| generation.epoch_id)
            .ok_or_else(|| LocalnetError::Quorum("no keys are in service".into()))
    };
    let before = in_service().await?;
    let mut wrong = Vec::new();
    network.dkg_admin().trigger_reset().await?;
    user.buy(TicketType::V1MixnetExit).await?;
    let during = in_service().await?;
    let (_, outcome) = network.await_keys(before + 1).await?;
    wrong.extend(outcome.broken_detail().map(str::to_owned));
    let after = in_service().await?;
    if during != before {
        wrong.push(format!("the ceremony was over (epoch {during}) before a ticketbook was bought"));
    }

    let old = user.pay(TicketType::V1MixnetEntry, &provider.key()).await?;
    if old.epoch_id != before {
        wrong.push(format!("the old ticket is of epoch {} instead of {before}", old.epoch_id));
    }
    if let Err(refused) = provider.take(old).await? {
        wrong.push(format!("a ticket of the outgoing keys was refused: {refused}"));
    }
    user.buy(TicketType::V1WireguardExit).await?;
    let detail = format!("epoch {before} → {after}; bought during the ceremony, an old ticket spent after it");
    Ok(((), Outcome::of(&wrong, detail)))
}

/// The provider's tickets are paid from the deposits, by vote of the signers.
async fn redeem(network: &Localnet, provider: &mut Provider) -> Result<((), Outcome), LocalnetError> {
    let Localnet { quorum, chain, .. } = network;
    let price = quorum.ecash.default_deposit().await?.amount.u128();
    let address = provider.account().address.clone();
    let pool = chain.balance(quorum.ecash.address()).await?;
    let (tickets, before) = provider.redeem().await?;
    let owed = price * tickets as u128 / u128::from(TICKETBOOK_SIZE);
    let paid = || async { Ok(chain.balance(&address).await? == before + owed) };
    let mut wrong = Vec::new();
    if !until(Instant::now() + DECISION_PATIENCE, paid).await? {
        wrong.push(format!(
            "{tickets} tickets should pay {owed}{DENOM}, the balance rose by {}{DENOM}",
            chain.balance(&address).await?.saturating_sub(before)
        ));
    } else if chain.balance(quorum.ecash.address()).await? != pool - owed {
        wrong.push("the payment did not come from the deposits".into());
    }
    Ok(((), Outcome::of(&wrong, format!("{tickets} tickets, {} to {}", nym(owed), provider.account().role))))
}
