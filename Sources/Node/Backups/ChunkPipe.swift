import Foundation
import NodeRuntime

/// Carries a stream of chunks from a thread that writes it to requests that ask for it by offset.
///
/// It holds at most three chunks: the writer waits for the reader.
final class ChunkPipe: @unchecked Sendable {
    // SAFETY: `condition` guards all mutable state.
    private let condition = NSCondition()
    private var waiting: [[UInt8]] = []
    /// The chunk that was read last, for a request that is repeated.
    private var last: [UInt8] = []
    private var offset: UInt64 = 0
    private var outcome: Result<Void, BackupError>?

    /// Blocks while two chunks wait. Throws once the stream has ended.
    func write(_ chunk: [UInt8]) throws {
        condition.lock()
        defer { condition.unlock() }
        while waiting.count >= 2, outcome == nil { condition.wait() }
        guard outcome == nil else { throw CancellationError() }
        waiting.append(chunk)
        condition.broadcast()
    }

    /// Ends the stream. Only the first call counts.
    func end(_ result: Result<Void, BackupError>) {
        condition.lock()
        defer { condition.unlock() }
        outcome = outcome ?? result
        condition.broadcast()
    }

    /// The chunk at `start`; empty at the end of the stream. Blocks for up to 20 s.
    func read(from start: UInt64) throws -> [UInt8] {
        condition.lock()
        defer { condition.unlock() }
        let deadline = Date(timeIntervalSinceNow: 20)
        while start == offset, waiting.isEmpty, outcome == nil {
            guard condition.wait(until: deadline) else {
                throw BackupError(.tryAgain, "the store sent no rows for 20 s")
            }
        }
        try outcome?.get()
        if !last.isEmpty, start == offset - UInt64(last.count) { return last }
        guard start == offset else {
            throw BackupError(.outOfOrder, "the store's rows continue at byte \(offset)")
        }
        guard !waiting.isEmpty else { return [] }
        last = waiting.removeFirst()
        offset += UInt64(last.count)
        condition.broadcast()
        return last
    }
}
