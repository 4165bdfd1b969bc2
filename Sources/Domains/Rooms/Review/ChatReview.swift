import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

/// How chat is reviewed by the operator's content service.
public struct ReviewPolicy: Sendable {
    public enum Mode: String, Sendable {
        /// A message waits for its verdict.
        case before
        /// A message is delivered at once, and deleted if it is refused.
        case after
    }

    /// What happens to a message that waits for its verdict, and gets none in time.
    public enum Fallback: String, Sendable {
        case deliver, reject
    }

    public var mode = Mode.after
    public var fallback = Fallback.deliver
    public var timeoutMs: Int64 = 1_000

    /// The longest that a message may wait for its verdict, so that its sender still gets the reply.
    public static let longestWaitMs: Int64 = 3_000

    public init() {}
}

/// A message as the content service gets it.
protocol ReviewedMessage {
    /// Names the message in the service's reply.
    var key: String { get }
    /// True if it goes ahead of other messages.
    var isUrgent: Bool { get }
    func addFields(to object: inout JSONObject)
}

enum ReviewVerdict {
    case passed, refused, missing

    /// The reply to the sender of a message that has waited for this verdict; nil to deliver it.
    func rejection(_ policy: ReviewPolicy) -> RoomResult? {
        switch self {
        case .refused: .failure(.noPermission, "the message did not pass the review")
        case .missing where policy.fallback == .reject:
            .failure(.tryAgain, "the message cannot be reviewed now; try again")
        case .passed, .missing: nil
        }
    }

    func count(in counters: inout RoomCounters) {
        switch self {
        case .passed: counters.reviewPassed += 1
        case .refused: counters.reviewRefused += 1
        case .missing: counters.reviewMissing += 1
        }
    }
}

/// The messages of one event loop that wait for a verdict, and their batches.
struct ChatReview<Message: ReviewedMessage> {
    struct Item {
        let message: Message
        let caller: Caller
        let deadlineMs: Int64
    }

    typealias Verdicts = [(item: Item, verdict: ReviewVerdict)]

    private static var mostItems: Int { 8_192 }
    /// Places beyond `mostItems` for the messages of hosts and moderators.
    private static var reservedItems: Int { 256 }
    private static var batchItems: Int { 200 }
    private static var mostRequests: Int { 8 }
    private static var gatherMs: Int64 { 25 }
    /// In the mode `after`: the pause after a failure, and how long a message is tried.
    private static var retryMs: Int64 { 1_000 }
    private static var keptMs: Int64 { 60_000 }

    let policy: ReviewPolicy
    private var unsent: [Item] = []
    private var requests: [(id: UInt64, items: [Item])] = []
    private var dueMs: Int64 = 0

    init(_ policy: ReviewPolicy) { self.policy = policy }

    var count: Int { requests.reduce(unsent.count) { $0 + $1.items.count } }
    var nextDueMs: Int64 { count == 0 ? .max : dueMs }

    /// - Returns: the verdict `missing` if the queue is full; otherwise nothing.
    mutating func add(_ message: Message, _ caller: Caller, nowMs: Int64) -> Verdicts {
        let deadlineMs = nowMs + (policy.mode == .before ? policy.timeoutMs : Self.keptMs)
        let item = Item(message: message, caller: caller, deadlineMs: deadlineMs)
        guard count < Self.mostItems + (message.isUrgent ? Self.reservedItems : 0) else {
            return [(item, .missing)]
        }
        let place = message.isUrgent ? unsent.firstIndex { !$0.message.isUrgent } : nil
        unsent.insert(item, at: place ?? unsent.count)
        return []
    }

    /// Sends batches, and returns the messages whose time is over.
    mutating func runDue(_ context: inout RoomContext) -> Verdicts {
        let nowMs = context.nowMs
        guard nextDueMs <= nowMs else { return [] }
        dueMs = nowMs + Self.gatherMs
        var overdue: Verdicts = []
        func expire(_ item: Item) -> Bool {
            if item.deadlineMs <= nowMs { overdue.append((item, .missing)) }
            return item.deadlineMs <= nowMs
        }
        for index in requests.indices { requests[index].items.removeAll(where: expire) }
        unsent.removeAll(where: expire)
        while !unsent.isEmpty, requests.count < Self.mostRequests {
            let (id, items) = (context.random(), Array(unsent.prefix(Self.batchItems)))
            unsent.removeFirst(items.count)
            requests.append((id, items))
            context.effects.reviews.append((id, body(of: items)))
        }
        return overdue
    }

    /// - Parameter refused: the keys of the refused messages; nil if the request has failed.
    mutating func finish(_ id: UInt64, refused: Set<String>?, nowMs: Int64) -> Verdicts {
        guard let index = requests.firstIndex(where: { $0.id == id }) else { return [] }
        let items = requests.remove(at: index).items
        if let refused {
            return items.map { ($0, refused.contains($0.message.key) ? .refused : .passed) }
        }
        guard policy.mode == .after else { return items.map { ($0, .missing) } }
        unsent += items
        dueMs = nowMs + Self.retryMs
        return []
    }

    private func body(of items: [Item]) -> [UInt8] {
        JSONObject.make {
            $0.add("mode", policy.mode.rawValue)
            $0.add("messages", items) { item, sink in
                let json = JSONObject.make {
                    $0.add("key", item.message.key)
                    item.message.addFields(to: &$0)
                }
                sink.append(contentsOf: json)
            }
        }
    }
}
