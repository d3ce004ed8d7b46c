//! How long epochs and intervals last.

use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
use nym_mixnet_contract::types::{EpochState, EpochStatus, Role};

use super::deployment::{Mixnet, attributes_of, costs, dec, usual_costs};
use crate::{Engine, HOUR};

fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}

pub(super) fn interval_config<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_with(engine, |message| message.epochs_in_interval = 4);
    let admin = mixnet.admin.clone();
    let message = |epochs_in_interval, epoch_duration_secs, force_immediately| ExecuteMsg::UpdateIntervalConfig {
        epochs_in_interval,
        epoch_duration_secs,
        force_immediately,
    };
    for _ in 0..3 {
        mixnet.turn(&[]);
    }
    // Three epochs of an interval that has only two now: the second of the next.
    let executed = mixnet.takes(&admin, &message(2, 2 * HOUR, true), &[]);
    let attributes = attributes_of(&executed, "v2_interval_config_update");
    assert_eq!(
        attributes[..3],
        [
            pair("created_at", executed.height),
            pair("new_epoch_durations_secs", 2 * HOUR),
            pair("new_epochs_in_interval", 2),
        ]
    );
    assert_eq!(attributes[3].0, "updated_interval_rewarding_params");
    let interval = mixnet.interval().interval;
    assert_eq!((interval.interval_id(), interval.current_epoch_id()), (1, 1));
    assert_eq!(interval.current_epoch_absolute_id(), 3);
    assert_eq!((interval.epochs_in_interval(), interval.epoch_length().as_secs()), (2, 2 * HOUR));
    let params = mixnet.params().interval;
    assert_eq!(params.epoch_reward_budget, dec("2500000000000"));

    // From the queue, at the end of the interval, which is the end of this epoch.
    let executed = mixnet.takes(&admin, &message(3, HOUR, false), &[]);
    let attributes = attributes_of(&executed, "v2_pending_interval_config_update");
    assert_eq!(attributes[..2], [pair("new_epoch_durations_secs", HOUR), pair("new_epochs_in_interval", 3)]);
    mixnet.wait(1);
    mixnet.begin();
    mixnet.reconcile();
    mixnet.assign_all(&[]);
    let interval = mixnet.interval().interval;
    assert_eq!((interval.epochs_in_interval(), interval.epoch_length().as_secs()), (3, HOUR));
    assert_eq!(interval.current_epoch_absolute_id(), 4);
}

/// An interval that was asked for in the regular way begins when the old one has ended with its own length: neither the
/// transition nor the pool notices, however many requests wait behind the change.
pub(super) fn longer_epochs_begin_with_the_next_interval<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_with(engine, |message| message.epochs_in_interval = 2);
    let (operator, node_id) = mixnet.bond(1, 100_000_000, usual_costs());
    let delegator = mixnet.delegate("delegator", node_id, 1_000_000_000);
    mixnet.turn(&[node_id]);
    let (admin, validator) = (mixnet.admin.clone(), mixnet.validator.clone());
    let longer = ExecuteMsg::UpdateIntervalConfig {
        epochs_in_interval: 5,
        epoch_duration_secs: 24 * HOUR,
        force_immediately: false,
    };
    let asked = mixnet.takes(&admin, &longer, &[]);
    mixnet.takes(&operator, &ExecuteMsg::UpdateCostParams { new_costs: costs("0.1", 1) }, &[]);
    mixnet.takes(&delegator, &ExecuteMsg::Undelegate { node_id }, &[]);
    let (pool, end) = (mixnet.params().interval.reward_pool, mixnet.interval().interval.epoch_end_unix());

    mixnet.begin();
    mixnet.reward(node_id, "1", "0.5");
    let given = mixnet.removed_from_pool();
    assert!(!given.is_zero());
    // One request at a time, the change in the middle.
    for _ in 0..3 {
        let state = mixnet.ask::<EpochStatus>(&QueryMsg::GetEpochStatus {}).state;
        assert_eq!(state, EpochState::ReconcilingEvents);
        mixnet.takes(&validator, &ExecuteMsg::ReconcileEpochEvents { limit: Some(1) }, &[]);
    }
    let last = mixnet.assign_all(&[(Role::EntryGateway, &[node_id])]);

    let attributes = attributes_of(&last, "v2_interval_config_update");
    let lengths = [pair("new_epoch_durations_secs", 24 * HOUR), pair("new_epochs_in_interval", 5)];
    assert_eq!((&attributes[0], &attributes[1..3]), (&pair("created_at", asked.height), &lengths[..]));
    let interval = mixnet.interval().interval;
    assert_eq!((interval.interval_id(), interval.current_epoch_id()), (1, 0));
    assert_eq!((interval.epochs_in_interval(), interval.epoch_length().as_secs()), (5, 24 * HOUR));
    assert_eq!(interval.epoch_start_unix(), end);
    let params = mixnet.params().interval;
    assert_eq!(params.reward_pool, pool - given);
    assert_eq!(params.epoch_reward_budget, (pool - given) / dec("5") * params.interval_pool_emission.value());
    assert!(mixnet.removed_from_pool().is_zero());
    // Users are let in again.
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
}
