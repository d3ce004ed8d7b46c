//! Fields in the fragment of an endpoint's URL, as `NAME=VALUE&NAME=VALUE`.

use url::Url;

pub(crate) fn get<'a>(url: &'a Url, name: &str) -> Option<&'a str> {
    url.fragment()?.split('&').find_map(|field| value_of(field, name))
}

/// Sets or removes a field. Their order does not depend on the order of the calls.
pub(crate) fn set(url: &mut Url, name: &str, value: Option<&str>) {
    if get(url, name) == value {
        return;
    }
    let others = url.fragment().unwrap_or_default().split('&');
    let others = others.filter(|field| !field.is_empty() && value_of(field, name).is_none()).map(str::to_owned);
    let mut fields: Vec<String> = others.chain(value.map(|value| format!("{name}={value}"))).collect();
    fields.sort_unstable();
    url.set_fragment(Some(fields.join("&")).filter(|fragment| !fragment.is_empty()).as_deref());
}

fn value_of<'a>(field: &'a str, name: &str) -> Option<&'a str> {
    field.strip_prefix(name)?.strip_prefix('=')
}
