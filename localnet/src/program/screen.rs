//! What a person sees: a table that is drawn anew every second on a terminal, a line for each epoch in a pipe.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal, Write},
    time::{Duration, Instant},
};

use comfy_table::{CellAlignment, Table, presets::NOTHING};
use cosmwasm_std::Decimal;
use futures::future::join_all;
use nym_mixnet_contract::types::{NodeId, NymNodeDetails, Role};

use super::{
    epochs::Roles,
    quorum::Standing,
    traffic::{Meter, Traffic},
};
use crate::{node::Node, steps::Step};

/// What is drawn fits the smallest usual terminal, with a line for the cursor: what wraps or scrolls could not be erased.
const COLUMNS: usize = 80;
const LINES: usize = 23;
/// Between two drawings.
const REDRAW: Duration = Duration::from_secs(1);

/// Standard output, as a screen or as lines.
pub struct Screen {
    terminal: bool,
    drawn_lines: usize,
    meter: Meter,
}

/// What the table shows.
pub struct View<'a> {
    /// Height of the chain.
    pub height: u64,
    /// Absolute number of the current epoch.
    pub epoch: u32,
    /// Nodes as they stand.
    pub nodes: &'a [NymNodeDetails],
    /// Who has which role.
    pub roles: &'a Roles,
    /// What each node got last.
    pub rewards: &'a BTreeMap<NodeId, Decimal>,
    /// How the quorum stands, if there is one.
    pub quorum: Option<Standing>,
    /// Where the RPC answers.
    pub rpc: &'a str,
}

impl Screen {
    /// Standard output as it is.
    pub fn new() -> Self {
        Self { terminal: io::stdout().is_terminal(), drawn_lines: 0, meter: Meter::new(Instant::now()) }
    }

    /// A line of text.
    pub fn line(&mut self, text: &str) {
        self.drawn_lines = 0;
        write_out(&format!("{text}\n"));
    }

    /// Shows the state of the network and the traffic of its nodes until `end` has its result.
    pub async fn watch<T>(&mut self, view: &View<'_>, nodes: &[Node], end: impl Future<Output = T>) -> T {
        let mut end = std::pin::pin!(end);
        loop {
            let traffic = self.meter.read(join_all(nodes.iter().map(Node::packets)).await, Instant::now());
            self.show(view, &traffic);
            tokio::select! {
                result = &mut end => return result,
                () = tokio::time::sleep(REDRAW), if self.terminal => {}
            }
        }
    }

    /// The table on a terminal, one line in a pipe.
    fn show(&mut self, view: &View<'_>, traffic: &Traffic) {
        if !self.terminal {
            let total: Decimal = view.rewards.values().fold(Decimal::zero(), |sum, reward| sum + *reward);
            self.line(&format!(
                "epoch {} at height {}: {} nodes, {} with a role, last rewards {} NYM; {traffic}{}",
                view.epoch,
                view.height,
                view.nodes.len(),
                view.roles.len(),
                in_nym(total),
                view.quorum.map(|quorum| format!("; {}", standing(quorum))).unwrap_or_default()
            ));
            return;
        }
        let text = table(view, traffic);
        let lines = text.lines().count();
        let erase = if self.drawn_lines > 0 { format!("\x1b[{}A\x1b[J", self.drawn_lines) } else { String::new() };
        write_out(&format!("{erase}{text}\n"));
        self.drawn_lines = lines;
    }
}

impl Default for Screen {
    fn default() -> Self {
        Self::new()
    }
}

/// A step that is done: a line, before anything is drawn.
pub fn print_step(step: &Step) {
    let mark = if step.ok { "ok" } else { "FAILED" };
    write_out(&format!("{mark:>6}  {:<24} {:>7.2} s  {}\n", step.name, step.seconds, step.detail));
}

