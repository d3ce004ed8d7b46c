//! What a change of the exit policy does to the list that the chain has now.

use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::network_monitors::contract::Ports;
use nyxd_client::network_monitors::contract::msg::{ExitPolicy, QueryMsg};

use crate::{ContractKind, Governance, Result};

/// The ports of a new network: the web, mail clients, DNS, remote access, chat, calls, VPNs, wallets and Nym's own servers.
/// Mail between servers (25), Windows' services and file sharing are left out, because they cause most complaints.
pub const USUAL_EXIT_PORTS: &str = "20-22,43,53,80,110,123,143,443,465,500,587,853,873,989-990,993,995,1194,3478-3481,4500,\
    5222-5223,5228,5349,6697,8000,8080,8333,8443,8448,8801-8810,9000-9001,9418,11371,19302-19309,26657,50001-50002,51820,64738";

/// The lines that voters see.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct PortEffects {
    pub(crate) changes: Vec<String>,
    pub(crate) doubts: Vec<String>,
    pub(crate) harms: Vec<String>,
}

impl Governance {
    /// The ports that exits without a policy of their own connect to; `None` if the chain has no list.
    pub async fn exit_policy(&self) -> Result<Option<Ports>> {
        let monitors: NetworkMonitors = self.contract(ContractKind::Monitors)?;
        monitors.exit_policy().await
    }

    /// Whether the monitors contract knows of such a list. Upstream's and that of 0.4.0 do not.
    pub async fn takes_exit_policy(&self) -> Result<bool> {
        let monitors: NetworkMonitors = self.contract(ContractKind::Monitors)?;
        match monitors.ask::<ExitPolicy>(&QueryMsg::ExitPolicy {}).await {
            Err(error) if error.is_unknown_message() => Ok(false),
            answer => answer.map(|_| true),
        }
    }
}

/// Of the message with these fields.
pub(crate) fn port_effects(now: Option<&Ports>, open: String, close: String) -> PortEffects {
    let mut effects = PortEffects::default();
    let (open, close) = match Ports::try_from(open).and_then(|open| Ok((open, Ports::try_from(close)?))) {
        Ok(both) => both,
        Err(error) => return PortEffects { harms: vec![format!("this cannot be executed: {error}")], ..effects },
    };
    let before = now.cloned().unwrap_or_default();
    let after = before.with(&open).without(&close);
    for (ports, verb) in [(after.without(&before), "adds"), (before.without(&after), "removes")] {
        effects.changes.extend((!ports.is_empty()).then(|| format!("the exit policy {verb} the ports {ports}")));
    }
    if now.is_none() {
        effects.doubts.push(
            "this is the chain's first list: exits that follow the network's URL then use only these ports, on all \
             public addresses, and that cannot be undone"
                .to_owned(),
        );
    }
    for (ports, state, change) in [(open.among(&before), "open", "closes"), (close.without(&before), "closed", "opens")]
    {
        if !ports.is_empty() {
            effects.doubts.push(format!(
                "the ports {ports} are {state} already: this would undo a proposal that {change} them first"
            ));
        }
    }
    if after.is_empty() {
        effects.harms.push("the exits that follow the chain would connect to nothing".to_owned());
    } else if let Some(restriction) =
        after.restriction().filter(|new| now.and_then(Ports::restriction).as_ref() != Some(new))
    {
        effects.doubts.push(format!("every exit that follows the chain would be shown as {restriction}"));
    }
    effects
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    fn effects(now: Option<&str>, open: &str, close: &str) -> PortEffects {
        port_effects(now.map(|now| now.parse().unwrap()).as_ref(), open.to_owned(), close.to_owned())
    }

    #[test]
    fn voters_see_the_difference_and_what_could_undo_another_proposal() {
        let changes = ["the exit policy adds the ports 7000-7010", "the exit policy removes the ports 20-21"];
        let plain = PortEffects { changes: changes.map(str::to_owned).into(), ..PortEffects::default() };
        assert_eq!(effects(Some(USUAL_EXIT_PORTS), "7000-7010", "20-21"), plain);

        let wide = effects(Some(USUAL_EXIT_PORTS), "22-23", "25");
        assert_eq!(wide.changes, ["the exit policy adds the ports 23"]);
        assert!(
            wide.doubts[0].starts_with("the ports 22 are open")
                && wide.doubts[1].starts_with("the ports 25 are closed")
        );

        let first = effects(None, "443", "").doubts;
        assert!(first[0].contains("first list") && first[1].ends_with("(no port 22, 80, 587, 993)"), "{first:?}");
        assert_eq!(effects(None, USUAL_EXIT_PORTS, "").doubts.len(), 1);
        assert_eq!(
            [effects(Some("443"), "", "443"), effects(None, "80,22", "")].map(|found| found.harms.len()),
            [1, 1]
        );
    }
}
