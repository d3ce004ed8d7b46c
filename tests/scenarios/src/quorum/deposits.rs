//! Deposits and their prices.

use cosmwasm_std::{Addr, Coin, coin};
use nym_ecash_contract::msg::{
    DepositResponse, DepositsStatistics, ExecuteMsg as EcashMsg, IssuanceStandingResponse, LatestDepositResponse,
    PagedDepositsResponse, QueryMsg as EcashQuery, SubsidyResponse, WhitelistedAccountsResponse,
};

use super::deployment::{PRICE, QuorumDeployment};
use crate::mixnet::{NodeIdentity, attributes_of, nym};
use crate::{Engine, Executed};

pub(super) fn deposit_for(number: u8) -> EcashMsg {
    EcashMsg::DepositTicketBookFunds { identity_key: NodeIdentity::number(number).to_base58() }
}

fn statistics<E: Engine>(quorum: &mut QuorumDeployment<E>) -> DepositsStatistics {
    quorum.ecash_asks(&EcashQuery::GetDepositsStatistics {})
}

fn id_of(executed: &Executed) -> u32 {
    let id = attributes_of(executed, "deposited-funds")[0].1.parse().expect("it is a number");
    assert_eq!(executed.data, Some(u32::to_be_bytes(id).to_vec()));
    id
}

pub(super) fn default_price<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let alice = quorum.engine.account("alice", &[nym(3 * PRICE)]);
    for question in [EcashQuery::GetDefaultDepositAmount {}, EcashQuery::GetRequiredDepositAmount {}] {
        assert_eq!(quorum.ecash_asks::<Coin>(&question), nym(PRICE));
    }
    assert!(quorum.ecash_asks::<LatestDepositResponse>(&EcashQuery::GetLatestDeposit {}).deposit.is_none());
    for expected in 0..2 {
        let executed = quorum.ecash_takes(&alice, &deposit_for(7), &[nym(PRICE)]);
        assert_eq!(id_of(&executed), expected);
    }
    let key = NodeIdentity::number(7).to_base58();
    let found: DepositResponse = quorum.ecash_asks(&EcashQuery::GetDeposit { deposit_id: 1 });
    assert_eq!((found.id, found.deposit.map(|deposit| deposit.bs58_encoded_ed25519_pubkey)), (1, Some(key)));
    assert!(quorum.ecash_asks::<DepositResponse>(&EcashQuery::GetDeposit { deposit_id: 2 }).deposit.is_none());
    let latest: LatestDepositResponse = quorum.ecash_asks(&EcashQuery::GetLatestDeposit {});
    assert_eq!(latest.deposit.map(|deposit| deposit.id), Some(1));
    let ecash = quorum.ecash.clone();
    assert_eq!(quorum.engine.balance(&ecash, "unym"), 2 * PRICE);
    let statistics = statistics(&mut quorum);
    assert_eq!((statistics.total_deposits_made, statistics.total_deposited), (2, nym(2 * PRICE)));
    assert_eq!(statistics.total_deposits_made_with_default_price, 2);
    assert_eq!(statistics.total_deposited_with_default_price, nym(2 * PRICE));
    assert_eq!(statistics.total_deposits_made_with_custom_price, 0);
    assert_eq!(statistics.total_deposited_with_custom_price, nym(0));
}

