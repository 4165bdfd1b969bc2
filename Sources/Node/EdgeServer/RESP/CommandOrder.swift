import EdgeMachine
import EdgeMemory
import EdgeWire

/// Makes a connection's commands take effect in the order in which they were sent.
///
/// Commands for different shards take different paths and can overtake each other. So only commands
/// with the same effect run together, and the next one waits until they all have their replies.
struct CommandOrder {
    /// The most pools that one run of operators' commands may change. The next one starts a new run.
    static let poolLimit = 4_096

    /// The effect of the commands in progress, if there are any.
    private(set) var running = CommandSpec.Effect.take
    /// Hashes of the names that the current run of `control` commands has used.
    private var pools: Set<UInt64> = []

    /// - Parameter isIdle: true if every earlier command has its reply.
    /// - Returns: false if the command must wait until that is so.
    mutating func admit(_ effect: CommandSpec.Effect, pool: UInt64, isIdle: Bool) -> Bool {
        if effect == .local { return true }
        if isIdle {
            running = effect
            if !pools.isEmpty { pools = [] }
        }
        guard effect == running else { return false }
        switch effect {
        case .local, .read, .take, .release, .message, .keyed: return true
        case .handshake, .exclusive: return isIdle
        case .control: return pools.count < Self.poolLimit && pools.insert(pool).inserted
        }
    }
}

extension RESPConnection {
    /// Starts the decoded command, or pauses the connection until the earlier ones have replies.
    ///
    /// - Returns: false if it has to wait. It is then decoded again.
    func mayStart(_ effect: CommandSpec.Effect, _ bytes: RawSpan) -> Bool {
        var pool: UInt64 = 0
        if effect == .control, loop.arguments.count > 1 {
            pool = bytes.extracting(loop.arguments.range(1)).withUnsafeBytes { Hash64.bytes($0) }
        }
        guard order.admit(effect, pool: pool, isIdle: outstanding == 0) else {
            pause(.barrier)
            return false
        }
        updateFastPath()
        if effect != .local, effect != .keyed { noteSubject(bytes, rain: RequestSubjects.noRain) }
        return true
    }
}
