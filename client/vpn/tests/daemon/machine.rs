//! The user's machine: namespaces for network and mounts, with two lines to the internet of which it uses one.

use std::process::{Output, Stdio};

use mixnet_rig::vpn::Mint;
use nym_ecash::{EcashDay, TicketType};
use nym_network::Network;
use nym_ticketbooks::Store;
use nym_vpnc::gateways::{Choice, Wish};
use nym_vpnc::{Home, ProxySettings, Settings, TICKETS};
use serde_json::Value;
pub use test_support::in_time as soon;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::daemon::internet::{API, ENTRY, FRONT, here};

pub const ORIGINAL_DNS: &str = "nameserver 192.168.1.1";
const TYPES: [TicketType; 3] = [TicketType::V1WireguardEntry, TicketType::V1WireguardExit, TicketType::V1MixnetEntry];

pub struct Machine {
    pub home: Home,
    pub daemon: Option<Child>,
    first: Child,
}

/// tcpdump on both lines.
pub struct Capture(Child);

impl Machine {
    pub async fn new(ticket_bytes: Option<u64>) -> Self {
        let mut first = Command::new("unshare");
        first.args(["--net", "--mount", "sh", "-c", "echo; exec sleep infinity"]).stdout(Stdio::piped());
        let mut first = first.kill_on_drop(true).spawn().unwrap();
        first.stdout.as_mut().unwrap().read_u8().await.unwrap();
        let (home, pid) = (Home::open("/run/daemon".as_ref()).unwrap(), first.id().unwrap());
        let machine = Self { home, daemon: None, first };
        // Copies, because other users may not be able to reach the build.
        let programs = [env!("CARGO_BIN_EXE_nym-vpnc"), env!("CARGO_BIN_EXE_nym-vpnd")].join(" ");
        here(&format!(
            "install -D -t /run/bin {programs}; echo +0 >/run/clock
            for n in 1 2; do
                ip link add line-$n up type veth peer name wire-$n netns {pid}
                ip address add 192.168.$n.1/24 dev line-$n; ip address add 2001:db8:$n::1/64 dev line-$n nodad
            done"
        ))
        .await;
        let script = format!(
            "ip link set lo up; sysctl -qw net.ipv4.conf.all.rp_filter=1
            for n in 1 2; do
                ip link set wire-$n up
                ip address add 192.168.$n.2/24 dev wire-$n; ip address add 2001:db8:$n::2/64 dev wire-$n nodad
            done
            ip route add default via 192.168.1.1; ip route add default via 2001:db8:1::1
            echo '{ORIGINAL_DNS}' >resolv.machine; mount --bind resolv.machine /etc/resolv.conf
            printf '{API} api.example\\n{FRONT} front.example\\n' >hosts; mount --bind hosts /etc/hosts"
        );
        machine.run(&script).await;

        let mut network = Network::local("http://127.0.0.1:1", "http://api.example:8000/").unwrap();
        network.details.nym_api_urls.as_mut().unwrap()[0].front_hosts = Some(vec!["front.example".to_owned()]);
        let env_file = machine.home.path("test.env");
        network.write_env_file(&env_file).unwrap();
        let [entry, exit] = ["CH", "JP"].map(|country| Wish::Country(country.to_owned()));
        let (gateways, proxy) = (Choice { entry, exit, allow_related: false }, ProxySettings::default());
        let settings = Settings { env_file: Some(env_file), ticket_bytes, gateways, proxy, ..Settings::default() };
        machine.home.store(&settings).unwrap();
        machine
    }

    pub async fn give(&self, mint: &Mint, tickets: [u64; 3]) {
        let store = Store::open(&self.home.path(TICKETS)).await.unwrap();
        let today = EcashDay::containing(nyxd_client::machine_time()).unwrap();
        for (kind, tickets) in TYPES.into_iter().zip(tickets).filter(|(_, tickets)| *tickets > 0) {
            let (bundle, revision) = mint.bundle(kind);
            store.import_bundle(&bundle, revision, 0..tickets, today).await.unwrap();
        }
        store.close().await;
    }