pub(super) fn reduced_price<E: Engine>(engine: &mut E) {
    const REDUCED: u128 = 20_000_000;
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let (admin, proxy) = (quorum.admin.clone(), quorum.engine.account("proxy", &[nym(10 * PRICE)]));
    let address = proxy.to_string();
    let reduced = |quorum: &mut QuorumDeployment<E>, account: &Addr| -> Option<Coin> {
        quorum.ecash_asks(&EcashQuery::GetReducedDepositAmount { address: account.to_string() })
    };
    let set = |amount| EcashMsg::SetReducedDepositPrice { address: address.clone(), deposit: nym(amount) };
    quorum.ecash_takes(&admin, &set(30_000_000), &[]);
    quorum.ecash_takes(&admin, &set(REDUCED), &[]);
    let listed: WhitelistedAccountsResponse = quorum.ecash_asks(&EcashQuery::GetAllWhitelistedAccounts {});
    assert_eq!(listed.whitelisted_accounts.len(), 1);
    // Somebody has to pay the difference first. Clients are told the default price until then.
    assert_eq!(reduced(&mut quorum, &proxy), None);
    quorum.ecash_refuses(&proxy, &deposit_for(1), &[nym(REDUCED)], "0unym is left and this deposit needs 55000000unym");

    // Published proxies make 32 deposits at a time, and all of them fail when the subsidy ends in between.
    let batch = 32 * (PRICE - REDUCED);
    let sponsor = quorum.engine.account("sponsor", &[nym(batch), coin(7, "unyx")]);
    let pay = EcashMsg::PaySubsidy { address: address.clone() };
    quorum.ecash_refuses(&sponsor, &pay, &[], "No funds sent");
    quorum.ecash_refuses(&sponsor, &pay, &[coin(7, "unyx")], "a deposit is one coin");
    quorum.ecash_takes(&sponsor, &pay, &[nym(batch - 1)]);
    assert_eq!(reduced(&mut quorum, &proxy), None);
    quorum.ecash_takes(&sponsor, &pay, &[nym(1)]);
    assert_eq!(reduced(&mut quorum, &proxy), Some(nym(REDUCED)));

    quorum.ecash_takes(&proxy, &deposit_for(1), &[nym(REDUCED)]);
    // The default price is taken from everybody, and counted as such.
    quorum.ecash_takes(&proxy, &deposit_for(2), &[nym(PRICE)]);
    let subsidy: SubsidyResponse = quorum.ecash_asks(&EcashQuery::GetSubsidy { address: address.clone() });
    assert_eq!((subsidy.reduced_price, subsidy.left), (Some(nym(REDUCED)), nym(batch - (PRICE - REDUCED))));
    quorum.ecash_refuses(&proxy, &deposit_for(3), &[nym(30_000_000)], "the deposit is 20000000unym, not 30000000unym");
    let alice = quorum.engine.account("alice", &[nym(PRICE)]);
    quorum.ecash_refuses(&alice, &deposit_for(3), &[nym(REDUCED)], "the deposit is 75000000unym, not 20000000unym");
    // What was paid for one account is not for another, whatever price an admin gives it.
    let other = EcashMsg::SetReducedDepositPrice { address: alice.to_string(), deposit: nym(50) };
    quorum.ecash_takes(&admin, &other, &[]);
    quorum.ecash_refuses(&alice, &deposit_for(3), &[nym(50)], "0unym is left and this deposit needs 74999950unym");
    let counted = statistics(&mut quorum);
    assert_eq!((counted.total_deposits_made, counted.total_deposits_made_with_custom_price), (2, 1));
    assert_eq!(counted.total_deposited_with_custom_price, nym(REDUCED));
    assert_eq!(counted.deposits_made_with_custom_price.get(&address), Some(&1));
    assert_eq!(counted.deposited_with_custom_price.get(&address), Some(&nym(REDUCED)));

    let remove = EcashMsg::RemoveReducedDepositPrice { address: address.clone() };
    quorum.ecash_takes(&admin, &remove, &[]);
    quorum.ecash_refuses(&admin, &remove, &[], "has no reduced price");
    quorum.ecash_refuses(&proxy, &deposit_for(3), &[nym(REDUCED)], "the deposit is 75000000unym");
    // What was counted stays counted.
    assert_eq!(statistics(&mut quorum), counted);
}

/// Changes the default price.
pub(super) fn set_price<E: Engine>(quorum: &mut QuorumDeployment<E>, amount: u128) {
    let admin = quorum.admin.clone();
    quorum.ecash_takes(&admin, &EcashMsg::UpdateDefaultDepositValue { new_deposit: nym(amount) }, &[]);
}

