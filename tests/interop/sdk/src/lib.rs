//! The programs are not ours, so they are not here: `check` puts them into `examples/` for as long as it runs.
