//! What `run` does with a folder. It is decided before anything is written.

/// The arguments that matter for it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    pub(super) init_only: bool,
    pub(super) deny_init: bool,
    pub(super) write_changes: bool,
    pub(super) has_mnemonic: bool,
}

/// What the node's folder has.
#[derive(Clone, Copy, Debug)]
pub(super) struct FolderState {
    pub(super) has_config: bool,
    /// Only a systemd credential has the mnemonic of the node's account.
    pub(super) needs_credential: bool,
}

/// What happens to the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// There is none, and none may be created.
    Refuse,
    Create,
    /// The arguments are saved in it.
    Update,
    /// It stays as it is, and the arguments count for this start only.
    Run,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) action: Action,
    /// Whether the node serves afterwards.
    pub(super) serves: bool,
    /// Whether a wrong location or hostname is refused. An existing service only gets a warning, so that it still restarts.
    pub(super) checks_host: bool,
    /// Whether the node's account is opened. A manual `--init-only` does not get the service's credential.
    pub(super) opens_account: bool,
}

impl Plan {
    pub(super) fn new(request: Request, folder: FolderState) -> Self {
        let action = match folder.has_config {
            false if request.deny_init => Action::Refuse,
            false => Action::Create,
            true if request.write_changes => Action::Update,
            true => Action::Run,
        };
        Self {
            action,
            serves: !request.init_only,
            checks_host: request.init_only || !folder.has_config,
            opens_account: !request.init_only || request.has_mnemonic || !folder.needs_credential,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Action::{Create, Refuse, Run, Update};
    use super::*;

    #[test]
    fn the_arguments_and_the_folder_decide_the_plan() {
        for (facts, action, serves, checks_host, opens_account) in [
            ("", Create, true, true, true),
            ("write-changes", Create, true, true, true),
            ("deny-init init-only", Refuse, false, true, true),
            ("config deny-init", Run, true, false, true),
            ("config write-changes", Update, true, false, true),
            ("config write-changes init-only", Update, false, true, true),
            ("config credential", Run, true, false, true),
            ("config credential init-only", Run, false, true, false),
            ("config credential init-only mnemonic", Run, false, true, true),
        ] {
            let has = |fact| facts.split(' ').any(|given| given == fact);
            let request = Request {
                init_only: has("init-only"),
                deny_init: has("deny-init"),
                write_changes: has("write-changes"),
                has_mnemonic: has("mnemonic"),
            };
            let folder = FolderState { has_config: has("config"), needs_credential: has("credential") };
            assert_eq!(Plan::new(request, folder), Plan { action, serves, checks_host, opens_account }, "{facts}");
        }
    }
}
