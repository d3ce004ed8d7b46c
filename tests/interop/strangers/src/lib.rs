//! `build` puts the programs beside this.
