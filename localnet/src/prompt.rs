//! `localnet client`: messages and replies by hand, on a localnet that runs.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal},
    path::PathBuf,
    time::Duration,
};

use clap::Args;
use futures::StreamExt;
use nym_ecash::TicketType;
use nym_keyfiles::Secret;
use nym_network::NymNetworkDetails;
use nym_sdk::mixnet::{AnonymousSenderTag, MixnetClient, MixnetMessageSender, ReconstructedMessage};
use serde::Deserialize;
use tokio::{sync::mpsc, time::timeout};
use url::Url;

use crate::{
    error::LocalnetError,
    program::{client_of, write_out},
};

const HELP: &str = "\
send ADDRESS TEXT   a message that can be answered; the address `me` is this client's
reply NUMBER TEXT   answers the message with this number, without knowing its sender
wait NUMBER         waits until the message with this number has come, a minute at most
quit                or the end of the input";
/// How long a message, or the network's description, is waited for.
const PATIENCE: Duration = Duration::from_secs(60);
/// How many of the latest messages can be answered.
const ANSWERABLE: usize = 10_000;

/// A client with a prompt, on a localnet that runs. It reads from a pipe, too.
#[derive(Clone, Debug, Args)]
#[command(after_help = HELP)]
pub struct Prompt {
    /// A signer of the localnet, which is asked for the network's description.
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8000/")]
    signer: Url,

    /// The localnet's env file, instead of asking a signer.
    #[arg(long, value_name = "FILE", conflicts_with = "signer")]
    env_file: Option<PathBuf>,

    /// Buy a ticketbook with the test account of these words, and pay the gateway: for `--enforce-zk-nyms`.
    #[arg(long, value_name = "WORDS")]
    pay_with: Option<Secret>,
}

struct Session {
    client: MixnetClient,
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
    pub async fn run(&self) -> Result<bool, LocalnetError> {
        let mut session = Session { client: self.connect().await?, received: 0, senders: BTreeMap::new() };
        write_out(&format!("this is {}\n", session.client.nym_address()));
        let is_terminal = io::stdin().is_terminal();
        let on_terminal = |text: &str| write_out(if is_terminal { text } else { "" });
        on_terminal(&format!("{HELP}\n"));
        let mut lines = input();
        let held = loop {
            on_terminal("> ");
            tokio::select! {
                line = lines.recv() => {
                    let Some(line) = line.filter(|line| line.trim() != "quit") else { break true };
                    if let Err(mistake) = session.execute(&line).await {
                        write_out(&format!("error: {mistake}\n"));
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

    async fn connect(&self) -> Result<MixnetClient, LocalnetError> {
        let network = match &self.env_file {
            Some(file) => nym_network::Network::read_env_file(file)?.details,
            None => described_by(&self.signer).await.map_err(|error| LocalnetError::NotRunning {
                signer: self.signer.to_string(),
                reason: nyxd_client::innermost(&error),
            })?,
        };
        let client = client_of(network).credentials_mode(self.pay_with.is_some()).build()?;
        if let Some(words) = &self.pay_with {
            client.create_bandwidth_client(words.expose().into(), TicketType::V1MixnetEntry).await?.acquire().await?;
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
            "help" => write_out(&format!("{HELP}\n")),
            "send" if target == "me" => {
                self.client.send_plain_message(*self.client.nym_address(), text).await?;
                self.wait_for(self.received + 1).await?;
            }
            "send" => {
                let address = target.parse().map_err(|error| format!("'{target}' is no address: {error}"))?;
                self.client.send_plain_message(address, text).await?;
            }
            "reply" => {
                let unknown = || format!("message {target} has not come, or came without reply blocks");
                self.client.send_reply(*self.senders.get(&number()?).ok_or_else(unknown)?, text).await?;
            }
            "wait" => self.wait_for(number()?).await?,
            _ => return Err(format!("'{command}' is no command: there are send, reply, wait, help and quit").into()),
        }
        Ok(())
    }

    async fn wait_for(&mut self, number: u64) -> Result<(), String> {
        while self.received < number {
            let message = timeout(PATIENCE, self.client.next()).await.ok().flatten();
            self.show(&message.ok_or_else(|| format!("message {number} has not come"))?);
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
        // Quoted and escaped: a stranger's bytes must not steer the terminal.
        write_out(&format!("message {}{note}: {:?}\n", self.received, String::from_utf8_lossy(&message.message)));
    }
}

async fn described_by(signer: &Url) -> reqwest::Result<NymNetworkDetails> {
    #[derive(Deserialize)]
    struct Answer {
        network: NymNetworkDetails,
    }
    let url = format!("{}/v1/network/details", signer.as_str().trim_end_matches('/'));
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