    pub fn command(&self, script: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--mount", "--target", &self.first.id().unwrap().to_string(), "sh", "-ec"]);
        command.arg(format!("cd /run; {script}")).env_clear().env("PATH", "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    pub async fn output(&self, script: &str) -> Output {
        soon(self.command(script).output()).await.unwrap()
    }

    pub async fn run(&self, script: &str) -> String {
        let output = self.output(script).await;
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    /// Returns what it has complained of.
    pub async fn fails(&self, script: &str, code: i32) -> String {
        let output = self.output(script).await;
        assert_eq!(output.status.code(), Some(code), "{script}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    pub async fn vpnc(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("nym-vpnc --json {line}")).await).unwrap()
    }

    /// Its clock is ahead by what `/run/clock` says. The group with the number 1 may control it.
    pub async fn start_daemon(&mut self) {
        self.start_daemon_with("").await;
    }

    pub async fn start_daemon_with(&mut self, options: &str) {
        let clock = "LD_PRELOAD=$(faketime -m now printenv LD_PRELOAD) FAKETIME_TIMESTAMP_FILE=/run/clock \
                     FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1";
        let script =
            format!("exec env {clock} nym-vpnd --folder daemon --group $(getent group 1 | cut -d: -f1) {options}");
        self.daemon = Some(self.command(&script).spawn().unwrap());
        self.run("until [ -S nym-vpn.sock ] && nym-vpnc status 2>&1; do sleep 0.05; done").await;
    }

    pub async fn kill_daemon(&mut self) {
        self.daemon.take().unwrap().kill().await.unwrap();
    }

    /// Waits for a status with these words, and returns it.
    pub async fn sees(&self, words: &str) -> String {
        self.run(&format!("until nym-vpnc status | tee status | grep -q '{words}'; do sleep 0.05; done; cat status"))
            .await
    }

    pub async fn gets_through(&self) {
        self.run("until curl -sf -m 3 web.example.com; do sleep 0.1; done").await;
    }

    /// Moves to the second line, and loses the first.
    pub async fn change_line(&self) {
        self.run("ip route replace default via 192.168.2.1; ip address flush dev wire-1").await;
    }

    /// Tickets for entries, for exits and for the mixnet.
    pub async fn left(&self) -> [u64; 3] {
        let summary = self.vpnc("account summary").await;
        TYPES.map(|kind| {
            let books = summary["ticketbooks"].as_array().unwrap().iter().filter(|book| book["type"] == kind.name());
            books.map(|book| book["tickets_left"].as_u64().unwrap()).sum()
        })
    }

    /// All that the daemon changes.
    pub async fn configuration(&self) -> String {
        let routes = "ip rule; ip -6 rule; ip route show table all | grep -v '^local fe80'";
        self.run(&format!("{routes}; nft list ruleset; cat /etc/resolv.conf; sysctl net.ipv4.conf.all.src_valid_mark"))
            .await
    }

    /// Records what leaves for anybody but the entry, the directory and its front, and all DNS.
    pub async fn capture(&self) -> Capture {
        let from_machine = "(src host 192.168.1.2 or src host 192.168.2.2)";
        let allowed = format!(
            "{from_machine} and (dst host {ENTRY} or ((dst host {API} or dst host {FRONT}) and tcp port 8000))"
        );
        let neighbours = "arp or (icmp6 and ip6[40] >= 133 and ip6[40] <= 136) or dst host ff02::16";
        let filter = format!("host 127.9.9.9 or (outbound and (port 53 or not (({allowed}) or {neighbours})))");
        let script = format!("exec tcpdump -Z root -i any -nl --immediate-mode '{filter}'");
        let mut tcpdump = self.command(&script).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut said = BufReader::new(tcpdump.stderr.as_mut().unwrap()).lines();
        while !soon(said.next_line()).await.unwrap().unwrap().contains("listening on") {}
        let mut output = tcpdump.stdout.take().unwrap();
        tokio::spawn(
            async move { tokio::io::copy(&mut output, &mut tokio::fs::File::create("/run/capture").await?).await },
        );
        Capture(tcpdump)
    }
}

impl Capture {
    /// So far. A last packet, which the capture has to show, proves that it works.
    pub async fn leaks(self) -> String {
        let pid = self.0.id().unwrap();
        here(&format!(
            "nsenter --net --target {pid} ping -c 1 -W 1 -I lo 127.9.9.9 >/dev/null
            until grep -q 127.9.9.9 /run/capture; do sleep 0.05; done; grep ' wire-' /run/capture | head -n 20"
        ))
        .await
    }
}
