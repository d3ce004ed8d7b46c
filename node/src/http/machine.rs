//! What the node says of its machine. Linux tells all of it in files; elsewhere nothing is known.

use std::fs::read_to_string;
use std::thread::available_parallelism;

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use nym_node_requests::{Cpu, CryptoHardware, Hardware, LoadLevel, NodeLoad, SystemInfo};

use super::State;
use super::answer::{Output, OutputQuery, Reason, refuse};

/// Machine and network load. Without the access token: the mean of the previous UTC day.
#[utoipa::path(get, path = "/load", tag = "node", params(OutputQuery), responses((status = 200, body = NodeLoad)))]
pub(super) async fn load(told: State, headers: HeaderMap, output: Output) -> Response {
    let machine = if told.has_token(&headers) {
        busy_share().map_or(LoadLevel::Unknown, LoadLevel::of)
    } else {
        told.days.lock().load()
    };
    output.write(&NodeLoad { total: machine, machine, network: LoadLevel::Unknown })
}

/// System information, if the operator has enabled it.
#[utoipa::path(get, path = "/system-info", tag = "node", params(OutputQuery), responses(
    (status = 200, body = SystemInfo), (status = 403, description = "Disabled by the operator", body = Reason)))]
pub(super) async fn system_info(told: State, output: Output) -> Response {
    let shown = told.description.shown;
    if !shown.system {
        return refuse(StatusCode::FORBIDDEN, "the operator has disabled system information");
    }
    output.write(told.system.get_or_init(|| read(shown.hardware, shown.crypto)))
}

/// Of the processors, over the last minute.
pub(super) fn busy_share() -> Option<f64> {
    let load: f64 = read_to_string("/proc/loadavg").ok()?.split(' ').next()?.parse().ok()?;
    let processors = u32::try_from(available_parallelism().ok()?.get()).ok()?;
    Some(load / f64::from(processors))
}

fn read(with_hardware: bool, with_crypto: bool) -> SystemInfo {
    let release = read_to_string("/etc/os-release").unwrap_or_default();
    let kernel = read_to_string("/proc/sys/kernel/osrelease").ok();
    SystemInfo {
        system_name: value(&release, "NAME", '='),
        kernel_version: kernel.map(|kernel| kernel.trim().to_owned()),
        os_version: value(&release, "VERSION_ID", '='),
        cpu_arch: Some(std::env::consts::ARCH.to_owned()),
        hardware: if with_hardware { hardware(with_crypto) } else { None },
    }
}

fn hardware(with_crypto: bool) -> Option<Hardware> {
    let processors = read_to_string("/proc/cpuinfo").ok()?;
    let memory = value(&read_to_string("/proc/meminfo").ok()?, "MemTotal", ':')?;
    let kibibytes: u64 = memory.split(' ').next()?.parse().ok()?;
    let cpu = processors.split("\n\n").filter_map(|processor| {
        let frequency = value(processor, "cpu MHz", ':').unwrap_or_default();
        Some(Cpu {
            name: format!("cpu{}", value(processor, "processor", ':')?),
            frequency: frequency.split('.').next().and_then(|whole| whole.parse().ok()).unwrap_or_default(),
            vendor_id: value(processor, "vendor_id", ':').unwrap_or_default(),
            brand: value(processor, "model name", ':').unwrap_or_default(),
        })
    });
    let cpu: Vec<_> = cpu.collect();
    let crypto = with_crypto.then(|| crypto(&processors)).flatten();
    Some(Hardware { cpu, total_memory: kibibytes * 1024, crypto })
}

fn crypto(processors: &str) -> Option<CryptoHardware> {
    let flags = value(processors, "flags", ':')?;
    let has = |flag| flags.split(' ').any(|one| one == flag);
    Some(CryptoHardware {
        aesni: has("aes"),
        avx2: has("avx2"),
        smt_logical_processor_count: value(processors, "siblings", ':')?.parse().into_iter().collect(),
        // The system shows AVX only where it has switched it on.
        osxsave: has("avx"),
        sgx: has("sgx"),
        xsave: has("xsave"),
    })
}

/// What stands behind a name at the beginning of a line.
fn value(text: &str, name: &str, separator: char) -> Option<String> {
    let value = text.lines().find_map(|line| {
        let (found, value) = line.split_once(separator)?;
        (found.trim() == name).then_some(value)
    });
    value.map(|value| value.trim().trim_matches('"').to_owned())
}

#[cfg(test)]
mod tests {
    use super::value;

    #[test]
    fn values_are_found_by_their_names() {
        let text = "PRETTY_NAME=\"Debian 13\"\nNAME=\"Debian GNU/Linux\"\nmodel name\t: A: B\n";
        assert_eq!(value(text, "NAME", '=').as_deref(), Some("Debian GNU/Linux"));
        assert_eq!(value(text, "model name", ':').as_deref(), Some("A: B"));
        assert_eq!(value(text, "VERSION_ID", '='), None);
    }
}
