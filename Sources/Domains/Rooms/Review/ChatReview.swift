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
    /// The longest that the service may take over messages that have been delivered.
    public static let longestRequestMs: Int64 = 30_000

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

    func count(isDelivered: Bool, in counters: inout RoomCounters) {
        if isDelivered, self == .missing { counters.unreviewed += 1 }
        switch self {
        case .passed: counters.reviewPassed += 1
        case .refused: counters.reviewRefused += 1
        case .missing: counters.reviewMissing += 1
        }
    }
}

/// The review of one event loop's chat, or of its direct messages.
///
/// Every message that is delivered without a verdict is reviewed afterwards. Those messages have a
/// queue of their own, so that their backlog does not delay the messages whose senders wait.
struct ChatReview<Message: ReviewedMessage> {
    struct Item {
        let message: Message
        /// The sender's call, which waits for the verdict; nil if the message has been delivered.
        let caller: Caller?
        let deadlineMs: Int64
    }

    typealias Verdicts = [(item: Item, verdict: ReviewVerdict)]

    /// How long a delivered message is tried.
    private static var keptMs: Int64 { 3_600_000 }

    let policy: ReviewPolicy
    private var held = ReviewQueue<Message>(.before, limit: 8_192, isPatient: false)
    private var delivered: ReviewQueue<Message>

    init(_ policy: ReviewPolicy) {
        self.policy = policy
        delivered = ReviewQueue(.after, limit: 65_536, isPatient: policy.mode == .before)
    }

    var count: Int { held.count + delivered.count }
    var nextDueMs: Int64 { min(held.nextDueMs, delivered.nextDueMs) }

    /// - Parameter caller: as in `Item`.
    /// - Returns: the verdict `missing` if the queue is full; otherwise nothing.
    mutating func add(_ message: Message, _ caller: Caller?, nowMs: Int64) -> Verdicts {
        let waitMs = caller == nil ? Self.keptMs : policy.timeoutMs
        let item = Item(message: message, caller: caller, deadlineMs: nowMs + waitMs)
        let isAdded = caller == nil ? delivered.add(item) : held.add(item)
        return isAdded ? [] : [(item, .missing)]
    }

    /// Sends batches, and returns the messages whose time is over.
    mutating func runDue(_ context: inout RoomContext) -> Verdicts {
        held.runDue(&context) + delivered.runDue(&context)
    }

    /// - Parameter refused: the keys of the refused messages; nil if the request has failed.
    mutating func finish(_ id: UInt64, refused: Set<String>?, nowMs: Int64) -> Verdicts {
        held.finish(id, refused: refused, nowMs: nowMs)
            + delivered.finish(id, refused: refused, nowMs: nowMs)
    }
}
