//! `/scores`: what people look at before they delegate. Plain HTML, made here.
//!
//! Operators choose their hosts and members their addresses. So every text is escaped where it enters the page, and the browser is
//! told to load and run nothing.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{Html, IntoResponse, Response};
use cosmwasm_std::Decimal;
use nym_api_requests::ErrorCode;
use nym_api_requests::scores::{Hundredths, MonitorId};
use nym_epochs::Archive;

use crate::error::{ApiError, ApiResult};
use crate::service::Roles;

/// Days in the list of all nodes.
const DAYS: usize = 7;
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";
const STYLE: &str = ":root{color-scheme:light dark}body{font:15px/1.5 system-ui,sans-serif;max-width:75rem;margin:2rem auto;\
    padding:0 1rem}table{border-collapse:collapse;font-variant-numeric:tabular-nums}div,pre{overflow-x:auto}th,td{text-align:left;\
    padding:.3rem 1.2rem .3rem 0;border-bottom:1px solid #8884;white-space:nowrap;max-width:26rem;overflow:hidden;\
    text-overflow:ellipsis}";

/// Text that is safe in a page.
struct Markup(String);

/// All bonded nodes, and who measures them.
pub(super) async fn all(State(roles): State<Arc<Roles>>) -> ApiResult<Response> {
    let (snapshot, scores) = (roles.directory.snapshot()?, roles.directory.scores());
    let registry = snapshot.registry();
    let paid = scores.epoch().checked_sub(1).and_then(|last| roles.epochs.paid(last));
    let nodes = registry.bonds().map(|bond| {
        let (node_id, days) = (bond.node_id, roles.scores.days(bond.node_id));
        let node = scores.nodes().get(&node_id);
        let days: Vec<_> = days.iter().rev().take(DAYS).map(|(_, [score, _])| score.to_string()).collect();
        [
            link(&format!("scores/{node_id}"), node_id),
            text(&bond.node.host),
            optional(registry.rewarded_set.role(node_id).assigned().map(|role| format!("{role:?}"))),
            node.map_or(text("not measured"), |node| meter(node.score)),
            optional(node.map(|node| node.delivery)),
            optional(node.and_then(|node| node.configuration)),
            optional(
                paid.as_ref()
                    .and_then(|paid| paid.get(&node_id))
                    .map(|paid| nym(paid.operator.saturating_add(paid.delegates))),
            ),
            text(days.join(" ")),
        ]
    });
    let parts = [
        element("p", "A score is delivery × configuration. A node's number leads to every measurement behind it."),
        table(
            ["Node", "Host", "Role", "Score", "Delivery", "Configuration", "NYM last epoch", "By day, latest first"],
            nodes,
        ),
        element("h2", "Who measures"),
        monitors(&roles, scores.epoch()),
    ];
    Ok(page(&format!("Scores in epoch {}", scores.epoch()), parts))
}

/// One node.
pub(super) async fn one(State(roles): State<Arc<Roles>>, Path(node_id): Path<u32>) -> ApiResult<Response> {
    let snapshot = roles.directory.snapshot()?;
    let bond = snapshot.registry().bonds().find(|bond| bond.node_id == node_id);
    let node =
        &bond.ok_or_else(|| ApiError::refused(ErrorCode::UnknownNode, "no such node is bonded: see /scores"))?.node;
    let explanation = roles.directory.scores().explain(node_id);
    let epochs = (0..=explanation.epoch).rev().take(Archive::RECENT).map(|epoch| {
        let paid = roles.epochs.paid(epoch);
        let paid = paid.as_ref().and_then(|paid| paid.get(&node_id));
        [
            text(epoch),
            explanation.history.get(&epoch).copied().map_or(text("–"), meter),
            optional(paid.map(|paid| paid.performance.value())),
            optional(paid.map(|paid| nym(paid.operator))),
            optional(paid.map(|paid| nym(paid.delegates))),
        ]
    });
    let days = roles.scores.days(node_id).into_iter().rev();
    let parts = [
        link("../scores", "All nodes"),
        element("p", format!("{} at {}", node.identity_key, node.host)),
        element("pre", &explanation),
        element("p", format!("To recompute this from the signed reports: nym-cli mixnet query score {node_id}")),
        element("h2", "By epoch"),
        table(["Epoch", "Measured", "Paid for", "NYM to the operator", "NYM to delegators"], epochs),
        element("h2", "By day"),
        table(
            ["Day", "Score", "Delivery"],
            days.map(|(date, [score, delivery])| [text(date), meter(score), text(delivery)]),
        ),
    ];
    Ok(page(&format!("Node {node_id}"), parts))
}

fn monitors(roles: &Roles, epoch: u32) -> Markup {
    let (reports, findings) = (roles.scores.reports(epoch), roles.scores.findings());
    let generation = roles.context.generations.in_service();
    let rows = generation.iter().flat_map(|generation| &generation.public.signers).filter_map(|signer| {
        let monitor = MonitorId(signer.identity?);
        let own: Vec<_> = reports.iter().filter(|report| report.monitor == monitor).collect();
        let found = findings.iter().filter(|found| found.monitor == monitor).map(|found| found.misconduct.kind());
        Some([
            text(format!("{monitor:.8}")),
            text(&signer.api),
            text(own.iter().filter(|report| !report.void).count()),
            own.last().map_or(text("–"), |last| {
                link(&format!("v1/scores/reports/{}", last.hash()), format!("epoch {}", last.epoch))
            }),
            optional(own.last().map(|last| last.confidence.loops)),
            text(found.collect::<Vec<_>>().join(", ")),
        ])
    });
    table(["Monitor", "Address", "Reports", "Last one", "Loops back", "Named for"], rows)
}

fn page(title: &str, parts: impl IntoIterator<Item = Markup>) -> Response {
    let (Markup(title), body) = (text(title), parts.into_iter().map(|part| part.0).collect::<String>());
    let html = format!(
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content=\"width=device-width\">\
         <title>{title}</title><style>{STYLE}</style><h1>{title}</h1>{body}</html>"
    );
    ([(header::CONTENT_SECURITY_POLICY, POLICY)], Html(html)).into_response()
}

fn table<const N: usize>(heads: [&str; N], rows: impl Iterator<Item = [Markup; N]>) -> Markup {
    let rows: Vec<_> = rows.map(|cells| format!("\n<tr><td>{}", cells.map(|cell| cell.0).join("<td>"))).collect();
    Markup(format!(
        "<div><table><tr>{}{}</table></div>",
        heads.map(|head| element("th", head).0).concat(),
        rows.concat()
    ))
}

/// Links are relative, for APIs that a proxy serves below a path.
fn link(to: &str, label: impl ToString) -> Markup {
    Markup(format!("<a href=\"{}\">{}</a>", text(to).0, text(label).0))
}

/// Base units in NYM.
fn nym(amount: Decimal) -> Decimal {
    Decimal::from_ratio(amount.to_uint_floor(), 1_000_000_u32)
}

fn meter(value: Hundredths) -> Markup {
    Markup(format!("<meter low=0.5 high=0.9 optimum=1 value={value}></meter> {value}"))
}

fn element(name: &'static str, content: impl ToString) -> Markup {
    Markup(format!("<{name}>{}</{name}>", text(content).0))
}

fn optional(content: Option<impl ToString>) -> Markup {
    content.map_or(text("–"), text)
}

fn text(content: impl ToString) -> Markup {
    Markup(content.to_string().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;"))
}