pub(super) fn prices_are_changed<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let (admin, alice) = (quorum.admin.clone(), quorum.engine.account("alice", &[nym(PRICE)]));
    let default = |new_deposit: Coin| EcashMsg::UpdateDefaultDepositValue { new_deposit };
    let reduced = |deposit: Coin| EcashMsg::SetReducedDepositPrice { address: alice.to_string(), deposit };
    quorum.ecash_refuses(&admin, &default(nym(49)), &[], "costs at least as many base units");
    quorum.ecash_refuses(&admin, &default(coin(100, "unyx")), &[], "prices are in 'unym', not in 'unyx'");
    quorum.ecash_refuses(&admin, &reduced(nym(49)), &[], "costs at least as many base units");
    quorum.ecash_refuses(&admin, &reduced(coin(100, "unyx")), &[], "prices are in 'unym', not in 'unyx'");
    quorum.ecash_refuses(&admin, &reduced(nym(PRICE)), &[], "a reduced price is below the default of 75000000unym");
    // 75 base units where 75 NYM were meant would make everybody's tickets worthless.
    quorum.ecash_refuses(&admin, &default(nym(75)), &[], "go there in steps, the next one being 7500000unym");
    quorum.ecash_takes(&admin, &reduced(nym(10_000_000)), &[]);
    quorum.ecash_refuses(&admin, &default(nym(10_000_000)), &[], "would not be above the reduced price 10000000unym");
    let executed = quorum.ecash_takes(&admin, &default(nym(10_000_001)), &[]);
    let updated = executed.events.iter().flat_map(|event| &event.attributes).find(|one| one.key == "updated_deposit");
    assert_eq!(updated.map(|attribute| attribute.value.as_str()), Some("10000001unym"));
    quorum.ecash_takes(&alice, &deposit_for(1), &[nym(10_000_001)]);
    // The name that a published client uses.
    let ecash = quorum.ecash.clone();
    let message = br#"{"update_deposit_value":{"new_deposit":{"denom":"unym","amount":"20000000"}}}"#;
    quorum.engine.execute(&admin, &ecash, message, &[]).expect("it is the same message");
    assert_eq!(quorum.text(&ecash, r#"{"GetRequiredDepositAmount":{}}"#), r#"{"denom":"unym","amount":"20000000"}"#);
}

/// A slip of units would take weeks of income from all providers, in one step or in several that follow each other at once.
pub(super) fn a_price_falls_by_a_tenth_a_day<E: Engine>(engine: &mut E) {
    const DAY: u64 = 86_400;
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let admin = quorum.admin.clone();
    let to = |amount| EcashMsg::UpdateDefaultDepositValue { new_deposit: nym(amount) };
    quorum.ecash_takes(&admin, &to(PRICE / 5), &[]);
    let words = "go there in steps, the next one being 7500000unym, and wait a day after each";
    quorum.ecash_refuses(&admin, &to(PRICE / 10 - 1), &[], words);
    quorum.ecash_takes(&admin, &to(PRICE / 10), &[]);
    // Neither a rise nor most of a day makes room for more.
    quorum.ecash_takes(&admin, &to(PRICE), &[]);
    quorum.engine.advance_time(DAY - 60);
    quorum.ecash_refuses(&admin, &to(PRICE / 10 - 1), &[], words);
    quorum.engine.advance_time(120);
    quorum.ecash_takes(&admin, &to(PRICE / 100), &[]);
    // A rise by mistake can be taken back at once.
    quorum.ecash_takes(&admin, &to(PRICE * 1_000_000), &[]);
    quorum.ecash_takes(&admin, &to(PRICE), &[]);
}

/// Whoever asks for the price and pays it a moment later gets the ticketbook, also when the price rises in between.
pub(super) fn a_rise_in_the_middle_of_a_purchase<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let alice = quorum.engine.account("alice", &[nym(10 * PRICE)]);
    let told: Coin = quorum.ecash_asks(&EcashQuery::GetRequiredDepositAmount {});
    set_price(&mut quorum, 2 * PRICE);
    quorum.ecash_takes(&alice, &deposit_for(1), std::slice::from_ref(&told));
    set_price(&mut quorum, 3 * PRICE);
    quorum.ecash_takes(&alice, &deposit_for(2), std::slice::from_ref(&told));
    let standing = |quorum: &mut QuorumDeployment<E>, deposit_id| -> IssuanceStandingResponse {
        quorum.ecash_asks(&EcashQuery::GetIssuanceStanding { deposit_id, public_key: String::new() })
    };
    assert_eq!(standing(&mut quorum, 1).missing, None);
    let ten_minutes = 600;
    quorum.engine.advance_time(ten_minutes + 1);
    quorum.ecash_refuses(&alice, &deposit_for(3), &[told], "the deposit is 225000000unym, not 75000000unym");
    assert_eq!(statistics(&mut quorum).total_deposited_with_default_price, nym(2 * PRICE));
}

