//! What operators do and are told: copies, lost files, little money, metrics.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use cosmwasm_std::coin;
use nym_api::identity::IdentityError;
use nym_api::instance::{self, CopyError};
use nym_api::{Service, ServiceError};
use nym_api_requests::ecash::TicketRejection;
use nym_contract_scenarios::{Engine, HOUR};
use nym_ecash::{SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use tempfile::TempDir;

use crate::quorum::network::{DealtQuorum, config, eventually, ticket};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// Everything in a folder but what everybody may know is for its owner only.
fn assert_private(folder: &Path) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let mode = fs::metadata(&path).unwrap().permissions().mode() & 0o777;
        if path.is_dir() {
            assert_eq!(mode, 0o700, "{}", path.display());
            assert_private(&path);
        } else if !path.ends_with("public_identity.pem") && path.extension() != Some("version".as_ref()) {
            assert_eq!(mode, 0o600, "{}", path.display());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_taken_while_tickets_are_recorded_serves_elsewhere() {
    let mut network = DealtQuorum::start(1).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let purchase = network.request(&user, TYPE).await;
    let signature = network.api(1).blind_sign(&purchase.body).await.unwrap();
    let identity = network.signer(1).identity();
    let tickets: Vec<_> = (0..20).map(|_| ticket(&book.spend(network.today()))).collect();
    let api = network.api(1);
    assert_eq!(api.verify_ecash_ticket(&tickets[0]).await.unwrap().verified, Ok(()));

    let places = TempDir::new().unwrap();
    let (backup, moved) = (places.path().join("backup"), places.path().join("on another disk"));
    let recorded = async {
        for ticket in &tickets[1..] {
            assert_eq!(api.verify_ecash_ticket(ticket).await.unwrap().verified, Ok(()));
        }
    };
    let running = config(&network.folders[0], 1);
    let (copied, ()) = tokio::join!(instance::copy(&running, &backup), recorded);
    copied.unwrap();
    assert_private(&backup);
    assert!(
        matches!(instance::copy(&running, &backup).await, Err(CopyError::Taken(_))),
        "a backup is never overwritten"
    );
    fs::rename(&backup, &moved).unwrap();

    network.stop_signer(1).await;
    network.folders[0] = TempDir::new().unwrap();
    let (restored, _) =
        Box::pin(instance::restore(&moved, network.folders[0].path(), nym_server::Mode::New)).await.unwrap();
    assert_eq!(restored, config(&network.folders[0], 1));
    network.start_signer(1).await;
    let api = network.api(1);
    assert_eq!(network.signer(1).identity(), identity);
    assert_eq!(api.blind_sign(&purchase.body).await.unwrap(), signature);
    let replayed = api.verify_ecash_ticket(&tickets[0]).await.unwrap().verified;
    assert_eq!(replayed, Err(TicketRejection::ReplayedTicket));
    let fresh = ticket(&book.spend(network.today()));
    assert_eq!(api.verify_ecash_ticket(&fresh).await.unwrap().verified, Ok(()));
    network.buy(&user, TYPE).await;
}

/// Others verify with the key that they know; a new one would be refused by all of them, for no reason that anybody sees.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_identity_is_not_replaced_in_silence() {
    let mut network = DealtQuorum::start(1).await;
    let identity = network.signer(1).identity();
    network.stop_signer(1).await;
    let file = network.folders[0].path().join("data/private_identity.pem");
    let kept = fs::read(&file).unwrap();
    fs::remove_file(&file).unwrap();
    let contracts = network.chain.told_to(&network.dealers[0].account);
    let started = Service::start_over(config(&network.folders[0], 1), contracts, network.clock.clone()).await;
    let error = started.unwrap_err();
    assert!(matches!(error, ServiceError::Identity(IdentityError::Lost { .. })), "{error}");
    assert!(!file.exists());
    fs::write(&file, kept).unwrap();
    network.start_signer(1).await;
    assert_eq!(network.signer(1).identity(), identity);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_would_stop_a_signer_shows_before_it_does() {
    let network = DealtQuorum::start(1).await;
    let vitals = network.signer(1).metrics().vitals.clone();
    network
        .chain
        .with(|quorum| {
            quorum.engine.account("signer 1", &[coin(5, "unym")]);
            quorum.trigger(false);
            // Nobody registers.
            let now = quorum.engine.block_time();
            let deadline = quorum.epoch().deadline.unwrap().seconds();
            assert_eq!(deadline, now + HOUR);
            quorum.engine.advance_time(HOUR + 90);
        })
        .await;
    eventually("a look at the chain", async || vitals.balance.get() == 5 && vitals.overdue_ceremony.get() == 90).await;
    assert!(vitals.minimum_balance.get() > 5 && vitals.failed_ceremony.get() == 0);
    network.chain.with(|quorum| quorum.step()).await;
    eventually("the end of the ceremony", async || vitals.failed_ceremony.get() == 1).await;
    assert_eq!(vitals.overdue_ceremony.get(), 0);
    assert!(vitals.database.get() > 0 && vitals.free_disk.get() > 0);
    // Without money it still signs and verifies.
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let [first, second] = book.spend_twice(network.today());
    network.chain.set_reachable(false);
    for spent in [first, second] {
        let _ = network.api(1).verify_ecash_ticket(&ticket(&spent)).await.unwrap().verified;
    }
    eventually("silence and an accusation that waits", async || {
        vitals.silence.get() > 0 && vitals.waiting_accusations.get() == 1
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_signer_counts_those_that_answer_and_those_that_sign() {
    let mut network = DealtQuorum::start(4).await;
    network.stop_signer(3).await;
    network.stop_signer(4).await;
    network.start_signer_with(3, |config| config.ecash_signer.enabled = false).await;
    network.announce().await;
    eventually("a look at the quorum", async || {
        let metrics = network.signer(1).metrics().render();
        let expected = ["signers 4", "signers_answering 3", "signers_serving 2", "threshold 3"];
        expected.iter().all(|line| metrics.contains(&format!("\nnym_api_quorum_{line}\n")))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_need_the_token_or_an_address_of_their_own() {
    let mut network = DealtQuorum::start(1).await;
    let get = async |url: url::Url| reqwest::get(url).await.unwrap();
    let beside = network.signer(1).metrics_url();
    assert_eq!(beside, network.signer(1).url().join("metrics").unwrap());
    assert_eq!(get(beside).await.status(), 401);
    assert!(network.get_with_token(1, "metrics").await.text().await.unwrap().contains("nym_api_database_bytes"));

    // As in a configuration of upstream's.
    network.stop_signer(1).await;
    network.start_signer_with(1, |config| config.base.utility_routes_bearer = None).await;
    let paths = crate::quorum::network::config(&network.folders[0], 1).base.storage_paths;
    let of_doctor = nym_api::health::doctor_token(&nym_api::identity::load(&paths).unwrap());
    let beside = network.signer(1).metrics_url();
    assert_eq!(get(beside.clone()).await.status(), 401);
    for (token, status) in [("", 401), ("zebra", 401), (of_doctor.expose(), 200)] {
        let answer = reqwest::Client::new().get(beside.clone()).bearer_auth(token).send().await.unwrap();
        assert_eq!(answer.status(), status);
    }

    network.stop_signer(1).await;
    let own = |config: &mut nym_api::Config| config.base.metrics_address = Some("127.0.0.1:0".parse().unwrap());
    network.start_signer_with(1, own).await;
    let signer = network.signer(1);
    assert_eq!(get(signer.url().join("metrics").unwrap()).await.status(), 404);
    assert!(get(signer.metrics_url()).await.text().await.unwrap().contains("nym_api_database_bytes"));
    assert_eq!(get(signer.metrics_url().join("v1/ecash/spent-tickets").unwrap()).await.status(), 404);
}
