//! What every transaction passes before its messages run, in wasmd's order; each step reads and pays as there.

use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::auth::v1beta1::Params;
use cosmos_sdk_proto::cosmos::tx::v1beta1::SignerInfo;

use super::multisig::{self, Signed, multisig_key};
use super::signature::{SignerData, VerifiedSignatures};
use super::{Impersonated, Tx, fee, signature};
use crate::address;
use crate::app::{Context, ExecMode, TxContracts, event};
use crate::error::{ExecError, ExecResult, Root, SdkError};
use crate::gas::GasMeter;
use crate::modules::auth::{self, Account};
use crate::modules::circuit;
use crate::store::StoreKey;

/// The key of the counter of transactions in a block, in the wasm store.
const TX_COUNTER_KEY: u8 = 8;

/// The most gas that a transaction may ask for.
const MAX_GAS: u64 = i64::MAX as u64;

/// The public key that stands in for an absent one in simulations.
const SIMULATION_KEY: [u8; 33] = [
    0x03, 0x5a, 0xd6, 0x81, 0x0a, 0x47, 0xf0, 0x73, 0x55, 0x3f, 0xf3, 0x0d, 0x2f, 0xcc, 0x7e, 0x0d, 0x3b, 0x1c, 0x0b,
    0x74, 0xb6, 0x1a, 0x1a, 0xaa, 0x25, 0x82, 0x34, 0x40, 0x37, 0x15, 0x1e, 0x14, 0x3a,
];

/// What a signature that is still missing in a simulation will take beside its key: 66 bytes in amino, and 6 that the
/// SDK adds.
const SIMULATED_SIGNATURE: u64 = 66 + 6;

/// A secp256k1 key as a field in amino.
const SIMULATED_KEY: u64 = 40;

/// What the checks need besides the state.
pub struct AnteOptions<'a> {
    /// The least gas prices on entry, in 1e-18 units.
    pub min_gas_prices: &'a [(String, u128)],
    /// Signatures that were verified before.
    pub verified: &'a VerifiedSignatures,
    /// Who needs no signature.
    pub impersonated: &'a Impersonated,
}

/// Runs the checks. The context that comes back has the transaction's gas meter, also when they fail.
pub fn run(ctx: &Context, tx: &Tx, options: &AnteOptions<'_>) -> (Context, ExecResult<()>) {
    let Some(fee) = tx.fee() else {
        let missing = ExecError::Panic("runtime error: invalid memory address or nil pointer dereference".into());
        return (ctx.clone(), Err(missing));
    };
    let meter = if ctx.mode == ExecMode::Simulate { GasMeter::infinite() } else { GasMeter::new(fee.gas_limit) };
    let mut ctx = ctx.with_gas(meter);
    ctx.tx_contracts = Some(TxContracts::default());
    let result = check(&mut ctx, tx, options);
    (ctx, result)
}

/// Verifies a transaction's signatures without judging it: what is valid is remembered for the checks.
pub fn verify_ahead(ctx: &Context, tx: &Tx, verified: &VerifiedSignatures) {
    let Ok(signers) = tx.signers(&ctx.router) else { return };
    for (index, (info, signer)) in tx.auth_info.signer_infos.iter().zip(&signers).enumerate() {
        // How many members a multisig key may have is not checked yet.
        let Ok(signed @ Signed::Single { .. }) = Signed::of(tx, index) else { continue };
        let Ok(Some(account)) = auth::account(ctx, signer) else { continue };
        if let Some(key) = account.public_key().or(info.public_key.as_ref()) {
            let signer = SignerData {
                key,
                chain_id: &ctx.block.chain_id,
                account_number: account.number(),
                sequence: info.sequence,
            };
            // An invalid signature is found again by the check, which reports it.
            let _ = verified.verify(&ctx.router, tx, &signed, signer);
        }
    }
}

