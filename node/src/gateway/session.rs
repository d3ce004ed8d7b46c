//! What a client may say, and what it gets for an answer (3.3 to 3.9): messages in, messages out.

use std::sync::Arc;

use ed25519_dalek::SigningKey;
use nym_admission::{Peer, RateLimit};
use nym_node_requests::{
    Authentication, ClientMessage, EncryptedRequest, EncryptedResponse, GatewayMessage, GatewayRegistration,
    HandshakePayload, PROTOCOL, REGISTERED, Sealed, TypedError,
};
use nym_packets::{ForwardRequest, Identity, SessionKey};
use rand::{CryptoRng, RngCore};

use super::clients::{Attachment, Charged, Clients, FREE_BANDWIDTH};
use super::payments::Payments;
use super::store::{Item, Store};
use crate::DropReason;
use crate::upstream_rules::UpstreamRules;

/// New clients of one address at once: many may share it, and programs without storage are new at each start.
const REGISTRATION_BURST: u32 = 200;
/// Seconds between further ones. In the 30 days for which clients are remembered, an address fills a thirtieth of the places.
const REGISTRATION_INTERVAL: u32 = 300;

/// What all sessions of a gateway share.
pub(crate) struct Gateway {
    pub(crate) identity: SigningKey,
    pub(crate) clients: Arc<Clients>,
    pub(crate) store: Store,
    /// Without it tickets are not taken.
    pub(crate) payments: Option<Arc<Payments>>,
    /// Whether bandwidth is given for tickets only.
    pub(crate) enforces_tickets: bool,
    pub(crate) registrations: RateLimit,
    pub(crate) upstream: Arc<UpstreamRules>,
}

impl Gateway {
    /// How often an address may register a new client.
    pub(crate) fn registration_limit() -> RateLimit {
        RateLimit::new(REGISTRATION_BURST, REGISTRATION_INTERVAL)
    }

    /// Stores what has changed of a client; false if that has failed.
    pub(crate) async fn store(&self, client: Identity) -> bool {
        self.store.write(vec![Item::Client(client.to_bytes())]).await
    }
}

/// One connection's conversation.
pub(crate) struct Session {
    gateway: Arc<Gateway>,
    peer: Peer,
    stage: Stage,
}

enum Stage {
    /// Nobody yet.
    Unknown,
    Registering(Box<GatewayRegistration>),
    /// Registered, but not there yet: published clients drop this connection and authenticate on another one, and what is
    /// sent on this one before their next message is lost, or makes them fail (3.5, 3.7).
    Registered(Member),
    /// There.
    Active(Member, Attachment),
}

#[derive(Clone)]
struct Member {
    client: Identity,
    key: SessionKey,
}

