//! A user's network namespace, and the line to it: two TUN devices with a relay between them, because not every kernel has netem.
//! TCP on it uses CUBIC, whatever the machine's default.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;
use tun_rs::{DeviceBuilder, SyncDevice};

/// A packet that would wait longer than this and than a round trip is dropped.
const QUEUE: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(120);

pub struct Line {
    pub name: &'static str,
    pub round_trip_ms: u64,
    /// A packet arrives up to so much earlier or later, and so may overtake others.
    pub jitter_ms: u64,
    /// In each direction.
    pub loss: f64,
    /// The user's device has it. Longer packets towards the user are dropped without ICMP.
    pub mtu: usize,
    /// Down and up. With infinite rates the line is a veth pair, without delay or loss.
    pub megabits: [f64; 2],
    pub addressing: Addressing,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Addressing {
    Direct,
    Ipv6Only,
    /// A private address. Ports are translated at random.
    Nat,
}

/// The namespace ends with its first process, and the line with it.
pub struct User {
    pub is_ipv6: bool,
    pid: u32,
    _first: Program,
    device: String,
}

/// It is killed when this is dropped.
pub struct Program {
    child: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Line {
    pub async fn connect(&self) -> Result<User> {
        let mut first =
            Program::start(Command::new("unshare").args(["--net", "sh", "-c", "echo; exec sleep infinity"]))?;
        first.line().await?;
        let (pid, near, mtu) = (first.child.id().context("no namespace")?, self.name.to_owned(), self.mtu);
        let open = |name: &str| {
            DeviceBuilder::new().name(name).inherit_enable_state().build_sync().map(Arc::new).context("no TUN device")
        };
        let relayed = self.megabits[0].is_finite().then(|| anyhow::Ok((open(&near)?, open("user")?))).transpose()?;
        if relayed.is_none() {
            shell(Command::new("sh"), &format!("ip link add {near} type veth peer name user")).await?;
        }
        let (own, seen) = match self.addressing {
            Addressing::Direct => ("192.0.2.2", "192.0.2.2"),
            Addressing::Ipv6Only => ("2001:db8:2::2", "2001:db8:2::2"),
            Addressing::Nat => ("192.168.1.2", "192.0.2.2"),
        };
        let is_ipv6 = self.addressing == Addressing::Ipv6Only;
        let ip = if is_ipv6 { "ip -6" } else { "ip" };
        let mut outer = format!(
            "ip link set user netns {pid}; ip link set {near} up; {ip} route add {seen} dev {near} congctl cubic"
        );
        if own != seen {
            // The line ends at a router in a namespace of its own, which has the address that servers see.
            outer = format!(
                "ip netns add router; ip link set {near} netns router
                ip link add {near} type veth peer name wan netns router; {outer}
                ip netns exec router sh -ec 'ip link set {near} up; ip link set wan up; ip address add {seen} dev wan
                    ip route add {own} dev {near}; ip route add default dev wan; echo 1 >/proc/sys/net/ipv4/ip_forward'
                ip netns exec router nft 'add table ip nat; add chain ip nat out {{ type nat hook postrouting priority 100; }}; \
                    add rule ip nat out oif wan masquerade random'"
            );
        }
        shell(Command::new("sh"), &outer).await?;
        let user = User { is_ipv6, pid, _first: first, device: near };
        let inner = format!(
            "ip link set lo up; ip link set user mtu {mtu} up; ip address add {own} dev user; \
             {ip} route add default dev user congctl cubic"
        );
        shell(user.command("sh".as_ref()), &inner).await?;
        if let Some((outside, inside)) = relayed {
            self.relay(outside.clone(), inside.clone(), self.megabits[0]);
            self.relay(inside, outside, self.megabits[1]);
        }
        Ok(user)
    }

    /// One direction. Its threads end when the device is deleted.
    fn relay(&self, from: Arc<SyncDevice>, to: Arc<SyncDevice>, megabits: f64) {
        let (round_trip, loss, mtu) = (Duration::from_millis(self.round_trip_ms), self.loss, self.mtu);
        let jitter = Duration::from_millis(self.jitter_ms);
        let (travelling, arriving) = mpsc::channel::<(Instant, Vec<u8>)>();
        thread::spawn(move || {
            let (mut packet, mut busy_until, mut rng) =
                ([0; 2048], Instant::now(), StdRng::seed_from_u64(megabits.to_bits()));
            while let Ok(len) = from.recv(&mut packet) {
                let now = Instant::now();
                if len <= mtu && busy_until <= now + QUEUE.max(round_trip) && !rng.gen_bool(loss) {
                    busy_until = busy_until.max(now) + Duration::from_micros(8 * len as u64).div_f64(megabits);
                    let delay = round_trip / 2 - jitter + jitter.mul_f64(rng.gen_range(0.0..2.0));
                    let _ = travelling.send((busy_until + delay, packet[..len].to_vec()));
                }
            }
        });
        thread::spawn(move || {
            let mut waiting = BinaryHeap::<Reverse<(Instant, Vec<u8>)>>::new();
            loop {
                let pause = waiting.peek().map(|Reverse((due, _))| due.saturating_duration_since(Instant::now()));
                match arriving.recv_timeout(pause.unwrap_or(Duration::MAX)) {
                    Ok(packet) => waiting.push(Reverse(packet)),
                    Err(RecvTimeoutError::Timeout) => drop(waiting.pop().map(|Reverse((_, packet))| to.send(&packet))),
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
        });
    }
}

impl User {
    /// Without the variables of this machine, which may name proxies.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--target", &self.pid.to_string()]).arg(program).env_clear();
        command.envs(std::env::vars_os().filter(|(name, _)| name == "PATH")).stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    pub fn start(&self, program: &Path, arguments: &[String]) -> Result<Program> {
        Program::start(self.command(program).args(arguments))
    }
}

impl Drop for User {
    fn drop(&mut self) {
        let _ = std::process::Command::new("ip").args(["link", "delete", &self.device]).status();
    }
}

impl Program {
    fn start(command: &mut Command) -> Result<Self> {
        let mut child = command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        Ok(Self { output: BufReader::new(child.stdout.take().context("no output")?).lines(), child })
    }

    pub fn pid(&self) -> Option<u32> {
        self.child.id()
    }

    pub async fn line(&mut self) -> Result<String> {
        timeout(PATIENCE, self.output.next_line()).await.context("a client is silent")??.context("a client has ended")
    }
}

pub async fn shell(mut shell: Command, script: &str) -> Result<()> {
    ensure!(shell.args(["-ec", script]).status().await?.success(), "this failed: {script}");
    Ok(())
}
