//! Requests to one signer, and what its process spends on them.

use std::time::Instant;

use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt};
use test_support::process;

/// A signer's process.
pub struct LoadTarget {
    url: String,
    pid: u32,
    http: reqwest::Client,
}

/// What answering requests took.
pub struct Load<Answer = String> {
    /// What was kept of each answer.
    pub answers: Vec<Answer>,
    processor_seconds: f64,
}

impl<Answer> Load<Answer> {
    /// Requests per second of the process's own processor time.
    #[allow(clippy::cast_precision_loss, reason = "a few thousand requests")]
    pub fn per_core(&self) -> f64 {
        self.answers.len() as f64 / self.processor_seconds
    }
}

impl LoadTarget {
    /// A signer by the base URL of its API and its process.
    pub fn new(url: &str, pid: u32) -> Self {
        Self { url: url.to_owned(), pid, http: reqwest::Client::new() }
    }

    /// Posts all bodies, so many at a time; every answer must be a success. They are kept in the order of the bodies.
    pub async fn load(&self, route: &str, bodies: &[Vec<u8>], at_a_time: usize) -> Result<Load> {
        let url = format!("{}v1/ecash/{route}", self.url);
        let (processor, started) = (process::processor_seconds(self.pid)?, Instant::now());
        let answers: Vec<String> = futures::stream::iter(bodies)
            .map(|body| {
                let request = self.http.post(&url).header("content-type", "application/json").body(body.clone());
                async move {
                    let response = request.send().await?;
                    let (status, text) = (response.status(), response.text().await?);
                    ensure!(status.is_success() && !text.contains("Err"), "{route}: {status}: {text}");
                    Ok(text)
                }
            })
            .buffered(at_a_time)
            .try_collect()
            .await?;
        let processor_seconds = process::processor_seconds(self.pid)? - processor;
        let wall = started.elapsed().as_secs_f64();
        tracing::info!(
            "{route}: {} in {wall:.1} s, {processor_seconds:.1} s of the signer's processor time",
            bodies.len()
        );
        Ok(Load { answers, processor_seconds })
    }

    /// Reads the same so many times, compressed; every answer must be a success. With the milliseconds that each took.
    pub async fn read(&self, route: &str, times: usize, at_a_time: usize) -> Result<Load<f64>> {
        let (url, processor) = (format!("{}{route}", self.url), process::processor_seconds(self.pid)?);
        let answers = futures::stream::iter(0..times)
            .map(|_| async {
                let asked = Instant::now();
                let answer = self.http.get(&url).header("accept-encoding", "gzip").send().await?.error_for_status()?;
                answer.bytes().await.map(|_| asked.elapsed().as_secs_f64() * 1e3)
            })
            .buffer_unordered(at_a_time)
            .try_collect()
            .await?;
        Ok(Load { answers, processor_seconds: process::processor_seconds(self.pid)? - processor })
    }
}