fn check(ctx: &mut Context, tx: &Tx, options: &AnteOptions<'_>) -> ExecResult<()> {
    count(ctx)?;
    for msg in &tx.body.messages {
        circuit::require_allowed_in_tx(ctx, &msg.type_url)?;
    }
    let signers = tx.signers(&ctx.router);
    if ctx.mode != ExecMode::Recheck {
        validate_basic(tx, signers.as_ref())?;
    }
    let signers = signers?;
    require_in_time(ctx, tx)?;
    let fee = tx.fee().ok_or_else(|| SdkError::unregistered("missing fee"))?;
    require_short_memo(ctx, tx)?;
    pay_for_size(ctx, tx, &signers)?;
    fee::deduct(ctx, fee, &signers, options.min_gas_prices)?;
    let impersonated = options.impersonated.among(&signers);
    set_public_keys(ctx, tx, &signers, &impersonated)?;
    require_few_signatures(ctx, tx)?;
    pay_for_signatures(ctx, tx, &signers, &impersonated)?;
    verify(ctx, tx, &signers, &impersonated, options.verified)?;
    for signer in &signers {
        let mut account = require_account(ctx, signer)?;
        account.increment_sequence();
        auth::set_account(ctx, signer, &account)?;
    }
    Ok(())
}

/// Counts the transaction in its block.
fn count(ctx: &mut Context) -> ExecResult<()> {
    if ctx.mode == ExecMode::Simulate {
        return Ok(());
    }
    let kv = ctx.kv(StoreKey::Wasm);
    let height = ctx.block.height.to_be_bytes();
    let counter = kv
        .get(&[TX_COUNTER_KEY])?
        .and_then(|stored| <[u8; 12]>::try_from(stored.as_ref()).ok())
        .filter(|stored| stored[..8] == height)
        .map_or(0, |stored| u32::from_be_bytes([stored[8], stored[9], stored[10], stored[11]]));
    kv.set(vec![TX_COUNTER_KEY], [&height[..], &(counter + 1).to_be_bytes()].concat())?;
    ctx.tx_counter = Some(counter);
    Ok(())
}

fn validate_basic(tx: &Tx, signers: Result<&Vec<Vec<u8>>, &SdkError>) -> Result<(), SdkError> {
    let fee = tx.fee().ok_or_else(|| SdkError::unregistered("missing fee"))?;
    if fee.gas_limit > MAX_GAS {
        return Err(Root::InvalidRequest.wrap(format!("invalid gas supplied; {} > {MAX_GAS}", fee.gas_limit)));
    }
    if fee.amount.iter().any(|coin| coin.amount.is_empty()) {
        return Err(Root::InsufficientFee.wrap("invalid fee provided: null"));
    }
    if fee.amount.iter().any(|coin| coin.amount.starts_with('-')) {
        let text = crate::modules::coins::raw_text(&fee.amount);
        return Err(Root::InsufficientFee.wrap(format!("invalid fee provided: {text}")));
    }
    if !fee.payer.is_empty() {
        address::decode(&fee.payer)
            .map_err(|error| Root::InvalidAddress.wrap(format!("Invalid fee payer address ({error})")))?;
    }
    if tx.signatures.is_empty() {
        return Err(Root::NoSignatures.error());
    }
    let signers = signers.map_err(Clone::clone)?;
    if tx.signatures.len() != signers.len() {
        let text = format!("wrong number of signers; expected {}, got {}", signers.len(), tx.signatures.len());
        return Err(Root::Unauthorized.wrap(text));
    }
    Ok(())
}

fn require_in_time(ctx: &Context, tx: &Tx) -> Result<(), SdkError> {
    let (height, timeout) = (ctx.block.height, tx.body.timeout_height);
    // On entry, the context is that of the last committed block, and the transaction can only be in a later one.
    let is_committed = ctx.mode != ExecMode::Deliver && height > 0;
    if timeout > 0 && (height > timeout || is_committed && height == timeout) {
        return Err(Root::TxTimeoutHeight.wrap(format!("block height: {height}, timeout height: {timeout}")));
    }
    if let Some(limit) = &tx.body.timeout_timestamp {
        let nanos = i128::from(limit.seconds) * 1_000_000_000 + i128::from(limit.nanos);
        let block = i128::from(ctx.block.time_nanos);
        if limit.seconds != 0 && (nanos < block || is_committed && nanos == block) {
            return Err(Root::TxTimeout.wrap(format!("block time: {block}ns, timeout timestamp: {nanos}ns")));
        }
    }
    Ok(())
}

fn require_short_memo(ctx: &Context, tx: &Tx) -> ExecResult<()> {
    let length = tx.body.memo.len() as u64;
    if length == 0 {
        return Ok(());
    }
    let limit = auth::params(ctx)?.max_memo_characters;
    if length > limit {
        let text = format!("maximum number of characters is {limit} but received {length} characters");
        return Err(Root::MemoTooLarge.wrap(text).into());
    }
    Ok(())
}

