//! A client that has no key: it takes each transaction as far as the signature, and hands it over unsigned.

use std::sync::Arc;

use cosmrs::proto::cosmos::crypto::multisig::LegacyAminoPubKey;
use cosmrs::proto::cosmos::crypto::multisig::v1beta1::{CompactBitArray, MultiSignature};
use cosmrs::proto::cosmos::tx::signing::v1beta1::SignMode;
use cosmrs::proto::cosmos::tx::v1beta1::mode_info::{Multi, Single, Sum};
use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, Fee, ModeInfo, SignerInfo, TxRaw};
use cosmrs::proto::traits::Message;
use tokio::sync::OnceCell;

use crate::{AccountId, AccountKey, Any, ClientError, OfflineTransaction, PublicKey, QueryClient, SigningClient};

const MULTISIG_KEY: &str = "/cosmos.crypto.multisig.LegacyAminoPubKey";
/// The most keys that an account can have, by the SDK's default `tx_sig_limit`.
const MAX_KEYS: u32 = 7;

/// A transaction that passed its simulation, and what its signer needs to know.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Preview {
    /// The unsigned transaction. It has a timeout height only if its [`crate::Terms`] named one.
    pub transaction: OfflineTransaction,
    /// The chain that simulated it.
    pub chain_id: String,
    /// The sender's account number.
    pub account_number: u64,
    /// The sender's next sequence.
    pub sequence: u64,
}

/// The account of a client that does not sign.
pub(super) struct Keyless {
    pub(super) address: AccountId,
    pub(super) receive: Box<dyn Fn(Preview) + Send + Sync>,
    key: OnceCell<Any>,
}

impl SigningClient {
    /// A client that never signs or broadcasts. Each call that would do so simulates its transaction, passes it to
    /// `receive` and fails with [`ClientError::ReadOnly`].
    ///
    /// Without `public_key` the account's key is read from the chain, and may be a multisig key. If the chain does not
    /// know it yet, the gas suffices for the largest multisig account.
    ///
    /// # Errors
    /// [`ClientError::Address`] if the chain's prefix is not valid.
    pub fn previewing(
        queries: QueryClient,
        address: AccountId,
        public_key: Option<PublicKey>,
        receive: impl Fn(Preview) + Send + Sync + 'static,
    ) -> Result<Self, ClientError> {
        let key = OnceCell::new_with(public_key.map(Any::from));
        let placeholder = AccountKey::random(queries.prefix())?;
        let mut client = Self::new(queries, placeholder);
        client.keyless = Some(Arc::new(Keyless { address, receive: Box::new(receive), key }));
        Ok(client)
    }

    /// A transaction for a dry run, without a fee or a valid signature.
    pub(super) async fn for_simulation(&self, body_bytes: Vec<u8>, sequence: u64) -> Result<TxRaw, ClientError> {
        let own = Any::from(self.signer().public_key());
        let key = match &self.keyless {
            None => own,
            Some(keyless) => {
                let read = || async {
                    let known = self.queries().account_key(&keyless.address).await?;
                    Ok::<_, ClientError>(known.unwrap_or_else(|| largest_key(own)))
                };
                keyless.key.get_or_try_init(read).await?.clone()
            }
        };
        let (mode, signature) = blank_signature(&key, 0);
        let signer_infos = vec![SignerInfo { public_key: Some(key), mode_info: Some(mode), sequence }];
        let auth_info = AuthInfo { signer_infos, fee: Some(Fee::default()), ..AuthInfo::default() };
        Ok(TxRaw { body_bytes, auth_info_bytes: auth_info.encode_to_vec(), signatures: vec![signature] })
    }
}

fn largest_key(member: Any) -> Any {
    let key = LegacyAminoPubKey { threshold: MAX_KEYS, public_keys: vec![member; MAX_KEYS as usize] };
    Any { type_url: MULTISIG_KEY.into(), value: key.encode_to_vec() }
}

/// A signature in the form that the key requires. All members of a multisig key sign, which costs the most gas.
fn blank_signature(key: &Any, depth: u32) -> (ModeInfo, Vec<u8>) {
    let multisig = (key.type_url == MULTISIG_KEY && depth < MAX_KEYS).then(|| LegacyAminoPubKey::decode(&*key.value));
    let Some(Ok(multisig)) = multisig else {
        // The chain adds the gas for an account's missing signature itself, but not for those of its members.
        let (mode, length) = if depth == 0 { (SignMode::Direct, 0) } else { (SignMode::LegacyAminoJson, 64) };
        return (ModeInfo { sum: Some(Sum::Single(Single { mode: mode.into() })) }, vec![0; length]);
    };
    let members = multisig.public_keys.iter().map(|member| blank_signature(member, depth + 1));
    let (mode_infos, signatures): (Vec<_>, Vec<_>) = members.unzip();
    let bitarray = Some(CompactBitArray {
        extra_bits_stored: u32::try_from(signatures.len() % 8).expect("it is below 8"),
        elems: signatures.chunks(8).map(|chunk| u8::MAX << (8 - chunk.len())).collect(),
    });
    (ModeInfo { sum: Some(Sum::Multi(Multi { bitarray, mode_infos })) }, MultiSignature { signatures }.encode_to_vec())
}
