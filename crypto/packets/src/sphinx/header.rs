//! Building headers (1.4).

use rand::{CryptoRng, RngCore};

use super::keys::{HopSecrets, MAC_LEN};
use super::schedule::Schedule;
use super::{Destination, ELEMENT_LEN, FINAL, FORWARD, HEADER_LEN, HOP_LEN, Hop, MAX_HOPS, ROUTING_LEN, Version};
use crate::{PacketError, SecretKey};

/// A header to be made: the way and whom the last hop delivers to.
#[derive(Clone, Copy, Debug)]
pub struct HeaderPlan<'r> {
    /// The nodes in the order in which they get the packet, 1 to 5.
    pub route: &'r [Hop],
    /// Whom the last of them delivers to.
    pub destination: Destination,
    /// The rules to follow, usually [`Version::default`].
    pub version: Version,
}

/// A header and what is shared with each of its hops.
pub(super) type Header = ([u8; HEADER_LEN], Vec<HopSecrets>);

/// The headers of all plans.
///
/// `rng` gives 32 bytes for the secret of each, then the padding of each last hop's instructions.
pub(super) fn build(
    plans: &[HeaderPlan<'_>],
    rng: &mut (impl RngCore + CryptoRng),
) -> Result<Vec<Header>, PacketError> {
    if let Some(plan) = plans.iter().find(|plan| !(1..=MAX_HOPS).contains(&plan.route.len())) {
        return Err(PacketError::RouteLength(plan.route.len()));
    }
    let secrets: Vec<_> = plans.iter().map(|_| SecretKey::generate(rng)).collect();
    let headers = Schedule::all(plans, &secrets).into_iter().zip(plans).map(|(mut schedule, plan)| {
        let secrets = std::mem::take(&mut schedule.secrets);
        let (mac, routing) = plan.routing(&secrets, rng);
        let mut header = [0; HEADER_LEN];
        header[..ELEMENT_LEN].copy_from_slice(&schedule.element);
        header[ELEMENT_LEN..ELEMENT_LEN + MAC_LEN].copy_from_slice(&mac);
        header[ELEMENT_LEN + MAC_LEN..].copy_from_slice(&routing);
        (header, secrets)
    });
    Ok(headers.collect())
}

impl HeaderPlan<'_> {
    /// The routing information for the first hop with its authentication code.
    fn routing(
        &self,
        secrets: &[HopSecrets],
        rng: &mut (impl RngCore + CryptoRng),
    ) -> ([u8; MAC_LEN], [u8; ROUTING_LEN]) {
        let streams: Vec<_> = secrets.iter().map(keystream).collect();
        let last = self.route.len() - 1;
        let filled = last * HOP_LEN;
        let mut routing = [0; ROUTING_LEN];
        let (final_block, filler) = routing.split_at_mut(ROUTING_LEN - filled);
        self.write_final_block(final_block, rng);
        xor(final_block, &streams[last]);
        write_filler(filler, &streams[..last]);

        let mut mac = secrets[last].mac(&routing);
        for index in (0..last).rev() {
            routing.copy_within(..ROUTING_LEN - HOP_LEN, HOP_LEN);
            let (hop, next) = (&self.route[index], &self.route[index + 1]);
            routing[0] = FORWARD;
            routing[1..4].copy_from_slice(&self.version.to_bytes());
            routing[4..36].copy_from_slice(&next.address.padded::<32>());
            // A delay of 584 years is as good as a longer one.
            let delay = u64::try_from(hop.delay.as_nanos()).unwrap_or(u64::MAX);
            routing[36..44].copy_from_slice(&delay.to_be_bytes());
            routing[44..HOP_LEN].copy_from_slice(&mac);
            xor(&mut routing, &streams[index]);
            mac = secrets[index].mac(&routing);
        }
        (mac, routing)
    }

    fn write_final_block(&self, block: &mut [u8], rng: &mut (impl RngCore + CryptoRng)) {
        block[0] = FINAL;
        block[1..4].copy_from_slice(&self.version.to_bytes());
        block[4..36].copy_from_slice(&self.destination.address);
        block[36..52].copy_from_slice(&self.destination.identifier);
        rng.fill_bytes(&mut block[52..]);
    }
}

type Keystream = [u8; ROUTING_LEN + HOP_LEN];

fn keystream(secrets: &HopSecrets) -> Keystream {
    let mut stream = [0; ROUTING_LEN + HOP_LEN];
    secrets.apply_stream(&mut stream);
    stream
}

/// What the hops before the last one leave behind the last one's instructions: each appends zeros, encrypted.
fn write_filler(filler: &mut [u8], streams: &[Keystream]) {
    for (index, stream) in streams.iter().enumerate() {
        let len = (index + 1) * HOP_LEN;
        xor(&mut filler[..len], &stream[stream.len() - len..]);
    }
}

fn xor(bytes: &mut [u8], stream: &[u8]) {
    bytes.iter_mut().zip(stream).for_each(|(byte, key)| *byte ^= key);
}
