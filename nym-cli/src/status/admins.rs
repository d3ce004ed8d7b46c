//! Who besides the quorum has power over the stakes. An executed proposal is no longer pending, but its effect stays.

use nym_governance::founding::admin_of;
use nym_governance::{ContractKind, Governance};
use nyxd_client::{ClientError, QueryClient};

/// One sentence for each such power. There is none if the network names no quorum to compare with.
pub(super) async fn read(chain: &QueryClient, governance: &Governance) -> Result<Vec<String>, ClientError> {
    let [Some(mixnet), Some(multisig)] =
        [ContractKind::Mixnet, ContractKind::Multisig].map(|it| governance.address(it))
    else {
        return Ok(Vec::new());
    };
    let (info, admin, offered) = tokio::try_join!(
        chain.contract_info(mixnet),
        admin_of(chain, ContractKind::Mixnet, mixnet),
        chain.raw_query(mixnet, b"offered_admin"),
    )?;
    let powers = [
        (info.admin.map(|admin| admin.to_string()), "can replace the code of the mixnet contract"),
        (admin, "administers the mixnet contract"),
        (serde_json::from_slice(&offered).unwrap_or_default(), "can accept the administration of the mixnet contract"),
    ];
    let of_stranger = |(account, power): (Option<String>, &str)| {
        let account = account.filter(|account| account != multisig.as_ref())?;
        Some(format!("{account} {power}, and needs no proposal for that"))
    };
    Ok(powers.into_iter().filter_map(of_stranger).collect())
}
