//! Packets between nodes.

pub(crate) mod delay;
pub(crate) mod egress;
pub(crate) mod ingress;
pub(crate) mod loops;
pub(crate) mod loss;
pub(crate) mod next_hops;
pub(crate) mod processor;
pub(crate) mod replay;
