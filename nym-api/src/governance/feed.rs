//! The pending proposals as an Atom feed (RFC 4287). All of its text has the type `text`, so readers show markup as it is written.

use atom_syndication::{Content, Entry, Feed, FixedDateTime, Person, Text};
use nym_files::{escape, format_time, shorten};
use nym_io::clock::SECONDS_PER_DAY;

use super::listing::{self, Listing};

/// Characters of a title, which has room for the longest summary, of an entry's effects, and of the proposer's text.
const MAX_TITLE: usize = 1400;
const MAX_EFFECTS: usize = 4000;
const MAX_DESCRIPTION: usize = 1024;

/// `scope` makes the IDs unique among networks.
pub(super) fn write(listing: &Listing, scope: &str, network_name: &str) -> String {
    let id = format!("urn:nym:governance:{}", id_part(scope));
    let mut entries = Vec::from_iter(listing.entries.iter().map(|entry| proposal_entry(&id, entry)));
    entries.extend((!listing.gaps.is_empty()).then(|| gap_entry(&id, listing)));
    let state = match (listing.gaps.is_empty(), listing.entries.len()) {
        (false, _) => "The list is incomplete".to_owned(),
        (true, 0) => "No proposal is pending".to_owned(),
        (true, count) => format!("Pending proposals: {count}"),
    };
    let feed = Feed {
        title: Text::plain(format!("Governance of the Nym network {}", line(network_name, MAX_TITLE))),
        subtitle: Some(Text::plain(format!("{state} (read at {})", format_time(listing.time)))),
        updated: date(listing.time),
        authors: vec![Person { name: "nym-api".to_owned(), ..Person::default() }],
        id,
        entries,
        ..Feed::default()
    };
    feed.to_string()
}

/// The state is part of the ID, because readers do not announce a changed entry again.
fn proposal_entry(feed_id: &str, listing::Entry { proposal, since }: &listing::Entry) -> Entry {
    // Each is shortened alone, so that long ones cannot push another out.
    let max_chars = MAX_EFFECTS / proposal.actions.len().max(1);
    let mut lines = vec!["Its effect, derived from its messages:".to_owned()];
    lines.extend(proposal.actions.iter().map(|action| format!("- {}", line(action, max_chars))));
    lines.extend(
        proposal
            .reaches_stakes
            .then(|| "It can reach stakes. If you oppose it, undelegate or unbond before it takes effect.".to_owned()),
    );
    lines.push(format!("Check it with: {}", proposal.command()));
    if !proposal.description.is_empty() {
        lines.push(format!("The proposer's own words, unverified: {}", line(&proposal.description, MAX_DESCRIPTION)));
    }
    let id = format!("{feed_id}:{}:{}", id_part(&proposal.name), proposal.state);
    entry(id, &proposal.summary(), *since, lines.join("\n"))
}

/// Its ID changes daily, so a reader is told once a day for as long as reads fail.
fn gap_entry(feed_id: &str, listing: &Listing) -> Entry {
    let title = "This list is incomplete: proposals may be missing, or no longer pending";
    let reasons = line(&listing.gaps.join("; "), MAX_EFFECTS);
    let content = format!("{reasons}\nCheck it with: nym-cli quorum proposals");
    entry(format!("{feed_id}:incomplete:{}", listing.time / SECONDS_PER_DAY), title, listing.time, content)
}

fn entry(id: String, title: &str, updated: u64, content: String) -> Entry {
    let content = Content { value: Some(content), content_type: Some("text".to_owned()), ..Content::default() };
    let title = Text::plain(line(title, MAX_TITLE));
    Entry { id, title, updated: date(updated), content: Some(content), ..Entry::default() }
}

/// One line that XML can hold. Besides control characters, it forbids the last two code points of the basic plane.
fn line(text: &str, max_chars: usize) -> String {
    shorten(&escape(text), max_chars).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

fn id_part(text: &str) -> String {
    text.replace(|character: char| !character.is_ascii_alphanumeric(), "-")
}

fn date(unix_seconds: u64) -> FixedDateTime {
    FixedDateTime::parse_from_rfc3339(&format_time(unix_seconds)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use nym_governance::PendingProposal;

    use super::{listing, proposal_entry};

    #[test]
    fn long_actions_do_not_hide_one_between_them() {
        let offer = "mixnet: offer its administration to an account (admin: n1x)";
        let mut actions = vec![format!("send 1 nym to {}", "x".repeat(350)); 15];
        actions.insert(8, offer.to_owned());
        let proposal = PendingProposal { actions, ..PendingProposal::default() };
        let entry = proposal_entry("feed", &listing::Entry { proposal, since: 0 });
        assert!(entry.title.contains(offer), "{entry:?}");
        assert!(entry.content.and_then(|content| content.value).is_some_and(|text| text.contains(offer)));
    }
}