/// What a client says.
pub(crate) enum Incoming<'m> {
    Text(&'m str),
    Binary(&'m [u8]),
}

/// What follows from it.
#[derive(Debug, Default)]
pub(crate) struct Reaction {
    /// A client of which something has to be stored before it gets the answers.
    pub(crate) changed: Option<Identity>,
    pub(crate) answers: Vec<GatewayMessage>,
    /// A packet to send.
    pub(crate) forward: Option<ForwardRequest>,
    /// A payment of the client, which [`Payments`] answers.
    pub(crate) payment: Option<(Identity, Vec<u8>)>,
    /// Why a packet is not sent.
    pub(crate) dropped: Option<DropReason>,
    /// The connection is to be closed.
    pub(crate) ends: bool,
}

impl Session {
    pub(crate) fn new(gateway: Arc<Gateway>, peer: Peer) -> Self {
        Self { gateway, peer, stage: Stage::Unknown }
    }

    /// Whether the client has shown who it is and is there.
    pub(crate) fn is_active(&self) -> bool {
        matches!(self.stage, Stage::Active(..))
    }

    /// Who is connected, once that is known.
    pub(crate) fn client(&self) -> Option<Identity> {
        match &self.stage {
            Stage::Active(member, _) | Stage::Registered(member) => Some(member.client),
            _ => None,
        }
    }

    /// Precedes a packet. A new user first asks for bandwidth, so a client that has only registered may be an agent that the
    /// node has yet to learn of.
    pub(crate) async fn recognise_agent(&mut self) {
        let Stage::Registered(member) = &self.stage else { return };
        let (member, Gateway { clients, upstream, .. }) = (member.clone(), &*self.gateway);
        upstream.wait_for_agents().await;
        if upstream.is_agent(member.client.to_bytes())
            && let Some(attachment) = clients.attach_agent(member.client, &member.key, crate::unix_time())
        {
            // This removes the record of its registration.
            self.gateway.store(member.client).await;
            self.stage = Stage::Active(member, attachment);
        }
    }

    /// Returns when there may be messages for the client; never before it is there.
    pub(crate) async fn called(&self) {
        match &self.stage {
            Stage::Active(_, attachment) => attachment.called().await,
            _ => std::future::pending().await,
        }
    }

    /// The client's next messages as frames to send, and the count that [`Self::confirm`]s them. `None` if another session has
    /// taken over.
    pub(crate) fn take_messages(&self, rng: &mut (impl RngCore + CryptoRng)) -> Option<(Vec<Vec<u8>>, u64)> {
        let Stage::Active(member, attachment) = &self.stage else { return Some((Vec::new(), 0)) };
        let (messages, count) = self.gateway.clients.take(member.client, attachment)?;
        Some((messages.into_iter().map(|message| member.key.seal_push(&message, rng)).collect(), count))
    }

    /// The client has read the first `count` messages of this session.
    pub(crate) fn confirm(&self, count: u64) {
        if let Stage::Active(member, attachment) = &self.stage {
            self.gateway.clients.confirm(member.client, attachment, count);
        }
    }

    /// Takes what the client says at `now`, in seconds since the start of 1970.
    pub(crate) fn receive(
        &mut self,
        incoming: &Incoming<'_>,
        now: u64,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Reaction {
        if let Stage::Registered(member) = &self.stage {
            let attachment = self.gateway.clients.attach(member.client);
            self.stage = Stage::Active(member.clone(), attachment);
        }
        match incoming {
            Incoming::Binary(frame) => self.forward(frame, now),
            Incoming::Text(text) => match ClientMessage::from_json(text) {
                Ok(message) => self.answer(message, now, rng),
                Err(error) => Reaction::refusal(format!("invalid control message: {error}")),
            },
        }
    }

    fn answer(&mut self, message: ClientMessage, now: u64, rng: &mut (impl RngCore + CryptoRng)) -> Reaction {
        match message {
            ClientMessage::SupportedProtocol => GatewayMessage::SupportedProtocol { version: PROTOCOL }.into(),
            ClientMessage::HandshakePayload(payload) => self.register(&payload, now, rng),
            ClientMessage::HandshakeError { message } => {
                tracing::debug!(message, "a client aborted its registration");
                Reaction { ends: true, ..Reaction::default() }
            }
            ClientMessage::AuthenticateV2(request) => self.authenticate(&request, now),
            message => match &self.stage {
                Stage::Active(member, _) => self.answer_member(member, message, now, rng),
                _ => Reaction::refusal("register or authenticate first".to_owned()),
            },
        }
    }

    /// The registration's first and third message (3.5).
    fn register(&mut self, payload: &HandshakePayload, now: u64, rng: &mut (impl RngCore + CryptoRng)) -> Reaction {
        let protocol_version = payload.protocol_version.min(PROTOCOL);
        let answer = |data| GatewayMessage::HandshakePayload(HandshakePayload { protocol_version, data });
        match std::mem::replace(&mut self.stage, Stage::Unknown) {
            Stage::Unknown => match GatewayRegistration::answer(&self.gateway.identity, &payload.data, rng) {
                Ok((registration, data)) => {
                    self.stage = Stage::Registering(Box::new(registration));
                    answer(data).into()
                }
                Err(error) => Reaction::failed_handshake(error.to_string()),
            },
            Stage::Registering(registration) => match registration.finish(&payload.data) {
                Ok((client, key)) => {
                    self.stage = match self.admit(client, key, now) {
                        Ok(stage) => stage,
                        Err(message) => return Reaction::failed_handshake(message),
                    };
                    let registered = GatewayMessage::Register { protocol_version, status: true, upgrade_mode: false };
                    let answers = vec![answer(REGISTERED.to_vec()), registered];
                    let is_stored = matches!(self.stage, Stage::Registered(_));
                    Reaction { changed: is_stored.then_some(client), answers, ..Reaction::default() }
                }
                Err(error) => Reaction::failed_handshake(error.to_string()),
            },
            Stage::Registered(_) | Stage::Active(..) => {
                Reaction::refusal("this connection is registered already".to_owned())
            }
        }
    }

    /// Gives a client a place, or says why not. An agent stays on this connection, and is there at once.
    fn admit(&self, client: Identity, key: SessionKey, now: u64) -> Result<Stage, String> {
        let Gateway { clients, registrations, upstream, .. } = &*self.gateway;
        if upstream.is_agent(client.to_bytes())
            && let Some(attachment) = clients.attach_agent(client, &key, now)
        {
            return Ok(Stage::Active(Member { client, key }, attachment));
        }
        if clients.key(client).is_none() {
            if let Some(payments) = self.gateway.payments.as_ref().filter(|_| self.gateway.enforces_tickets) {
                payments.check_ready().map_err(|refusal| format!("{refusal}: try another"))?;
            }
            registrations.take(self.peer, now).map_err(|wait| {
                format!("too many new clients have come from this address: wait {wait} s, or try another gateway")
            })?;
        }
        match clients.register(client, key.clone(), now) {
            true => Ok(Stage::Registered(Member { client, key })),
            false => Err("this gateway has no room for new clients: try another".to_owned()),
        }
    }

    fn authenticate(&mut self, request: &Authentication, now: u64) -> Reaction {
        let clients = &self.gateway.clients;
        let client = match request.verify(now) {
            Ok(client) => client,
            Err(error) => return Reaction::refusal(error.to_string()),
        };
        let Some(key) = clients.key(client).filter(|key| request.knows(key)) else {
            return Reaction::refusal("this client has another key or none at this gateway: register".to_owned());
        };
        if !clients.authenticate(client, request.request_unix_timestamp) {
            return Reaction::refusal(
                "the authentication timestamp is not newer than the previous one: try again".to_owned(),
            );
        }
        let answer = GatewayMessage::Authenticate {
            protocol_version: request.protocol_version,
            status: true,
            bandwidth_remaining: clients.bandwidth(client, now),
            upgrade_mode: false,
        };
        self.stage = Stage::Active(Member { client, key }, clients.attach(client));
        Reaction { changed: Some(client), ..answer.into() }
    }

    fn answer_member(
        &self,
        member: &Member,
        message: ClientMessage,
        now: u64,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Reaction {
        let clients = &self.gateway.clients;
        let mut changed = None;
        match message {
            ClientMessage::ClaimFreeTestnetBandwidth if self.gateway.enforces_tickets => Reaction::refusal(
                "this gateway gives bandwidth for tickets only: have a ticketbook, and connect with \
                 `enable_credentials_mode` or `--enabled-credentials-mode true`"
                    .to_owned(),
            ),
            ClientMessage::ClaimFreeTestnetBandwidth => {
                let available_total = clients.claim(member.client, now);
                GatewayMessage::Bandwidth { available_total, upgrade_mode: false }.into()
            }
            ClientMessage::EncryptedRequest(sealed) => {
                let response = match sealed.open(&member.key) {
                    Ok(Some(EncryptedRequest::ForgetMe { client, .. })) => {
                        if client {
                            // A pool that removes its clients takes no room, however many it registers.
                            if clients.forget(member.client) {
                                self.gateway.registrations.give_back(self.peer);
                            }
                            changed = Some(member.client);
                        }
                        EncryptedResponse::ForgetMeAck {}
                    }
                    Ok(Some(EncryptedRequest::RememberMe { .. })) => EncryptedResponse::RememberMeAck {},
                    Ok(None) => return Reaction::refusal("unsupported request".to_owned()),
                    Err(error) => return Reaction::refusal(error.to_string()),
                };
                let answer = GatewayMessage::EncryptedResponse(Sealed::new(&response, &member.key, rng));
                Reaction { changed, ..answer.into() }
            }
            ClientMessage::EcashCredential { .. } if self.gateway.payments.is_none() => {
                Reaction::refusal("this gateway takes no tickets: claim free bandwidth".to_owned())
            }
            ClientMessage::EcashCredential { enc_credential, iv } => match member.key.decrypt(&iv, &enc_credential) {
                Ok(payment) => Reaction { payment: Some((member.client, payment)), ..Reaction::default() },
                Err(error) => Reaction::refusal(error.to_string()),
            },
            _ => Reaction::refusal("unknown or obsolete message".to_owned()),
        }
    }

    /// A packet of the client (3.8, 3.9).
    fn forward(&self, frame: &[u8], now: u64) -> Reaction {
        let Stage::Active(member, _) = &self.stage else {
            return Reaction::refusal("register or authenticate first".to_owned());
        };
        // No `error`: it would end the session for one damaged frame.
        let Ok(request) = member.key.open_request(frame) else {
            return Reaction { dropped: Some(DropReason::Malformed), ..Reaction::default() };
        };
        let required = i64::try_from(request.packet.packet.len()).unwrap_or(i64::MAX);
        let charged = match self.gateway.upstream.is_agent(member.client.to_bytes()) {
            true => Ok(Charged { available: FREE_BANDWIDTH, is_to_store: false }),
            false => self.gateway.clients.charge(member.client, required, now),
        };
        match charged {
            Ok(Charged { available: remaining_bandwidth, is_to_store }) => Reaction {
                changed: is_to_store.then_some(member.client),
                answers: vec![GatewayMessage::Send { remaining_bandwidth, upgrade_mode: false }],
                forward: Some(request),
                ..Reaction::default()
            },
            Err(available) => {
                let error = TypedError::OutOfBandwidth { required, available };
                Reaction {
                    answers: vec![GatewayMessage::TypedError { error }],
                    dropped: Some(DropReason::OutOfBandwidth),
                    ..Reaction::default()
                }
            }
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if let Stage::Active(member, attachment) = &self.stage {
            self.gateway.clients.detach_agent(member.client, attachment);
        }
    }
}

impl Reaction {
    /// Published clients give up the connection after an `error`, so it is closed as well.
    pub(crate) fn refusal(message: String) -> Self {
        Self { answers: vec![GatewayMessage::Error { message }], ends: true, ..Self::default() }
    }

    fn failed_handshake(message: String) -> Self {
        Self { answers: vec![GatewayMessage::HandshakeError { message }], ends: true, ..Self::default() }
    }
}

impl From<GatewayMessage> for Reaction {
    fn from(answer: GatewayMessage) -> Self {
        Self { answers: vec![answer], ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::net::SocketAddr;
    use std::time::Instant;

    use nym_api_requests::directory::NoiseKey;
    use nym_node_requests::ClientRegistration;
    use nym_packets::{ForwardForm, KeyRotation, OutgoingPacket};
    use nym_topology::Agent;
    use rand::rngs::OsRng;

    use super::*;

    const NOW: u64 = 1_767_225_600;

    fn gateway() -> Arc<Gateway> {
        Arc::new(Gateway {
            identity: SigningKey::from_bytes(&[1; 32]),
            clients: Arc::default(),
            store: Store::default(),
            payments: None,
            enforces_tickets: false,
            registrations: Gateway::registration_limit(),
            upstream: Arc::default(),
        })
    }

    #[test]
    fn only_refusals_that_the_gateway_causes_are_postponements() {
        use nym_ecash::verifier::Rejection;

        use crate::gateway::payments::Refusal;

        let is_postponed = |refusal: Refusal| {
            let sent = Reaction::from(refusal).answers[0].to_json();
            GatewayMessage::from_json(&sent).unwrap().postponement().is_some()
        };
        let temporary = [Refusal::Busy, Refusal::Storage, Refusal::Unsettled, Rejection::UnknownEpoch(0).into()];
        assert_eq!(temporary.map(is_postponed), [true; 4]);
        assert_eq!([Refusal::Spent, Rejection::WrongProvider.into()].map(is_postponed), [false; 2]);
    }

    fn say(session: &mut Session, message: &ClientMessage) -> Reaction {
        session.receive(&Incoming::Text(&message.to_json()), NOW, &mut OsRng)
    }

    fn handshake(session: &mut Session, data: Vec<u8>) -> Reaction {
        say(session, &ClientMessage::HandshakePayload(HandshakePayload { protocol_version: 4, data }))
    }

    fn register(gateway: &Arc<Gateway>, client: &SigningKey) -> (Session, SessionKey) {
        let mut session = Session::new(gateway.clone(), Peer::Proxy);
        let (registration, hello) = ClientRegistration::begin(client, gateway.identity.verifying_key(), &mut OsRng);
        let [GatewayMessage::HandshakePayload(answer)] = &handshake(&mut session, hello).answers[..] else {
            panic!("an answer")
        };
        let (key, proof) = registration.finish(&answer.data, &mut OsRng).unwrap();
        let answers = handshake(&mut session, proof).answers;
        assert!(matches!(
            answers[..],
            [GatewayMessage::HandshakePayload(_), GatewayMessage::Register { protocol_version: 4, status: true, .. }]
        ));
        (session, key)
    }

    #[test]
    fn a_new_client_comes_twice() {
        let (gateway, client) = (gateway(), SigningKey::from_bytes(&[2; 32]));
        let (first, key) = register(&gateway, &client);
        let address = client.verifying_key().to_bytes();
        gateway.clients.deliver(address, b"hello".to_vec(), Instant::now()).unwrap();
        assert!(!first.is_active());
        assert_eq!(first.take_messages(&mut OsRng), Some((vec![], 0)));

        let mut second = Session::new(gateway, Peer::Proxy);
        let request = Authentication::new(&client, &key, NOW, &mut OsRng);
        let authenticate = ClientMessage::AuthenticateV2(Box::new(request));
        let answers = say(&mut second, &authenticate).answers;
        assert!(matches!(answers[..], [GatewayMessage::Authenticate { bandwidth_remaining: 0, status: true, .. }]));
        let (frames, _) = second.take_messages(&mut OsRng).unwrap();
        assert_eq!(key.open_push(&frames[0]).unwrap(), b"hello");

        let mut replayed = Session::new(second.gateway.clone(), Peer::Proxy);
        let refused = say(&mut replayed, &authenticate);
        assert!(refused.ends && matches!(refused.answers[..], [GatewayMessage::Error { .. }]));
        assert!(second.take_messages(&mut OsRng).is_some());
    }

    #[test]
    fn an_old_client_stays_on_its_first_connection_and_pays_for_packets() {
        let (gateway, client) = (gateway(), SigningKey::from_bytes(&[2; 32]));
        let (mut session, key) = register(&gateway, &client);
        let packet = OutgoingPacket { next_hop: SocketAddr::from(([127, 0, 0, 1], 1)).into(), packet: vec![0; 2413] };
        let request = ForwardRequest { rotation: KeyRotation::Unknown, packet };
        let frame = key.seal_request(&request, ForwardForm::V1, &mut OsRng);

        let refused = session.receive(&Incoming::Binary(&frame), NOW, &mut OsRng);
        assert_eq!(refused.dropped, Some(DropReason::OutOfBandwidth));
        assert!(session.is_active() && !refused.ends);
        let claimed = say(&mut session, &ClientMessage::ClaimFreeTestnetBandwidth).answers;
        let [GatewayMessage::Bandwidth { available_total, .. }] = claimed[..] else { panic!("{claimed:?}") };
        let sent = session.receive(&Incoming::Binary(&frame), NOW, &mut OsRng);
        assert_eq!(sent.forward, Some(request));
        let left = available_total - 2413;
        assert_eq!(sent.answers, [GatewayMessage::Send { remaining_bandwidth: left, upgrade_mode: false }]);

        let garbage = session.receive(&Incoming::Binary(&frame[1..]), NOW, &mut OsRng);
        assert!(garbage.dropped == Some(DropReason::Malformed) && garbage.answers.is_empty() && !garbage.ends);
    }

    #[test]
    fn an_agents_session_is_free_and_leaves_nothing_behind() {
        let (gateway, agent) = (gateway(), SigningKey::from_bytes(&[2; 32]));
        let (identity, address) = (agent.verifying_key().to_bytes(), SocketAddr::from(([127, 0, 0, 1], 1)));
        let noise_key = NoiseKey { supported_version: 1, x25519_pubkey: [7; 32] };
        gateway.upstream.replace_agents(&[Agent { address, noise_key, identity: Some(identity) }]);
        let forwards = |(session, key): &mut (Session, SessionKey)| {
            let packet = OutgoingPacket { next_hop: address.into(), packet: vec![0; 2413] };
            let request = ForwardRequest { rotation: KeyRotation::Unknown, packet };
            let frame = key.seal_request(&request, ForwardForm::V1, &mut OsRng);
            session.receive(&Incoming::Binary(&frame), NOW, &mut OsRng).forward.is_some()
        };
        let deliver = || gateway.clients.deliver(identity, vec![1], Instant::now());
        assert!(!forwards(&mut register(&gateway, &agent)), "on our contracts it pays");
        deliver().unwrap();

        gateway.upstream.set_upstream(true);
        let (earlier, mut test) = (register(&gateway, &agent), register(&gateway, &agent));
        drop(earlier);
        assert!(test.0.is_active() && forwards(&mut test));
        assert!(!gateway.clients.is_waiting(deliver().unwrap()) && gateway.clients.record(identity).is_none());
        assert_eq!(test.0.take_messages(&mut OsRng).unwrap().1, 1);
        drop(test);
        assert_eq!(deliver(), Err(DropReason::UnknownClient));

        // A user whom an orchestrator lists keeps its place and its messages.
        say(&mut register(&gateway, &agent).0, &ClientMessage::ClaimFreeTestnetBandwidth);
        let message = deliver().unwrap();
        drop(register(&gateway, &agent));
        assert!(gateway.clients.is_waiting(message));
    }

    #[tokio::test]
    async fn an_agent_that_registers_before_the_node_knows_it_gets_its_session() {
        let (gateway, agent) = (gateway(), SigningKey::from_bytes(&[2; 32]));
        let (identity, address) = (agent.verifying_key().to_bytes(), SocketAddr::from(([127, 0, 0, 1], 1)));
        let noise_key = NoiseKey { supported_version: 1, x25519_pubkey: [7; 32] };
        gateway.upstream.set_upstream(true);
        let (mut session, _) = register(&gateway, &agent);
        assert!(!session.is_active() && gateway.clients.record(identity).is_some());

        // The first read is too early.
        let reads = std::cell::Cell::new(0);
        let read = || async {
            if reads.replace(reads.get() + 1) > 0 {
                gateway.upstream.replace_agents(&[Agent { address, noise_key, identity: Some(identity) }]);
            }
            true
        };
        let never = std::time::Duration::from_secs(3600);
        tokio::select! {
            biased;
            () = gateway.upstream.agent_reads.serve(Default::default(), Default::default(), never, read) => {}
            () = session.recognise_agent() => {}
        }
        assert!(session.is_active() && gateway.clients.record(identity).is_none());
    }

    #[test]
    fn strangers_get_a_reason() {
        let mut session = Session::new(gateway(), Peer::Proxy);
        for incoming in [
            Incoming::Binary(&[1, 2, 3]),
            Incoming::Text("hello"),
            Incoming::Text(r#"{"type":"claimFreeTestnetBandwidth"}"#),
            Incoming::Text(r#"{"type":"handshakePayload","protocol_version":6,"data":[1]}"#),
        ] {
            let reaction = session.receive(&incoming, NOW, &mut OsRng);
            assert!(reaction.ends && reaction.answers.len() == 1);
        }
        assert!(matches!(
            say(&mut session, &ClientMessage::SupportedProtocol).answers[..],
            [GatewayMessage::SupportedProtocol { version: PROTOCOL }]
        ));
    }
}
