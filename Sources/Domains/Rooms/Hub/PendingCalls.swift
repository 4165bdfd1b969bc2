import EdgeMachine
import RoomTypes

/// The calls of one hub that wait for their result.
struct PendingCalls {
    enum Purpose {
        /// A back end's command or a phone's HTTP request, by the shell's token.
        case shell(UInt64, isForPhone: Bool)
        case viewer(ViewerRef, commandID: UInt32, Command, sinceNs: UInt64)
        /// A hub's `RoomQuery.shared` that waits at the room's home.
        indirect case hub(Caller, ReaderSanctions)
        /// The reads that other calls share.
        indirect case read(CrowdReads.Key)
        indirect case listPage(ListCache.Key, known: LivePage?)

        var isForPhones: Bool {
            if case .shell(_, let isForPhone) = self { isForPhone } else { true }
        }
    }

    enum Command {
        case connect
        case subscribe(RoomID, recoverFrom: StreamPosition?, mustRecover: Bool)
        /// For chat with a key: the rate that gets its token back if the client must send it again.
        case publish(rate: UInt64?)
        /// `presence`, `presence_stats` or `history`.
        case query
        case rpc

        var kind: RoomEffects.ViewerCall {
            switch self {
            case .connect: .connect
            case .subscribe: .subscribe
            case .publish: .publish
            case .query: .query
            case .rpc: .rpc
            }
        }
    }

    private var purposes: [UInt64: Purpose] = [:]
    private var deadlines = DueQueue<UInt64>()
    private var nextID: UInt64

    /// - Parameter firstID: random, so that results for an earlier process are not accepted.
    init(firstID: UInt64) { nextID = firstID }

    var isEmpty: Bool { deadlines.nextDueMs == .max }

    func hasRoom(for importance: Importance) -> Bool {
        purposes.count < importance.share(of: RoomLimits.callsPerCore)
    }

    mutating func add(_ purpose: Purpose, timeoutMs: Int64, _ context: borrowing RoomContext)
        -> Caller
    {
        nextID &+= 1
        purposes[nextID] = purpose
        deadlines.push(nextID, dueMs: context.nowMs + timeoutMs)
        return Caller(node: context.place.node, core: context.place.core, id: nextID)
    }

    /// Nil if the call has already ended.
    mutating func take(_ id: UInt64) -> Purpose? { purposes.removeValue(forKey: id) }

    mutating func popExpired(nowMs: Int64) -> Purpose? {
        while let id = deadlines.pop(nowMs: nowMs) {
            if let purpose = take(id) { return purpose }
        }
        return nil
    }
}
