//! The process's environment.

use std::collections::BTreeMap;

/// All variables whose name and value are UTF-8. `std::env::vars` panics on the others.
pub fn variables() -> BTreeMap<String, String> {
    std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok())).collect()
}
