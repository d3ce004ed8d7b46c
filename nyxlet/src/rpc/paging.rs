//! Which page of a list a call asks for, and in which order.

use super::jsonrpc::RpcError;
use super::params::Params;

/// A page of a list.
pub(super) struct Page {
    pub(super) start: usize,
    pub(super) end: usize,
}

/// The page that a call asks for.
pub(super) fn page_bounds(params: &Params<'_>, total: usize) -> Result<Page, RpcError> {
    let per_page = per_page(params.integer("per_page").map_err(RpcError::invalid_params)?);
    let pages = total.div_ceil(per_page).max(1);
    let page = match params.integer("page").map_err(RpcError::invalid_params)? {
        None => 1,
        Some(page) => usize::try_from(page)
            .ok()
            .filter(|page| (1..=pages).contains(page))
            .ok_or_else(|| RpcError::internal(format!("page should be within [1, {pages}] range, given {page}")))?,
    };
    let start = (page - 1) * per_page;
    Ok(Page { start, end: total.min(start + per_page) })
}

/// How many entries a page has.
pub(super) fn per_page(wanted: Option<i64>) -> usize {
    const DEFAULT: usize = 30;
    const MOST: usize = 100;
    match wanted.map(usize::try_from) {
        None | Some(Err(_) | Ok(0)) => DEFAULT,
        Some(Ok(wanted)) => wanted.min(MOST),
    }
}

/// Whether the newest comes first when a call does not say.
#[derive(PartialEq, Eq)]
pub(super) enum Descending {
    ByDefault,
    WhenTold,
}

/// Whether the newest comes first.
pub(super) fn descending(params: &Params<'_>, default: Descending) -> Result<bool, RpcError> {
    match params.text("order_by").map_err(RpcError::invalid_params)?.as_deref() {
        Some("desc") => Ok(true),
        Some("asc") => Ok(false),
        None | Some("") => Ok(default == Descending::ByDefault),
        Some(_) => Err(RpcError::internal("expected order_by to be either `asc` or `desc` or empty")),
    }
}