/// A deposit from before a rise buys a ticketbook for two weeks, and then needs what is missing from it.
pub(super) fn old_deposits_are_topped_up<E: Engine>(engine: &mut E) {
    const DAY: u64 = 86_400;
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let alice = quorum.engine.account("alice", &[nym(10 * PRICE)]);
    let missing = |quorum: &mut QuorumDeployment<E>, deposit_id| -> Option<Coin> {
        let question = EcashQuery::GetIssuanceStanding { deposit_id, public_key: String::new() };
        quorum.ecash_asks::<IssuanceStandingResponse>(&question).missing
    };
    let top_up = |deposit_id| EcashMsg::TopUpDeposit { deposit_id };
    for number in 1..=3 {
        quorum.ecash_takes(&alice, &deposit_for(number), &[nym(PRICE)]);
    }
    // However long ago it was made, as long as the price stays.
    quorum.engine.advance_time(400 * DAY);
    assert_eq!(missing(&mut quorum, 0), None);
    quorum.ecash_refuses(&alice, &top_up(0), &[nym(1)], "nothing is missing from deposit 0");
    set_price(&mut quorum, PRICE + 10);
    quorum.ecash_takes(&alice, &deposit_for(4), &[nym(PRICE + 10)]);
    quorum.engine.advance_time(14 * DAY - 60);
    assert_eq!(missing(&mut quorum, 0), None);
    // Who wants to be on the safe side need not wait until then.
    quorum.ecash_refuses(&alice, &top_up(1), &[nym(9)], "the deposit is 10unym, not 9unym");
    let paid = quorum.ecash_takes(&alice, &top_up(1), &[nym(10)]);
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(attributes_of(&paid, "topped_up_deposit"), [pair("deposit-id", "1"), pair("amount", "10unym")]);
    quorum.engine.advance_time(120);
    assert_eq!([0, 1, 2, 3].map(|id| missing(&mut quorum, id)), [Some(nym(10)), None, Some(nym(10)), None]);
    quorum.ecash_takes(&alice, &top_up(0), &[nym(10)]);
    assert_eq!(missing(&mut quorum, 0), None);
    quorum.ecash_refuses(&alice, &top_up(7), &[nym(10)], "there is no deposit 7");
    // The price falls, and nothing is missing any more.
    set_price(&mut quorum, PRICE);
    assert_eq!(missing(&mut quorum, 2), None);
}

pub(super) fn refusals<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let alice = quorum.engine.account("alice", &[nym(10 * PRICE), coin(PRICE, "unyx")]);
    quorum.ecash_refuses(&alice, &deposit_for(1), &[], "No funds sent");
    quorum.ecash_refuses(&alice, &deposit_for(1), &[coin(PRICE, "unyx")], "a deposit is one coin");
    quorum.ecash_refuses(&alice, &deposit_for(1), &[nym(PRICE), coin(1, "unyx")], "a deposit is one coin");
    quorum.ecash_refuses(&alice, &deposit_for(1), &[nym(PRICE - 1)], "the deposit is 75000000unym, not 74999999unym");
    quorum.ecash_refuses(&alice, &deposit_for(1), &[nym(PRICE + 1)], "the deposit is 75000000unym, not 75000001unym");
    // Keys that could never sign, so that the deposit would be lost.
    let mut no_point = [0; 32];
    no_point[0] = 2;
    for (key, words) in [
        (String::new(), "is not an identity key"),
        (bs58::encode([7; 31]).into_string(), "is not an identity key"),
        (bs58::encode([7; 33]).into_string(), "is not an identity key"),
        ("0OIl".to_owned(), "is not an identity key"),
        (bs58::encode(no_point).into_string(), "no point on the curve"),
    ] {
        let message = EcashMsg::DepositTicketBookFunds { identity_key: key };
        quorum.ecash_refuses(&alice, &message, &[nym(PRICE)], words);
    }
    assert_eq!(quorum.engine.balance(&alice, "unym"), 10 * PRICE);
    assert_eq!(statistics(&mut quorum).total_deposits_made, 0);
}

pub(super) fn lists<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    let alice = quorum.engine.account("alice", &[nym(5 * PRICE)]);
    for number in 1..=5 {
        quorum.ecash_takes(&alice, &deposit_for(number), &[nym(PRICE)]);
    }
    let page = |limit, start_after| EcashQuery::GetDepositsPaged { limit, start_after };
    let ids = |page: &PagedDepositsResponse| page.deposits.iter().map(|deposit| deposit.id).collect::<Vec<_>>();
    let first: PagedDepositsResponse = quorum.ecash_asks(&page(Some(2), None));
    assert_eq!((ids(&first), first.start_next_after), (vec![0, 1], Some(1)));
    let rest: PagedDepositsResponse = quorum.ecash_asks(&page(None, first.start_next_after));
    assert_eq!((ids(&rest), rest.start_next_after), (vec![2, 3, 4], Some(4)));
    let keys: Vec<_> = rest.deposits.into_iter().map(|one| one.deposit.bs58_encoded_ed25519_pubkey).collect();
    assert_eq!(keys, [3, 4, 5].map(|number| NodeIdentity::number(number).to_base58()));
    let nothing: PagedDepositsResponse = quorum.ecash_asks(&page(None, Some(4)));
    assert!(nothing.deposits.is_empty() && nothing.start_next_after.is_none());
}
