//! `localnet client`: messages and replies by hand, on a localnet that runs.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use futures::StreamExt;
use nym_ecash::TicketType;
use nym_files::Secret;
use nym_network::NymNetworkDetails;
use nym_program::{Exit, Format};
use nym_sdk::mixnet::{
    AnonymousSenderTag, InputMessage, MixnetClient, MixnetClientBuilder, MixnetClientStorage, MixnetMessageSender,
    ReconstructedMessage, StoragePaths, TransmissionLane, resolve_recipient,
};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::timeout;
use url::Url;

use crate::error::LocalnetError;
use crate::network::USUAL_NYM_API;
use crate::program::client_of;

const HELP: &str = "\
send ADDRESS TEXT   send a message to an address, a registered name or `me`
reply NUMBER TEXT   reply to the anonymous sender of a received message
wait NUMBER         wait up to a minute for that message
quit                exit";
/// How long a message, or the network's description, is waited for.
const PATIENCE: Duration = Duration::from_secs(60);
/// How many of the latest messages can be answered.
const ANSWERABLE: usize = 10_000;

/// Send and receive messages on a running localnet, interactively or from a pipe.
#[derive(Clone, Debug, Args)]
#[command(after_help = HELP)]
pub struct Prompt {
    /// URL of a signer to fetch the network details from [default without an env file: http://127.0.0.1:8000/].
    #[arg(long, value_name = "URL")]
    signer: Option<Url>,

    /// The localnet's env file. Ignored with `--signer`.
    #[arg(long, value_name = "FILE", env = "LOCALNET_ENV_FILE")]
    env_file: Option<PathBuf>,

    /// Store the client's keys here, so that its address stays the same between runs.
    #[arg(long, value_name = "DIR")]
    folder: Option<PathBuf>,

    /// Mnemonic of a test account that buys a ticketbook to pay the gateway. Needed with `--enforce-zk-nyms`. The first
    /// purchase takes half an epoch, at most 30 minutes.
    #[arg(long, value_name = "MNEMONIC")]
    pay_with: Option<Secret>,

    /// Buy without the random wait, so that a gateway could tell the account.
    #[arg(long, env = nym_ticketbooks::BUY_NOW, value_parser = clap::builder::FalseyValueParser::new())]
    now: bool,
}

struct Session {
    output: Format,
    client: MixnetClient,
    network: NymNetworkDetails,
    /// How many messages have come; they are numbered from 1.
    received: u64,
    /// By the number of their message.
    senders: BTreeMap<u64, AnonymousSenderTag>,
}

impl Prompt {
    /// Does what standard input says until it ends. `Ok(false)` means that a line from a pipe has failed; at a terminal a
    /// mistake is named, and the prompt comes again.
    ///
    /// # Errors
    /// No localnet runs, or the client cannot connect.
    pub async fn run(&self, output: Format) -> Result<bool, LocalnetError> {
        let mut session = self.connect(output).await?;
        let address = session.client.nym_address().to_string();
        output.print(format!("this is {address}"), &json!({ "address": address }));
        let is_terminal = io::stdin().is_terminal();
        let on_terminal = |text: &str| {
            if is_terminal {
                let _closed = io::stderr().write_all(text.as_bytes());
            }
        };
        on_terminal(&format!("{HELP}\n"));
        let mut lines = input();
        let held = loop {
            on_terminal("> ");
            tokio::select! {
                line = lines.recv() => {
                    let Some(line) = line.filter(|line| line.trim() != "quit") else { break true };
                    if let Err(mistake) = session.execute(&line).await {
                        output.fail(mistake.as_ref(), Exit::Other);
                        if !is_terminal {
                            break false;
                        }
                    }
                }
                message = session.client.next() => {
                    on_terminal("\r");
                    session.show(&message.ok_or(nym_sdk::Error::MessageSendingFailure)?);
                }
            }
        };
        session.client.disconnect().await;
        Ok(held)
    }

