//! Registration with the gateways' authenticators (`docs/protocol/clients-and-exit.md` 5.5).

use std::io::{self, ErrorKind};
use std::time::Duration;

use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender, Recipient};
use nym_vpn_requests::Error::Malformed;
use nym_vpn_requests::authenticator::{Answer, Proof, Question, Request, Response, VERSION};
use nym_wireguard::{Hop, PublicKey};

use super::{hop, secret};
use crate::mixnet::enter;
use crate::tab::{self, Tab, soon};
use crate::{Result, ticket_type};

const FAREWELL: Duration = Duration::from_millis(200);

pub(super) async fn register(entry: &mut Tab<'_>, exit: &mut Tab<'_>) -> Result<[Hop; 2]> {
    // Only the day's first visit is paid for; later ones live on that.
    let mut client = match enter(entry.client, [entry.gateway, exit.gateway], false, DebugConfig::default()).await? {
        Ok(entered) => entered.mixnet,
        Err(error) => return Err(entry.fault(format_args!("is also unreachable as a mixnet gateway: {error}"))),
    };
    let (entry, exit) = (enrol(&mut client, entry).await?, enrol(&mut client, exit).await?);
    client.disconnect_within(FAREWELL).await;
    Ok([entry, exit])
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