fn pay_for_size(ctx: &Context, tx: &Tx, signers: &[Vec<u8>]) -> ExecResult<()> {
    let Params { tx_size_cost_per_byte: price, tx_sig_limit, .. } = auth::params(ctx)?;
    ctx.gas.consume(price.saturating_mul(tx.length as u64), "txSize")?;
    if ctx.mode != ExecMode::Simulate {
        return Ok(());
    }
    for (index, signer) in signers.iter().enumerate() {
        if Signed::of(tx, index)?.is_complete() {
            continue;
        }
        let account = auth::account(ctx, signer)?;
        let of_several = account.as_ref().and_then(Account::public_key).filter(|key| multisig_key(key).is_some());
        let size = of_several.and_then(multisig::amino_bytes).map_or(SIMULATED_KEY + SIMULATED_SIGNATURE, |key| {
            (prost::encoding::bytes::encoded_len(1, &key) as u64 + SIMULATED_SIGNATURE).saturating_mul(tx_sig_limit)
        });
        ctx.gas.consume(price.saturating_mul(size), "txSize")?;
    }
    Ok(())
}

/// Stores the public keys of accounts that sign for the first time.
fn set_public_keys(ctx: &Context, tx: &Tx, signers: &[Vec<u8>], impersonated: &[&[u8]]) -> ExecResult<()> {
    let (simulate, infos) = (ctx.mode == ExecMode::Simulate, &tx.auth_info.signer_infos);
    if infos.len() != signers.len() {
        return Err(Root::TxDecode
            .wrap(format!("expected {} signer infos, got {}", signers.len(), infos.len()))
            .into());
    }
    for (index, info) in infos.iter().enumerate() {
        let signer = signer_at(signers, index)?;
        let key = match &info.public_key {
            Some(key) => key.clone(),
            None if simulate => simulation_key(),
            None => continue,
        };
        if impersonated.contains(&signer) {
            // Read for its gas. The key is anybody's: stored, it would own the account for good.
            require_account(ctx, signer)?;
            continue;
        }
        if !simulate && signature::address_of(&key).as_deref() != Some(signer) {
            let address = address::encode(signer);
            let text = format!("pubKey does not match signer address {address} with signer index: {index}");
            return Err(Root::InvalidPubKey.wrap(text).into());
        }
        let mut account = require_account(ctx, signer)?;
        if account.public_key().is_none() {
            account.set_public_key(key);
            auth::set_account(ctx, signer, &account)?;
        }
    }
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    for (index, info) in tx.auth_info.signer_infos.iter().enumerate() {
        let sequence = if info.mode_info.is_some() { info.sequence } else { 0 };
        if !tx.body.unordered {
            let signer = address::encode(signer_at(signers, index)?);
            ctx.events.emit(event("tx", [("acc_seq", format!("{signer}/{sequence}"))]));
        }
        for signature in Signed::of(tx, index)?.into_listed()? {
            ctx.events.emit(event("tx", [("signature", STANDARD.encode(signature))]));
        }
    }
    Ok(())
}

fn require_few_signatures(ctx: &Context, tx: &Tx) -> ExecResult<()> {
    let limit = auth::params(ctx)?.tx_sig_limit;
    let mut count = 0;
    for key in tx.auth_info.signer_infos.iter().filter_map(|info| info.public_key.as_ref()) {
        count += multisig::count_keys(key);
        if count > limit {
            return Err(Root::TooManySignatures.wrap(format!("signatures: {count}, limit: {limit}")).into());
        }
    }
    Ok(())
}

fn pay_for_signatures(ctx: &Context, tx: &Tx, signers: &[Vec<u8>], impersonated: &[&[u8]]) -> ExecResult<()> {
    let params = auth::params(ctx)?;
    for index in 0..tx.auth_info.signer_infos.len() {
        let signer = signer_at(signers, index)?;
        let account = require_account(ctx, signer)?;
        let signed = Signed::of(tx, index)?;
        let stands_in = match account.public_key() {
            None if ctx.mode == ExecMode::Simulate => true,
            _ => impersonated.contains(&signer),
        };
        let stand_in = stands_in.then(simulation_key);
        pay_for_key(ctx, &params, stand_in.as_ref().or(account.public_key()), &signed)?;
    }
    Ok(())
}

