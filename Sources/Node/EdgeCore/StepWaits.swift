import EdgeMemory
import EdgeTypes

/// What the replies, messages and signals of one step wait for.
struct StepWaits {
    /// True if a caller waits for the step's commit.
    private(set) var hasCall = false
    /// True if a caller also waits for the disk.
    private(set) var hasCallOnDisk = false
    /// True if something leaves without a sync. A slow disk must not keep its entries from the backups.
    private(set) var skipsDisk = false

    /// Complexity: O(effects).
    ///
    /// - Parameter hasRequests: if so, messages count as calls. Their replies may come in a later step.
    init(_ effects: borrowing EffectBuffer, hasRequests: Bool) {
        for index in 0..<effects.replies.count {
            let reply = effects.replies[index]
            if reply.waitsForJournal { note(reply.stream, isCall: true) } else { skipsDisk = true }
        }
        for frame in effects.frames { note(frame.stream, isCall: hasRequests) }
        for signal in effects.signals where signal.state == .pending {
            note(signal.stream, isCall: hasRequests)
        }
    }

    private mutating func note(_ stream: UInt8, isCall: Bool) {
        let needsDisk = CommitStream.needsDisk(stream)
        hasCall = hasCall || isCall
        hasCallOnDisk = hasCallOnDisk || (isCall && needsDisk)
        skipsDisk = skipsDisk || !needsDisk
    }
}
