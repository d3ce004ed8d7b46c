import CNym

/// Why a call has failed.
public struct NymError: Error {
$statuses

    public let status: Int32
    public let message: String
}

/// What a client has received.
public typealias NymMessage = (message: [UInt8], sender: [UInt8])

/// Logs to standard error, as much as RUST_LOG says.
public func nymStartLog() { nym_start_log() }

$classes

private func succeed(_ status: Int32) throws {
    if status != 0 { throw NymError(status: status, message: String(cString: nym_last_error())) }
}

private func take(_ result: inout NymBytes) -> [UInt8] {
    defer { nym_free(&result) }
    return Array(UnsafeBufferPointer(start: result.data, count: result.size))
}
