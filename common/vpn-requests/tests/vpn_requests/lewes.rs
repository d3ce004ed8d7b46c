//! Sessions.

use nym_ecash::TicketType;
use nym_vpn_requests::lp::{Answer, Carrier, Client, Keys, PublicKeys, Request, Role, Server, Version};
use nym_vpn_requests::{Claim, Error, Refusal, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use crate::{client, gateway, registered, ticket, vector};

const PSK: [u8; 32] = [9; 32];

#[tokio::test]
async fn an_exit_is_paid_through_an_entry() -> Result<()> {
    for (address, outer, inner) in [
        ("192.0.2.1:41264", Version::V1, Version::V1),
        ("192.0.2.1:41264", Version::V1, Version::V2),
        ("[2001:db8::1]:1", Version::V2, Version::V1),
        ("[2001:db8::1]:1", Version::V2, Version::V2),
    ] {
        let address = address.parse().unwrap();
        // Narrow, so that everything arrives in pieces.
        let ((to_entry, at_entry), (mut to_exit, at_exit)) = (duplex(7), duplex(7));
        let claim = Claim { ticket: ticket(), kind: TicketType::V1WireguardExit };
        let user = async {
            let mut entry = Client::connect_in(outer, to_entry, &keys(1).public(), Role::Entry, &gateway()).await?;
            let mut exit =
                Client::connect_in(inner, entry.through(address), &keys(2).public(), Role::Exit, &client()).await?;
            assert_eq!(exit.begin(PSK).await?, None);
            assert!(matches!(exit.finish(claim.clone()).await, Err(Error::Refused(Refusal::Spent))));
            assert_eq!(exit.finish(claim.clone()).await?, registered());
            assert_eq!(entry.begin(PSK).await?, Some(registered()));
            Ok(())
        };
        let entry = async {
            let mut server = Server::accept(at_entry, &keys(1)).await?;
            assert!(server.role() == Role::Entry && !server.proves(&(&client()).into()));
            while let Request::Forward(forward) = server.receive().await? {
                assert_eq!(forward.to, address);
                server.relay(&forward, &mut to_exit).await?;
            }
            server.answer(Answer::Registered(registered())).await
        };
        let exit = async {
            let (mut server, key) = (Server::accept(at_exit, &keys(2)).await?, (&client()).into());
            assert!(server.receive().await? == Request::Begin { key, psk: PSK });
            assert!(server.role() == Role::Exit && server.proves(&key));
            server.answer(Answer::NeedsTicket).await?;
            for answer in [Answer::Refused(Refusal::Spent), Answer::Registered(registered())] {
                assert!(server.receive().await? == Request::Finish(claim.clone()));
                server.answer(answer).await?;
            }
            Ok(())
        };
        tokio::try_join!(user, entry, exit)?;
    }
    Ok(())
}

/// Which also pins the keys that come of a seed.
#[tokio::test]
async fn a_published_clients_handshake_is_accepted_and_its_recorded_request_is_not() -> Result<()> {
    let (mut near, far) = duplex(4096);
    near.write_all(&vector("lp_client")).await?;
    let mut server = Server::accept(far, &keys(1)).await?;
    assert!(server.role() == Role::Exit && server.proves(&(&client()).into()));
    let mut response = [0; 1207];
    near.read_exact(&mut response).await?;
    assert_eq!(response[..], vector("lp_kkt_response"));
    // The index is the same, or it would be of another session; the keys are new.
    assert!(matches!(server.receive().await, Err(Error::Malformed(reason)) if reason.contains("not authentic")));
    Ok(())
}

#[tokio::test]
async fn strangers_and_mceliece_get_no_byte() -> Result<()> {
    for (request, seed, expected) in [
        (vector("lp_client"), 2, "another gateway"),
        (vector("lp_mceliece"), 1, "ML-KEM"),
        (vector("lp_client")[..90].to_vec(), 1, "has ended"),
    ] {
        let (mut near, far) = duplex(4096);
        near.write_all(&request).await?;
        near.shutdown().await?;
        let error = Server::accept(far, &keys(seed)).await.err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
        assert_eq!(near.read(&mut [0]).await?, 0);
    }
    Ok(())
}

#[tokio::test]
async fn a_kem_key_that_is_not_listed_is_refused() {
    let listed = PublicKeys { kem_digest: keys(2).public().kem_digest, ..keys(1).public() };
    assert!(
        matches!(converse(Version::V2, listed, |_, _| ()).await, Err(Error::Handshake(reason)) if reason.contains("directory"))
    );
}

#[tokio::test]
async fn no_changed_message_is_accepted() {
    let (public, mut lengths) = (keys(1).public(), Vec::new());
    converse(Version::V2, public, |_, bytes| lengths.push(bytes.len())).await.unwrap();
    assert_eq!(lengths[..4], [95, 1207, 1247, 70]);
    for (message, &length) in lengths[..6].iter().enumerate() {
        // The very last byte of PSQ names the suite, which both sides know without it.
        let length = length - usize::from(matches!(message, 2 | 3));
        // With another length in front, the gateway would wait for more.
        let first = if message == 4 { 4 } else { 0 };
        for place in (first..length).filter(|place| *place < 52 || place % 29 == 0 || place + 1 == length) {
            let change = |number, bytes: &mut Vec<u8>| {
                if number == message {
                    bytes[place] ^= 1 << (place % 8);
                }
            };
            assert!(converse(Version::V2, public, change).await.is_err(), "byte {place} of message {message}");
        }
    }
}

#[tokio::test]
async fn a_packet_counts_once_and_has_a_limit() {
    // With its counter, and with the one that is due.
    for kept in [0, 16] {
        let mut first = Vec::new();
        let repeat = |number, bytes: &mut Vec<u8>| match number {
            4 => first.clone_from(bytes),
            6 => bytes[kept..].copy_from_slice(&first[kept..]),
            _ => (),
        };
        assert!(matches!(converse(Version::V1, keys(1).public(), repeat).await, Err(Error::Malformed(_))));
    }
    let inflate = |number, bytes: &mut Vec<u8>| {
        if number == 4 {
            bytes[..4].fill(0xff);
        }
    };
    assert!(matches!(converse(Version::V1, keys(1).public(), inflate).await, Err(Error::Malformed(_))));
}

fn keys(seed: u8) -> Keys {
    Keys::from_seed(&[seed; 32])
}

/// A handshake and two requests, with somebody in between who sees the eight messages. Returns the first error.
async fn converse(version: Version, listed: PublicKeys, meddle: impl FnMut(usize, &mut Vec<u8>) + Send) -> Result<()> {
    let (stream, far) = duplex(4096);
    let user = async {
        let mut session =
            Client::connect_in(version, Meddler { stream, meddle, seen: 0 }, &listed, Role::Entry, &client()).await?;
        session.begin(PSK).await?;
        session.begin(PSK).await
    };
    let gateway = async {
        let mut server = Server::accept(far, &keys(1)).await?;
        for _ in 0..2 {
            server.receive().await?;
            server.answer(Answer::NeedsTicket).await?;
        }
        Ok(())
    };
    tokio::try_join!(user, gateway).map(drop)
}

struct Meddler<F> {
    stream: DuplexStream,
    meddle: F,
    seen: usize,
}

impl<F: FnMut(usize, &mut Vec<u8>) + Send> Carrier for Meddler<F> {
    async fn exchange(&mut self, bytes: &[u8], size: Option<usize>) -> Result<Vec<u8>> {
        let mut request = bytes.to_vec();
        (self.meddle)(self.seen, &mut request);
        let mut answer = self.stream.exchange(&request, size).await?;
        (self.meddle)(self.seen + 1, &mut answer);
        self.seen += 2;
        Ok(answer)
    }
}
