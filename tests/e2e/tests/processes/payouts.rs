//! A month of a gateway on the chain's clock. Whatever fails, each ticket that it serves is paid exactly once.

mod bonds;
mod month;
mod recovery;

use std::fs;
use std::path::Path;

use futures::TryStreamExt;
use localnet::command;
use month::{HOUR, Month};
use nym_api::{Config, instance};
use nym_api_requests::payouts::PAYABLE_DAYS;
use nym_ecash::VALIDITY_DAYS;

/// Two votes are too few among four signers, so the new signers must vote for tickets of older keys.
#[tokio::test(flavor = "multi_thread")]
async fn every_ticket_of_a_month_is_paid_once() {
    Box::pin(a_month_with_signers(2, 4, 3)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "as with up to four signers, only longer: scripts/test --all"]
async fn every_ticket_is_paid_once_with_up_to_seven_signers() {
    Box::pin(a_month_with_signers(4, 7, 5)).await;
}

/// Another provider's batches overdraw the limit for weeks, and one of them cannot be paid. Their votes are played by the test.
#[tokio::test(flavor = "multi_thread")]
async fn payouts_wait_behind_the_limit_for_longer_than_tickets_live_and_count_as_income() {
    let month = &mut Box::pin(Month::start(2, 2)).await;
    month.ordinary_day().await;
    month.begin("the limit holds two batches back");
    let backlog = month.pass_backlog().await;
    for requested in [2, 4] {
        month.take(2).await;
        month.all_confirmed().await;
        let multisig = month.network.quorum.multisig.clone();
        let latest = async || multisig.latest_proposals().try_next().await.unwrap().unwrap();
        let before = latest().await.id;
        month.skip_days(1).await;
        month
            .until("the payout passes", async || {
                let proposal = latest().await;
                proposal.id > before && proposal.status == cw3::Status::Passed
            })
            .await;
        month
            .until("`earnings` names the limit", async || {
                let said = month.gateway.earnings().await;
                let problem = said["problem"].as_str().unwrap_or_default();
                said["requested"] == requested && problem.contains("the daily limit")
            })
            .await;
    }
    month.begin("the gateway restarts, and the backlog is paid");
    month.gateway.kill().await;
    month.gateway.start().await;
    let pool = async |month: &Month| month.network.quorum.ecash.pool().await.unwrap();
    while pool(month).await.tickets_paid < backlog {
        let before = pool(month).await.tickets_paid;
        month.skip_days(5).await;
        month
            .until("the queue advances", async || pool(month).await.tickets_paid >= backlog.min(before + 20_000))
            .await;
        // Only an overdraft extends the life of the waiting payouts, so the next days must not begin before it.
        month
            .until("the limit is overdrawn", async || {
                month.is_limit_overdrawn().await || pool(month).await.tickets_paid >= backlog
            })
            .await;
    }
    month.skip_days(2).await;
    assert!(month.day() > i64::from(PAYABLE_DAYS) + 3);
    month.until("the gateway counts its tickets", async || month.gateway.tickets().await.paid == month.taken).await;
    let income = u64::try_from(month.payee_balance().await).unwrap();
    month.until("`earnings` shows all income", async || month.gateway.earnings().await["income"] == income).await;
    assert_eq!(pool(month).await.tickets_paid, backlog + month.taken);
    month.network.nobody_panicked();
}

async fn a_month_with_signers(first: usize, grown: usize, shrunk: usize) {
    let month = &mut Month::start(first, grown).await;
    the_gateway_restarts_without_a_chain(month).await;
    month.all_paid().await;
    month.ordinary_day().await;
    the_quorum_changes(month, grown).await;
    a_signer_stalls(month).await;
    signers_are_down_over_midnight(month).await;
    the_gateway_is_restored(month, Backup::WhileTicketsWait).await;
    the_gateway_is_restored(month, Backup::DuringAPayout).await;
    a_signer_is_restored(month).await;
    the_quorum_changes(month, shrunk).await;
    the_operator_states_another_payee(month).await;
    month.begin("ordinary days");
    while month.day() < 30 {
        month.ordinary_day().await;
    }
    a_backlog_of_nine_days_is_paid(month).await;
    an_outage_outlasts_retention(month).await;
    month.network.nobody_panicked();
}

/// This comes before the first warp, because a gateway that starts without a chain has only the machine's clock.
async fn the_gateway_restarts_without_a_chain(month: &mut Month) {
    month.begin("the gateway restarts without a chain");
    month.take(1).await;
    month.all_confirmed().await;
    let payments = month.payments(1).await;
    month.gateway.kill().await;
    month.network.chain.kill().await;
    month.gateway.start().await;
    month.serve(&payments).await;
    month.network.chain.restart().await;
    month.all_confirmed().await;
}

/// Tickets wait unpaid during the change, and books of both keys are spent on that day and the next ones.
async fn the_quorum_changes(month: &mut Month, members: usize) {
    month.begin(if members > month.members { "the quorum grows" } else { "the quorum shrinks" });
    month.change_user().await;
    month.take(2).await;
    let mut other_user = month.change_user().await;
    let new_keys = month.reshare(members).await;
    for _ in 0..3 {
        for keys in [new_keys, new_keys - 1] {
            let payments = month.payments(1).await;
            assert_eq!(payments[0].epoch_id, keys);
            month.serve(&payments).await;
            std::mem::swap(&mut month.user, &mut other_user);
        }
        month.all_confirmed().await;
        month.skip_days(1).await;
        month.all_paid().await;
    }
    for departed in &mut month.network.signers[members..] {
        departed.stop().await;
    }
}

/// The signer accepts connections and never answers. It is the first one, whose list of spent tickets the gateway follows.
async fn a_signer_stalls(month: &mut Month) {
    month.begin("a signer stalls");
    month.network.signers[0].process().unwrap().pause();
    // A gateway that waited for a timeout per ticket would exceed the test's deadline.
    for _ in 0..15 {
        month.take(1).await;
        month.all_confirmed().await;
    }
    month.ordinary_day().await;
    month.network.signers[0].process().unwrap().resume();
    month.ordinary_day().await;
}

async fn signers_are_down_over_midnight(month: &mut Month) {
    month.begin("too many signers are down from 23:00 to 02:00");
    let (up, payments) = (month.threshold() - 1, month.payments(3).await);
    for signer in &mut month.network.signers[up..] {
        signer.kill().await;
    }
    month.warp_past_noon(11 * HOUR).await;
    month.serve(&payments[..2]).await;
    // A gateway takes payments that are dated yesterday until 01:00.
    month.warp_past_noon(13 * HOUR - 300).await;
    month.serve(&payments[2..]).await;
    month.warp_past_noon(14 * HOUR).await;
    assert_eq!(month.gateway.tickets().await.unconfirmed, 3);
    for signer in &mut month.network.signers[up..] {
        signer.start().await.unwrap();
    }
    month.all_confirmed().await;
    month.skip_days(1).await;
    month.all_paid().await;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Backup {
    WhileTicketsWait,
    DuringAPayout,
}

/// The backup holds unpaid tickets that were paid since. It lacks later tickets, both paid and unpaid.
async fn the_gateway_is_restored(month: &mut Month, moment: Backup) {
    month.begin(&format!("the gateway is restored from a backup ({moment:?})"));
    let (data, backup) = (month.gateway.folder().join("data"), month.network.path("gateway-backup"));
    month.take(2).await;
    month.all_confirmed().await;
    if moment == Backup::DuringAPayout {
        let multisig = month.network.quorum.multisig.clone();
        let latest = async || multisig.latest_proposals().try_next().await.unwrap().unwrap().id;
        let before = latest().await;
        month.skip_days(1).await;
        month.until("the gateway requests a payout", async || latest().await > before).await;
    }
    month.gateway.kill().await;
    copy_folder(&data, &backup);
    let in_backup = month.taken;
    month.gateway.start().await;
    if moment == Backup::DuringAPayout {
        month.all_paid().await;
    }
    month.ordinary_day().await;
    // The restored gateway would otherwise recover the paid tickets too, and count them.
    month.all_seen_paid().await;
    month.paid_and_forgotten += month.taken - in_backup;

    month.take(3).await;
    month.all_confirmed().await;
    month.gateway.kill().await;
    fs::remove_dir_all(&data).unwrap();
    fs::rename(&backup, &data).unwrap();
    month.gateway.start().await;
    month.ordinary_day().await;
    month.ordinary_day().await;
}

/// The signer forgets a payout that it voted for, and unpaid tickets that it has confirmed.
async fn a_signer_is_restored(month: &mut Month) {
    month.begin("a signer is restored from a backup");
    let (home, backup) = (month.network.signers[0].home.clone(), month.network.path("signer-backup"));
    month.take(2).await;
    month.all_confirmed().await;
    instance::copy(&Config::load(&instance::config_file(&home)).unwrap(), &backup).await.unwrap();
    month.ordinary_day().await;
    month.take(2).await;
    month.all_confirmed().await;

    let mark = month.network.signers[0].api().memory().await.unwrap().own.body;
    for other in &month.network.signers[1..] {
        month
            .until("the other signers know how much it has recorded", async || {
                let heard = other.api().memory().await.unwrap().heard;
                heard.iter().any(|heard| heard.body.identity == mark.identity && heard.body.records >= mark.records)
            })
            .await;
    }
    month.network.signer(1).kill().await;
    fs::remove_dir_all(&home).unwrap();
    Box::pin(instance::restore(&backup, &home, nym_server::Mode::New)).await.unwrap();
    month.network.signer(1).start().await.unwrap();
    month.network.await_keys(0).await;
    month.ordinary_day().await;
    month.ordinary_day().await;
}

/// The statement overrides the node's setting, also after a restart.
async fn the_operator_states_another_payee(month: &mut Month) {
    month.begin("the operator states another payee");
    month.take(1).await;
    let mut state = command("nym-cli").unwrap();
    state.arg("-c").arg(month.network.env_file()).args(["ecash", "state-payee", "--private-key"]);
    state.arg(month.identity_file());
    let stated = state.args(["--account", month.expect_new_payee().await.as_ref()]).output().unwrap();
    assert!(stated.status.success(), "{stated:?}");
    month.ordinary_day().await;
    month.gateway.kill().await;
    month.gateway.start().await;
    month.ordinary_day().await;
}

async fn a_backlog_of_nine_days_is_paid(month: &mut Month) {
    month.begin("the gateway is off for nine days");
    month.take(3).await;
    month.gateway.kill().await;
    month.skip_days(9).await;
    month.gateway.start().await;
    month.all_paid().await;
}

async fn an_outage_outlasts_retention(month: &mut Month) {
    month.begin("the signers are down for longer than they keep tickets");
    // More than the hundred that a signer names when it refuses a batch.
    let payments = month.payments(110).await;
    month.serve(&payments[..105]).await;
    month.all_confirmed().await;
    for signer in &mut month.network.signers {
        signer.kill().await;
    }
    month.serve(&payments[105..]).await;
    month.skip_days(i64::from(PAYABLE_DAYS) + i64::from(VALIDITY_DAYS) + 2).await;
    for signer in &mut month.network.signers[..month.members] {
        signer.start().await.unwrap();
    }
    month.network.await_keys(0).await;
    month.lost += 110;
    month.take(1).await;
    month.all_paid().await;
    month.ordinary_day().await;
    assert_eq!(month.gateway.earnings().await["lost_by_reason"]["expired"], 110);
}

fn copy_folder(from: &Path, to: &Path) {
    assert!(std::process::Command::new("cp").arg("-Rp").args([from, to]).status().unwrap().success());
}