    async fn connect(&self, output: Format) -> Result<Session, LocalnetError> {
        let signer = self.signer.as_ref().map_or(USUAL_NYM_API, Url::as_str);
        let network = match self.env_file.as_ref().filter(|_| self.signer.is_none()) {
            Some(file) => nym_network::Network::read_env_file(file)?.details,
            None => described_by(signer).await.map_err(|error| LocalnetError::NotRunning {
                signer: signer.to_owned(),
                reason: nyxd_client::innermost(&error),
            })?,
        };
        let builder = client_of(network.clone(), nym_sdk::config::Traffic::default());
        let client = match &self.folder {
            Some(folder) => {
                let storage = StoragePaths::new_from_dir(folder)?.initialise_default_persistent_storage().await?;
                self.enter(builder.set_storage(storage)).await?
            }
            None => self.enter(builder).await?,
        };
        Ok(Session { output, client, network, received: 0, senders: BTreeMap::new() })
    }

    async fn enter(
        &self,
        builder: MixnetClientBuilder<impl MixnetClientStorage>,
    ) -> Result<MixnetClient, LocalnetError> {
        let client = builder.credentials_mode(self.pay_with.is_some()).build()?;
        if let Some(words) = &self.pay_with {
            let buyer = client.create_bandwidth_client(words.expose().into(), TicketType::V1MixnetEntry).await?;
            if self.now { buyer.acquire_now().await } else { buyer.acquire().await }?;
        }
        Ok(client.connect_to_mixnet().await?)
    }
}

impl Session {
    async fn execute(&mut self, line: &str) -> Result<(), Box<dyn std::error::Error>> {
        let (command, rest) = first_word(line);
        let (target, text) = first_word(rest);
        let number = || target.parse::<u64>().map_err(|_| format!("'{target}' is not the number of a message"));
        match command {
            "" => {}
            "help" => self.output.print(HELP, &json!({ "help": HELP })),
            "send" if target == "me" => {
                self.client.send_plain_message(*self.client.nym_address(), text).await?;
                self.wait_for(self.received + 1).await?;
            }
            "send" => {
                let address = resolve_recipient(target, &self.network).await?;
                self.client.send_plain_message(address, text).await?;
            }
            "reply" => {
                let unknown = || format!("message {target} has not arrived, or has no reply blocks (SURBs)");
                let sender = *self.senders.get(&number()?).ok_or_else(unknown)?;
                self.client
                    .try_send(InputMessage::new_reply(sender, text.into(), TransmissionLane::General, None))
                    .await?;
            }
            "wait" => self.wait_for(number()?).await?,
            _ => return Err(format!("unknown command '{command}': use send, reply, wait, help or quit").into()),
        }
        Ok(())
    }

    async fn wait_for(&mut self, number: u64) -> Result<(), String> {
        while self.received < number {
            let message = timeout(PATIENCE, self.client.next()).await.ok().flatten();
            self.show(&message.ok_or_else(|| format!("message {number} did not arrive"))?);
        }
        Ok(())
    }

    fn show(&mut self, message: &ReconstructedMessage) {
        self.received += 1;
        self.senders.extend(message.sender_tag.map(|sender| (self.received, sender)));
        if self.senders.len() > ANSWERABLE {
            self.senders.pop_first();
        }
        let note = if message.sender_tag.is_some() { " (can be answered)" } else { "" };
        let (number, text) = (self.received, String::from_utf8_lossy(&message.message));
        let json = json!({ "message": number, "text": text, "can_be_answered": message.sender_tag.is_some() });
        // Quoted and escaped: a stranger's bytes must not steer the terminal.
        self.output.print(format!("message {number}{note}: {text:?}"), &json);
    }
}

async fn described_by(signer: &str) -> reqwest::Result<NymNetworkDetails> {
    #[derive(Deserialize)]
    struct Answer {
        network: NymNetworkDetails,
    }
    let url = format!("{}/v1/network/details", signer.trim_end_matches('/'));
    let answer = reqwest::Client::builder().no_proxy().timeout(PATIENCE).build()?.get(url).send().await?;
    Ok(answer.error_for_status()?.json::<Answer>().await?.network)
}

fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(' ').unwrap_or((text, ""))
}

/// The lines of standard input. A thread reads them: a task would hold up the end of the runtime.
fn input() -> mpsc::Receiver<String> {
    let (sender, lines) = mpsc::channel(1);
    std::thread::spawn(move || {
        io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.blocking_send(line))
    });
    lines
}
