//! A chain that can stand still, die and come back: `nyxlet` as a process.

use std::path::{Path, PathBuf};
use std::time::Duration;

use localnet::{Process, beside, free_port};
use nyxd_client::{Config, QueryClient};
use serde_json::{Value, json};
use url::Url;

use crate::processes::network::eventually;

pub struct Chain {
    pub process: Option<Process>,
    folder: PathBuf,
    port: u16,
}

impl Chain {
    pub async fn start(folder: &Path) -> Self {
        let mut chain = Self { process: None, folder: folder.to_owned(), port: free_port().unwrap() };
        chain.restart().await;
        chain
    }

    pub fn url(&self) -> Url {
        format!("http://127.0.0.1:{}/", self.port).parse().unwrap()
    }

    pub fn process(&self) -> &Process {
        self.process.as_ref().unwrap()
    }

    pub async fn kill(&mut self) {
        self.process.take().unwrap().kill().await;
    }

    /// Starts it again on what its last run left.
    pub async fn restart(&mut self) {
        let (home, rpc) = (self.folder.join("chain"), format!("127.0.0.1:{}", self.port));
        // The clock goes on though nobody sends: signers wait for their turn by it.
        let arguments = ["--home", home.to_str().unwrap(), "--rpc", &rpc, "--block-time", "0.5", "--mixed-mining"];
        let log = self.folder.join("chain.log");
        self.process = Some(Process::start(&beside("nyxlet").unwrap(), &arguments, &log).unwrap());
        let queries = QueryClient::connect(Config::new(self.url())).unwrap();
        eventually("an answer of the chain", async || queries.block_time(None).await.is_ok()).await;
    }

    /// Moves its clock on.
    pub async fn warp(&self, by: Duration) {
        self.call("nyxlet_warp", json!({"seconds": by.as_secs_f64()})).await;
        // For so long signers go by the time that they heard last.
        tokio::time::sleep(Duration::from_millis(300)).await;
    }

    /// One request to its RPC.
    pub async fn call(&self, method: &str, params: Value) -> Value {
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let request = reqwest::Client::new().post(self.url()).header("content-type", "application/json");
        let text = request.body(body.to_string()).send().await.unwrap().text().await.unwrap();
        let answer: Value = serde_json::from_str(&text).unwrap();
        assert!(answer["error"].is_null(), "{method}: {answer}");
        answer["result"].clone()
    }
}
