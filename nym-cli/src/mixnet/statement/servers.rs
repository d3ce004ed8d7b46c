//! Downloading statements from the network's history servers.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use futures::{StreamExt, TryStreamExt, stream};
use nym_api_requests::{ClientError, NymApiClient};
use nym_epochs::EpochError;
use nym_files::format_date;
use nym_history::export::{Days, MAX_TIME, Span};
use nym_history::{Coverage, Statement};
use nym_net::Route;
use nyxd_client::{machine_time, redacted};
use url::Url;

use super::Report;
use super::plan::{join, plan};
use crate::CliError;
use crate::output::say;

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_ROWS: usize = 500_000;
const MAX_PAGES: usize = 5000;
const PARALLEL_ACCOUNTS: usize = 4;

/// The nym-apis that have a history and have not failed.
pub(super) struct Servers {
    usable: Vec<(Url, Coverage)>,
    failures: Vec<ClientError>,
    /// The machine's time, or the chain's if that is later.
    now: i64,
}

impl Servers {
    pub(super) async fn find(apis: Vec<Url>) -> Self {
        let answers = join_all(apis.iter().map(coverage)).await;
        let (mut usable, mut failures) = (Vec::new(), Vec::new());
        for (api, answer) in apis.into_iter().zip(answers) {
            match answer {
                Ok(known) => usable.push((api, known)),
                Err(error) => failures.push(error),
            }
        }
        if !usable.is_empty() {
            failures.clear();
        }
        let now = usable.iter().map(|(_, known)| known.time).fold(machine_time(), i64::max);
        Self { usable, failures, now }
    }

    /// One for each account. After a server's failure it plans again without that one.
    pub(super) async fn reports(mut self, accounts: &[String], days: &Days) -> Result<Vec<Report>, CliError> {
        let wanted = days.span();
        'planning: while !self.usable.is_empty() {
            let pieces = plan(&Vec::from_iter(self.usable.iter().map(|(_, known)| known)), wanted, self.now);
            let mut parts: Vec<Vec<(Span, Statement)>> = accounts.iter().map(|_| Vec::new()).collect();
            let mut servers = BTreeSet::new();
            for piece in pieces {
                let api = self.usable[piece.server].0.clone();
                let span = Span { from: piece.span.from.max(wanted.from), to: piece.span.to.min(wanted.to) };
                let downloads = stream::iter(accounts).map(|account| download(&api, account, span));
                match downloads.buffered(PARALLEL_ACCOUNTS).try_collect::<Vec<Statement>>().await {
                    Ok(found) => parts.iter_mut().zip(found).for_each(|(parts, part)| parts.push((piece.span, part))),
                    Err(error) => {
                        self.failures.push(error);
                        self.usable.remove(piece.server);
                        continue 'planning;
                    }
                }
                servers.insert(redacted(&api));
            }
            let reports = Vec::from_iter(parts.into_iter().map(|parts| {
                let (mut statement, mut missing) = join(parts, self.now).expect("a plan has at least one piece");
                days.cut(&mut statement);
                missing.retain(|hole| hole.overlap(wanted).is_some());
                let note = days.note(&statement);
                Report {
                    statement,
                    complete: missing.is_empty(),
                    missing,
                    servers: servers.clone(),
                    note,
                    values: None,
                }
            }));
            if reports.iter().any(|report| !report.complete) {
                self.failures.iter().for_each(|failure| say(&format!("warning: a history server failed: {failure}")));
            }
            return Ok(reports);
        }
        let is_fault = |error: &ClientError| error.server().is_none_or(|refusal| refusal.status != 404);
        if let Some(at) = self.failures.iter().position(is_fault) {
            return Err(EpochError::from(self.failures.swap_remove(at)).into());
        }
        self.failures.iter().for_each(|failure| say(&failure.to_string()));
        Err(CliError::NotFound {
            what: "a history of these days".into(),
            hint: "choose other days, or another nym-api with --nym-api-url",
        })
    }
}

async fn coverage(api: &Url) -> Result<Coverage, ClientError> {
    NymApiClient::new(api.clone(), &Route::direct())?.get_json("v1/history/status", &[]).await
}

/// All pages of the UTC days that the span touches.
async fn download(url: &Url, account: &str, span: Span) -> Result<Statement, ClientError> {
    let (api, route) = (
        NymApiClient::with_timeout(url.clone(), TIMEOUT, &Route::direct())?,
        format!("v1/history/accounts/{account}/statement"),
    );
    let ((since, until), date) = (span.ends(), |time: i64| format_date(time.clamp(0, MAX_TIME)));
    let page = async |cursor: Option<String>| {
        let query = [("since", since.map(date)), ("until", until.map(date)), ("cursor", cursor)];
        let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        api.get_json::<Statement>(&route, &query).await
    };
    let invalid = |reason: &str| ClientError::Decode { url: redacted(url), reason: reason.to_owned() };
    let (mut whole, mut pages) = (page(None).await?, 1);
    while whole.next.is_some() {
        if pages >= MAX_PAGES || whole.rows.len() > MAX_ROWS {
            return Err(invalid("the statement is too long: request fewer days with --since and --until"));
        }
        let next = page(whole.next.take()).await?;
        whole = whole.followed_by(next);
        pages += 1;
    }
    if whole.adds_up() { Ok(whole) } else { Err(invalid("its rows do not add up to its closing totals")) }
}
