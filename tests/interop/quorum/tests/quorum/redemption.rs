//! The published gateway's calls for redemption. They are answered once the gateway's key has signed who is paid, which its
//! operator does by hand. A ticket that does not prove its index is never redeemed; the same ticketbook, spent by our code,
//! pays with tickets that are.

use anyhow::{Context, Result, anyhow, ensure};
use interop_quorum::{LocalnetProgram, Nyxd, pay, post, signers};
use nym_api_requests::ecash::models::BatchRedeemTicketsBody;
use nym_bandwidth_controller::BandwidthTicketProvider as _;
use nym_credentials::ecash::bandwidth::serialiser::VersionedSerialise as _;
use nym_credentials_interface::CredentialSpendingData;
use nym_crypto::asymmetric::ed25519;
use nym_ecash as ours;
use nym_ecash::Stored as _;
use nym_ecash_contract_common::redeem_credential::BATCH_REDEMPTION_PROPOSAL_TITLE;
use nym_validator_client::EcashApiClient;
use nym_validator_client::client::NymApiClientExt;
use nym_validator_client::nyxd::CosmWasmClient;
use nym_validator_client::nyxd::contract_traits::{EcashSigningClient, MultisigQueryClient};
use nym_validator_client::nyxd::cosmwasm_client::ContractResponseData;
use nym_validator_client::nyxd::cw3::Status;
use rand::rngs::OsRng;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::purchase::{Book, TYPE};
use crate::spending::{all_take, close, through_bytes, until};

/// See the module.
pub async fn of_the_published_gateway(network: &LocalnetProgram, nyxd: &Nyxd, book: &Book) -> Result<()> {
    // An account has one open request at a time, and the refused one stays open for its hour.
    let (gateway, other) = (network.nyxd("provider-2")?, network.nyxd("provider-1")?);
    let (key, other_key) = (ed25519::PrivateKey::new(&mut OsRng), ed25519::PrivateKey::new(&mut OsRng));
    let apis = signers(nyxd).await?;
    let controller = book.controller(network).await?;
    let without_proof = pay(&controller, TYPE, other_key.public_key().to_bytes(), 1).await?;
    close(controller).await?;
    let with_proof = spent_by_us(network, nyxd, book, &key).await?;
    ensure!(all_take(&apis, &without_proof, &other.address()).await?);
    ensure!(all_take(&apis, &with_proof, &gateway.address()).await?);

    state_payee(&apis, &other, &other_key).await?;
    let refused = request(&other, &without_proof).await?;
    for signer in &apis {
        let answer = signer.api_client.batch_redeem_ecash_tickets(&refused).await;
        ensure!(answer.is_err(), "{signer} votes for a ticket without the coin-index proof");
    }
    ensure!(other.query_proposal(refused.proposal_id).await?.status == Status::Open);
    let another = other.request_ticket_redemption(unknown_tickets(), 1, None).await;
    ensure!(another.is_err(), "an account has two open requests");

    let body = request(&gateway, &with_proof).await?;
    let proposal = gateway.query_proposal(body.proposal_id).await?;
    ensure!(proposal.title == BATCH_REDEMPTION_PROPOSAL_TITLE && proposal.status == Status::Open);
    for signer in &apis {
        let answer = signer.api_client.batch_redeem_ecash_tickets(&body).await;
        ensure!(answer.is_err(), "{signer} votes for an account that the gateway's key has not signed for");
    }
    state_payee(&apis, &gateway, &key).await?;
    for signer in &apis {
        let answer = signer.api_client.batch_redeem_ecash_tickets(&body).await?;
        ensure!(answer.proposal_accepted, "{signer} does not promise its vote");
    }
    let executed = async || Ok(gateway.query_proposal(body.proposal_id).await?.status == Status::Executed);
    ensure!(until(executed).await?, "the redemption was not executed");
    Ok(())
}

/// A commitment to tickets that nobody has.
fn unknown_tickets() -> String {
    bs58::encode([7; 32]).into_string()
}