fn pay_for_key(ctx: &Context, params: &Params, key: Option<&Any>, signed: &Signed) -> ExecResult<()> {
    if let Some(key) = key.and_then(multisig_key) {
        let Signed::Multi(members) = signed else {
            let text = "expected *signing.MultiSignatureData, got, *signing.SingleSignatureData";
            return Err(SdkError::unregistered(text).into());
        };
        return members.marked(&key.public_keys).map_err(SdkError::unregistered)?.try_for_each(|member| {
            let (_, key, signed) = member.map_err(SdkError::unregistered)?;
            pay_for_key(ctx, params, Some(key), signed)
        });
    }
    let (cost, what) = match key.map_or("<nil>", |key| &key.type_url) {
        "/cosmos.crypto.secp256k1.PubKey" => (params.sig_verify_cost_secp256k1, "ante verify: secp256k1"),
        "/cosmos.crypto.ed25519.PubKey" => (params.sig_verify_cost_ed25519, "ante verify: ed25519"),
        other => return Err(Root::InvalidPubKey.wrap(format!("unrecognized public key type: {other}")).into()),
    };
    Ok(ctx.gas.consume(cost, what)?)
}

fn verify(
    ctx: &Context,
    tx: &Tx,
    signers: &[Vec<u8>],
    impersonated: &[&[u8]],
    verified: &VerifiedSignatures,
) -> ExecResult<()> {
    if tx.body.unordered {
        return Err(Root::NotSupported.wrap("unordered transactions are not enabled").into());
    }
    let infos = &tx.auth_info.signer_infos;
    if infos.len() != signers.len() {
        let text = format!("invalid number of signer;  expected: {}, got {}", signers.len(), infos.len());
        return Err(Root::Unauthorized.wrap(text).into());
    }
    for (index, (info, signer)) in infos.iter().zip(signers).enumerate() {
        let account = require_account(ctx, signer)?;
        let unsigned = ctx.mode == ExecMode::Simulate || impersonated.contains(&signer.as_slice());
        let key = account.public_key();
        if !unsigned && key.is_none() {
            return Err(Root::InvalidPubKey.wrap("pubkey on account is not set").into());
        }
        require_sequence(info, &account)?;
        if unsigned || ctx.mode == ExecMode::Recheck {
            continue;
        }
        if let Some(key) = key {
            let (number, chain_id) = (account.number(), ctx.block.chain_id.as_str());
            let sequence = account.sequence();
            let signer = SignerData { key, chain_id, account_number: number, sequence };
            let signed = Signed::of(tx, index)?;
            verified.verify(&ctx.router, tx, &signed, signer).map_err(|reason| {
                let failed = "signature verification failed; please verify account number";
                Root::Unauthorized.wrap(if signed.is_all_in(signature::AMINO) {
                    format!("{failed} ({number}), sequence ({sequence}) and chain-id ({chain_id})")
                } else {
                    format!("{failed} ({number}) and chain-id ({chain_id}): ({reason})")
                })
            })?;
        }
    }
    Ok(())
}

fn require_sequence(info: &SignerInfo, account: &Account) -> Result<(), SdkError> {
    let got = if info.mode_info.is_some() { info.sequence } else { 0 };
    let expected = account.sequence();
    if got == expected {
        return Ok(());
    }
    Err(Root::WrongSequence.wrap(format!("account sequence mismatch, expected {expected}, got {got}")))
}

fn require_account(ctx: &Context, address: &[u8]) -> ExecResult<Account> {
    auth::account(ctx, address)?
        .ok_or_else(|| Root::UnknownAddress.wrap(format!("account {} does not exist", address::encode(address))).into())
}

/// A signer, or the panic of a node that does not find it.
pub(super) fn signer_at(signers: &[Vec<u8>], index: usize) -> ExecResult<&[u8]> {
    let length = signers.len();
    let panic = || ExecError::Panic(format!("runtime error: index out of range [{index}] with length {length}"));
    signers.get(index).map(Vec::as_slice).ok_or_else(panic)
}

fn simulation_key() -> Any {
    use prost::{Message, Name};
    let key = cosmos_sdk_proto::cosmos::crypto::secp256k1::PubKey { key: SIMULATION_KEY.to_vec() };
    Any { type_url: cosmos_sdk_proto::cosmos::crypto::secp256k1::PubKey::type_url(), value: key.encode_to_vec() }
}