fn table(view: &View<'_>, traffic: &Traffic) -> String {
    let chain = format!("epoch {} · height {} · RPC {} · stop with Ctrl-C", view.epoch, view.height, view.rpc);
    let footer = [Some(traffic.to_string()), view.quorum.map(standing), Some(chain)];
    let mut table = Table::new();
    table.load_preset(NOTHING).set_header(["node", "owner", "role", "stake, NYM", "last reward, NYM"]);
    for column in [0, 3, 4] {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    for node in view.nodes {
        let node_id = node.bond_information.node_id;
        let stake = node.rewarding_details.operator + node.rewarding_details.delegates;
        table.add_row([
            node_id.to_string(),
            shortened(node.bond_information.owner.as_str()),
            view.roles.get(&node_id).map_or("-", |role| role_name(*role)).to_owned(),
            in_nym(stake),
            view.rewards.get(&node_id).map_or_else(|| "-".to_owned(), |reward| in_nym(*reward)),
        ]);
    }
    fitted(&table.to_string(), footer.into_iter().flatten())
}

/// The whole footer, wrapped, below as many rows of the table as there is room for.
fn fitted(table: &str, footer: impl IntoIterator<Item = String>) -> String {
    let footer: Vec<_> = footer.into_iter().flat_map(|text| wrapped(&text)).collect();
    let mut lines: Vec<_> = table.lines().map(str::to_owned).collect();
    if lines.len() + footer.len() > LINES {
        let hidden = lines.split_off(LINES.saturating_sub(footer.len() + 1)).len();
        lines.push(format!("… and {hidden} more nodes"));
    }
    [lines, footer].concat().join("\n")
}

fn wrapped(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < COLUMNS => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// The two ends of an address tell it apart, and leave room on a terminal of 80 columns.
fn shortened(address: &str) -> String {
    match (address.get(..6), address.get(address.len().saturating_sub(5)..)) {
        (Some(begin), Some(end)) => format!("{begin}…{end}"),
        _ => address.to_owned(),
    }
}

fn standing(quorum: Standing) -> String {
    let keys = match quorum.generation {
        Some(epoch) => format!("keys of epoch {epoch} in service"),
        None => "no keys in service".to_owned(),
    };
    let silent = match quorum.signers - quorum.answering {
        0 => String::new(),
        silent => format!(" ({silent} silent)"),
    };
    format!(
        "{} signers{silent}, {keys}{}, {} ticketbooks sold, {} tickets spent",
        quorum.signers,
        if quorum.ceremony { ", a ceremony runs" } else { "" },
        quorum.deposits,
        quorum.spent
    )
}

fn role_name(role: Role) -> &'static str {
    match role {
        Role::EntryGateway => "entry",
        Role::ExitGateway => "exit",
        Role::Layer1 => "layer 1",
        Role::Layer2 => "layer 2",
        Role::Layer3 => "layer 3",
        Role::Standby => "standby",
    }
}

/// Base units as NYM with two decimals.
fn in_nym(amount: Decimal) -> String {
    let units = amount.to_uint_floor().u128();
    format!("{}.{:02}", units / 1_000_000, units % 1_000_000 / 10_000)
}

/// A closed pipe is no reason to stop the network.
pub fn write_out(text: &str) {
    let mut out = io::stdout().lock();
    let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hundreds_of_nodes_and_every_drop_reason_fit_a_terminal() {
        let reasons = nym_node::DropReason::ALL.map(|reason| format!("1000000 {}", reason.name()));
        let text = fitted(&"a node\n".repeat(241), [reasons.join(", ")]);
        assert_eq!(text.lines().count(), LINES);
        assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{text}");
        assert!(text.replace('\n', " ").ends_with(&reasons.join(", ")), "{text}");
        assert!(text.contains(&format!("and {} more", 241 - text.matches("a node").count())), "{text}");
    }

    #[test]
    fn amounts_are_shown_in_nym() {
        assert_eq!(in_nym(Decimal::from_ratio(1_234_567_u128, 1_u128)), "1.23");
        assert_eq!(in_nym(Decimal::zero()), "0.00");
    }
}
