//! Registration with the gateways' authenticators (`docs/protocol/clients-and-exit.md` 5.5).

use std::io::{self, ErrorKind};
use std::time::Duration;

use nym_ecash::TicketType;
use nym_keyfiles::failed;
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder, MixnetMessageSender, Recipient, StoragePaths};
use nym_vpn_requests::Error::Malformed;
use nym_vpn_requests::authenticator::{Answer, Proof, Question, Request, Response, VERSION};
use nym_wireguard::{Hop, PublicKey};

use super::{hop, secret};
use crate::tab::{self, Tab, soon};
use crate::{Account, Home, Result, TICKETS, ticket_type};

/// Holds a client of the mixnet for each of today's entries.
const FOLDER: &str = "mixnet";
/// Entries that get tickets of the mixnet on one day.
const MOST_PAID: usize = 3;
const PATIENCE: Duration = Duration::from_secs(30);
const FAREWELL: Duration = Duration::from_millis(200);

pub(super) async fn register(entry: &mut Tab<'_>, exit: &mut Tab<'_>) -> Result<[Hop; 2]> {
    let mut client = connect(entry).await?;
    let (entry, exit) = (enrol(&mut client, entry).await?, enrol(&mut client, exit).await?);
    client.disconnect_within(FAREWELL).await;
    Ok([entry, exit])
}

/// Removes the keys that were used in the mixnet.
pub(crate) fn forget(home: &Home) -> Result<()> {
    let folder = home.path(FOLDER);
    match std::fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("remove", &folder)(error).into()),
        _ => Ok(()),
    }
}

/// Into the mixnet at the entry, which knows the client anyway. Only the day's first visit is paid for; later ones live on that.
async fn connect(entry: &Tab<'_>) -> Result<MixnetClient> {
    let account @ Account { home, network, .. } = &entry.client.account;
    let today = home.path(FOLDER).join(account.today().await?.to_string());
    if !today.exists() {
        forget(home)?;
    }
    let (folder, visited) = (today.join(entry.gateway.identity()), today.read_dir().map_or(0, Iterator::count));
    let (is_first, before) = (!folder.exists(), account.left(TicketType::V1MixnetEntry).await?);
    let pays = is_first && visited < MOST_PAID && before > 0;
    let connecting = async {
        let builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(&folder)?).await?;
        let builder = builder.network_details(network.details.clone().into()).request_gateway(entry.gateway.identity());
        let builder = builder.follow_topology(entry.client.topology.clone());
        let builder = if pays { builder.with_ticket_store(home.path(TICKETS)) } else { builder };
        builder.with_gateway_fallback(false).build()?.connect_to_mixnet().await
    };
    let reason = match tokio::time::timeout(PATIENCE, connecting).await {
        Ok(Ok(client)) => return Ok(client),
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    // A first visit that has cost nothing does not count.
    if is_first && account.left(TicketType::V1MixnetEntry).await? == before {
        let _never_made = std::fs::remove_dir_all(&folder);
    }
    Err(entry.fault(format_args!("is also unreachable as a mixnet gateway: {reason}")))
}

async fn enrol(client: &mut MixnetClient, tab: &mut Tab<'_>) -> Result<Hop> {
    let (own, gateway) = (secret(tab), PublicKey::from(tab.gateway.vpn.wireguard_key));
    let address = Recipient::try_from_base58_string(&tab.gateway.vpn.authenticator)
        .map_err(|_| tab.fault("has no authenticator"))?;
    let proof = match soon(ask(client, address, Question::Begin((&own).into()))).await {
        Ok(Answer::Registered(registered)) => return hop(tab, registered, None),
        Ok(Answer::Pending { nonce, proof, .. }) if proof.key == gateway && proof.holds(&own, nonce) => {
            Proof::new(&own, &gateway, proof.addresses, nonce)
        }
        Ok(_) => return Err(tab.fault("does not prove that it has its key")),
        Err(error) => return Err(tab.fault(format_args!("failed the registration through the mixnet: {error}"))),
    };
    // A key that was paid for by the Lewes protocol is taken over with its balance.
    let is_due = tab.gateway.vpn.demands_tickets && (tab.session.tickets == 0 || tab.session.unanswered.is_some());
    let ticket = if is_due { Some(Box::new(tab.admission().await?)) } else { None };
    let kind = is_due.then_some(ticket_type(tab.kind));
    let answer =
        soon(ask(client, address, Question::Finish { proof, ticket, kind })).await.and_then(|answer| match answer {
            Answer::Registered(registered) => Ok(registered),
            _ => Err(Malformed("the response does not match the request".to_owned())),
        });
    let registered = if is_due {
        tab.outcome(answer).await?
    } else {
        answer.map_err(|error| tab.fault(format_args!("failed the registration through the mixnet: {error}")))?
    };
    hop(tab, registered, None)
}

async fn ask(client: &mut MixnetClient, authenticator: Recipient, question: Question) -> tab::Answer<Answer> {
    let request = Request { version: VERSION, id: rand::random(), question };
    client.send_plain_message(authenticator, request.to_bytes()).await.map_err(io::Error::other)?;
    loop {
        let message =
            client.next_answer_of(authenticator).await.ok_or(io::Error::from(ErrorKind::ConnectionAborted))?;
        let Response { id, answer, .. } = Response::from_bytes(&message)?;
        if id == request.id {
            return Ok(answer);
        }
    }
}
