//! The node's public name and contact, which `description.toml` holds.

use clap::Args;
use nym_node::NodeFiles;
use nym_node_requests::NodeDescription;

use super::arguments::set;
use super::settings::edit;

/// Characters that a nym-api keeps of each (`docs/protocol/scores.md` §4).
const MAX_NAME: usize = 64;
const MAX_CONTACT: usize = 512;

#[derive(Clone, Debug, Args)]
pub(super) struct Naming {
    /// Public name of up to 64 characters, shown in lists of nodes; `moniker` in data/description.toml
    #[arg(long, env = "NYMNODE_NAME", value_name = "TEXT", value_parser = line::<MAX_NAME>)]
    name: Option<String>,
    /// Public contact, such as an email address; `security_contact` in data/description.toml
    #[arg(long, env = "NYMNODE_CONTACT", value_name = "TEXT", value_parser = line::<MAX_CONTACT>)]
    contact: Option<String>,
}

impl Naming {
    pub(super) fn applied_to(&self, mut description: NodeDescription) -> NodeDescription {
        set(&mut description.moniker, self.name.clone());
        set(&mut description.security_contact, self.contact.clone());
        description
    }

    /// Keeps the file's comments and other keys.
    pub(super) fn store(&self, files: &NodeFiles) -> anyhow::Result<()> {
        let given = [("moniker", &self.name), ("security_contact", &self.contact)];
        let changes = given.into_iter().filter_map(|(key, text)| Some((key.to_owned(), text.clone()?.into())));
        edit(&files.path("description.toml"), &Vec::from_iter(changes))
    }
}

fn line<const MAX: usize>(text: &str) -> Result<String, String> {
    if text.chars().count() > MAX || text.chars().any(char::is_control) {
        return Err(format!("write one line of at most {MAX} characters"));
    }
    Ok(text.trim().to_owned())
}