/// What `nym-cli ecash state-payee` does, made with the published crates from the specification alone
/// (`docs/protocol/nym-api.md` §7.10).
async fn state_payee(apis: &[EcashApiClient], gateway: &Nyxd, key: &ed25519::PrivateKey) -> Result<()> {
    let (chain_id, account, issued_at) = (gateway.get_chain_id().await?, gateway.address().to_string(), now()?);
    let provider = key.public_key();
    let (tag, time) = (b"nym-payee-statement\0".as_slice(), issued_at.to_be_bytes());
    let plaintext =
        [tag, chain_id.as_str().as_bytes(), b"\0", &provider.to_bytes(), &time, account.as_bytes()].concat();
    let statement = json!({
        "provider": provider.to_base58_string(),
        "account": account,
        "issued_at": issued_at,
        "signature": key.sign(plaintext).to_base58_string(),
    });
    for signer in apis {
        let (status, answer) = post(signer, "payee-statement", &statement).await?;
        ensure!(status == 200, "{signer} answered {status}: {answer}");
    }
    Ok(())
}

fn now() -> Result<i64> {
    let since = std::time::SystemTime::now().duration_since(std::time::SystemTime::UNIX_EPOCH)?;
    Ok(i64::try_from(since.as_secs())?)
}

/// The published request for one ticket, made on chain.
async fn request(gateway: &Nyxd, data: &CredentialSpendingData) -> Result<BatchRedeemTicketsBody> {
    let serials = vec![data.encoded_serial_number()];
    let digest = BatchRedeemTicketsBody::make_digest(serials.iter());
    let commitment = bs58::encode(&digest).into_string();
    let result = gateway.request_ticket_redemption(commitment, 1, None).await?;
    let proposal = result.parse_singleton_u64_contract_data()?;
    let body = BatchRedeemTicketsBody::new(digest, proposal, serials, gateway.address());
    ensure!(body.verify_digest());
    Ok(body)
}

/// Takes a ticket out of the published client's store and spends it with our code.
async fn spent_by_us(
    network: &LocalnetProgram,
    nyxd: &Nyxd,
    book: &Book,
    gateway: &ed25519::PrivateKey,
) -> Result<CredentialSpendingData> {
    let controller = book.controller(network).await?;
    let stored = controller.get_next_usable_ticketbook(TYPE, 1).await?.context("no ticket")?.ticketbook;
    controller.close().await;
    let packed = stored.pack();
    let ticketbook = ours::IssuedTicketBook::unpack(&packed.data, packed.revision)?;
    ensure!(ticketbook.epoch_id == book.epoch && ticketbook.spent_tickets == stored.spent_tickets());
    let api = &signers(nyxd).await?.into_iter().next().context("no signer")?.api_client;
    let master = api.master_verification_key(Some(book.epoch)).await?.key;
    let dates = api.global_expiration_date_signatures(Some(stored.expiration_date()), Some(book.epoch)).await?;
    let coins = api.global_coin_indices_signatures(Some(book.epoch)).await?;
    let (dates, coins): (Vec<ours::ExpirationDateSignature>, Vec<ours::CoinIndexSignature>) =
        (through_json(&dates.signatures)?, through_json(&coins.signatures)?);
    let sets = ours::SignatureSets { expiration_dates: &dates, coin_indices: &coins };
    let now = now()?;
    let pay_info = ours::PayInfo::new(&gateway.public_key().to_bytes(), now, &mut OsRng);
    let day = ours::EcashDay::containing(now)?;
    let key = ours::PreparedKey::new(through_bytes(&master.to_bytes())?)?;
    let spend = ours::Spend { tickets: 1, pay_info: &pay_info, day };
    let payment = ticketbook.wallet().spend(&ticketbook.ecash_secret_key, &key, sets, spend, &mut OsRng)?;
    let data = ours::CredentialSpendingData { payment, pay_info, spend_date: day, epoch_id: book.epoch };
    CredentialSpendingData::try_from_bytes(&data.to_bytes()).map_err(|error| anyhow!("{error}"))
}

fn through_json<A: Serialize, B: DeserializeOwned>(value: &A) -> Result<B> {
    Ok(serde_json::from_value(serde_json::to_value(value)?)?)
}
