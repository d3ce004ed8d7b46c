//! Signers are paid for what they have issued, once, wherever the payer stops. Blocks need validators: `tests/engines/validators`.

use std::time::Duration;

use cosmwasm_std::coin;
use localnet::{Localnet, Setup};
use nym_api::validator_rewarder::{Journal, Payment, PaymentState};
use nym_ecash::{EcashDay, TicketType};

use super::{eventually, get};

const DAY: u64 = 86_400;
/// More than the payer has at first.
const BUDGET: u64 = 300_000_000_000;

async fn pass_blocks(network: &Localnet, count: u64) {
    for _ in 0..count {
        let now = network.queries().latest_block().await.unwrap().time;
        network.warp_to(i64::try_from(now + 2).unwrap()).await.unwrap();
    }
}

/// For a moment signers go by the time that they heard last. They would refuse a ticketbook of the new day, and hide those of the
/// day before. This waits for the first `running` of them.
async fn warp_with_signers(network: &Localnet, time: u64, running: usize) {
    let time = i64::try_from(time).unwrap();
    network.warp_to(time).await.unwrap();
    let date = EcashDay::containing(time).unwrap().to_string();
    for signer in &network.signers[..running] {
        let has_followed = async || signer.api().signer_status().await.unwrap().body.current_time.starts_with(&date);
        eventually("a signer's clock has followed", has_followed).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn issuers_are_paid_once_through_poverty_and_crashes() {
    let mut network = Localnet::start(Setup { signers: 3, nodes: Some(0), ..Setup::default() }).await.unwrap();
    let today = network.queries().latest_block().await.unwrap().time / DAY + 1;
    warp_with_signers(&network, today * DAY + DAY / 2, 3).await;
    let payer = network.signer(1);
    payer.stop().await;
    payer
        .configure(|config| {
            let role = &mut config.validator_rewarder;
            (role.enabled, role.polling_rate) = (true, Duration::from_millis(100));
            (role.ticketbook_issuance_daily_budget, role.minimum_daily_ticketbooks) = (BUDGET, 1);
        })
        .unwrap();
    payer.start().await.unwrap();
    let (file, from) = (payer.home.join("data/validator_rewards.json"), payer.account.address.clone());
    network.await_keys(0).await.unwrap();
    // The third signer issues nothing and never answers.
    network.signer(3).stop().await;
    eventually("the rewarder has begun", async || file.exists()).await;
    network.user(&network.accounts.users[0], "buyer").await.unwrap().buy(TicketType::V1MixnetEntry).await.unwrap();

    let earner = network.signers[1].account.address.clone();
    let balance = async |network: &Localnet| network.queries().balance(&earner, "unym").await.unwrap().amount.u128();
    let open = || Journal::read(&file).unwrap().payments.into_iter().find(Payment::is_open);
    warp_with_signers(&network, (today + 7) * DAY + 60, 2).await;
    network.warp_to(i64::try_from((today + 7) * DAY + DAY / 2).unwrap()).await.unwrap();
    eventually("a payment is owed", async || open().is_some()).await;
    let (owed, before, first_block) =
        (open().unwrap(), balance(&network).await, network.queries().height().await.unwrap());
    assert_eq!((&owed.state, owed.amounts.len(), owed.left_out.len()), (&PaymentState::Due, 2, 1), "{owed:?}");

    let old_journal = std::fs::read(&file).unwrap();

    // An earlier release has died after writing down its intent: first before the transaction was sent, then after it.
    for _ in 0..2 {
        network.signer(1).stop().await;
        let money = vec![coin(BUDGET.into(), "unym")];
        let last_block =
            network.client(&network.accounts.master).send(&from, money, &owed.memo).await.unwrap().height + 3;
        let mut journal = Journal::read(&file).unwrap();
        journal.payments.last_mut().unwrap().state = PaymentState::Sent { from: from.clone(), first_block, last_block };
        journal.write(&file).unwrap();
        network.signer(1).start().await.unwrap();
        pass_blocks(&network, 4).await;
        eventually("it is paid", async || open().is_none()).await;
        assert_eq!(balance(&network).await - before, u128::from(BUDGET / 3));
    }

    network.signer(1).stop().await;
    std::fs::write(&file, &old_journal).unwrap();
    network.signer(1).start().await.unwrap();
    eventually("the restored journal has caught up", async || open().is_none()).await;
    assert_eq!(balance(&network).await - before, u128::from(BUDGET / 3));

    // It has died between recording a transaction and broadcasting it: that very transaction is sent.
    network.signer(1).stop().await;
    let (path, memo) = (file.clone(), owed.memo.clone());
    let dying = network.client(&network.signers[0].account).with_recorder(move |signed| {
        let mut journal: Journal = serde_json::from_slice(&old_journal)?;
        let (from, first_block, last_block) = (signed.sender.clone(), signed.first_block, signed.last_block);
        journal.payments.last_mut().unwrap().state = PaymentState::Sent { from, first_block, last_block };
        let mut journal = serde_json::to_value(journal)?;
        journal["transactions"][&memo] = serde_json::to_value(signed)?;
        std::fs::write(&path, journal.to_string())?;
        Err(std::io::Error::other("killed"))
    });
    dying.send(&earner, vec![coin(7, "unym")], &owed.memo).await.unwrap_err();
    network.signer(1).start().await.unwrap();
    eventually("the recorded transaction is resolved", async || open().is_none()).await;
    assert_eq!(balance(&network).await - before, u128::from(BUDGET / 3) + 7);
    assert!(get(&network, "v1/validator-rewards").await.contains(r#""paid":{"transaction":"#));

    network.signer(1).stop().await;
    std::fs::write(&file, "{").unwrap();
    assert!(network.signer(1).start().await.unwrap_err().to_string().contains("is damaged"));
    network.discard().await.unwrap();
}
