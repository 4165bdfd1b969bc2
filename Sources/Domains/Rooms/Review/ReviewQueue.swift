import EdgeMemory
import JSON

/// Messages that wait for a verdict, and their requests to the content service.
struct ReviewQueue<Message: ReviewedMessage> {
    typealias Item = ChatReview<Message>.Item
    typealias Verdicts = ChatReview<Message>.Verdicts

    /// Places beyond the limit for the messages of hosts and moderators.
    private static var reservedItems: Int { 256 }
    private static var batchItems: Int { 200 }
    private static var mostRequests: Int { 8 }
    private static var gatherMs: Int64 { 25 }
    /// After delivery: the pause after a failure, and how often overdue messages are looked for.
    private static var retryMs: Int64 { 1_000 }

    private let mode: ReviewPolicy.Mode
    private let limit: Int
    private let isPatient: Bool
    private var unsent: ArraySlice<Item> = []
    /// Batches are sent again as they were, so one that the service always rejects holds up no other.
    private var failed: ArraySlice<[Item]> = []
    private var requests: [(id: UInt64, items: [Item], isRetry: Bool)] = []
    private var dueMs: Int64 = 0
    private var retryDueMs: Int64 = 0
    private var expiryDueMs: Int64 = 0
    private(set) var count = 0

    /// - Parameter isPatient: true if even a first request gets `ReviewPolicy.longestRequestMs`.
    init(_ mode: ReviewPolicy.Mode, limit: Int, isPatient: Bool) {
        self.mode = mode
        self.limit = limit
        self.isPatient = isPatient
    }

    var nextDueMs: Int64 { count == 0 ? .max : dueMs }

    /// - Returns: false if the queue is full.
    mutating func add(_ item: Item) -> Bool {
        let isUrgent = item.message.isUrgent
        guard count < limit + (isUrgent ? Self.reservedItems : 0) else { return false }
        let place = isUrgent ? unsent.firstIndex { !$0.message.isUrgent } : nil
        unsent.insert(item, at: place ?? unsent.endIndex)
        count += 1
        return true
    }

    /// Sends batches, and returns the messages whose time is over.
    mutating func runDue(_ context: inout RoomContext) -> Verdicts {
        let nowMs = context.nowMs
        guard nextDueMs <= nowMs else { return [] }
        dueMs = nowMs + Self.gatherMs
        let overdue = expiryDueMs <= nowMs ? expire(nowMs: nowMs) : []
        while !unsent.isEmpty, requests.count < Self.mostRequests {
            let items = Array(unsent.prefix(Self.batchItems))
            unsent.removeFirst(items.count)
            send(items, isRetry: false, &context)
        }
        while retryDueMs <= nowMs, requests.count < Self.mostRequests, let items = failed.popFirst()
        {
            send(items, isRetry: true, &context)
        }
        // A slice keeps the elements that it has dropped.
        if unsent.isEmpty { unsent = [] }
        if failed.isEmpty { failed = [] }
        return overdue
    }

    /// O(count).
    private mutating func expire(nowMs: Int64) -> Verdicts {
        if mode == .after { expiryDueMs = nowMs + Self.retryMs }
        var overdue: Verdicts = []
        func isOver(_ item: Item) -> Bool {
            if item.deadlineMs <= nowMs { overdue.append((item, .missing)) }
            return item.deadlineMs <= nowMs
        }
        for index in requests.indices { requests[index].items.removeAll(where: isOver) }
        for index in failed.indices { failed[index].removeAll(where: isOver) }
        failed.removeAll(where: \.isEmpty)
        unsent.removeAll(where: isOver)
        count -= overdue.count
        return overdue
    }

    /// - Parameter refused: the keys of the refused messages; nil if the request has failed.
    mutating func finish(_ id: UInt64, refused: Set<String>?, nowMs: Int64) -> Verdicts {
        guard let index = requests.firstIndex(where: { $0.id == id }) else { return [] }
        let (_, items, isRetry) = requests.remove(at: index)
        if refused == nil, mode == .after {
            if !items.isEmpty { failed.append(items) }
            retryDueMs = nowMs + Self.retryMs
            if !isRetry { dueMs = retryDueMs }
            return []
        }
        count -= items.count
        precondition(count >= 0, "a message got two verdicts")
        guard let refused else { return items.map { ($0, .missing) } }
        return items.map { ($0, refused.contains($0.message.key) ? .refused : .passed) }
    }

    private mutating func send(_ items: [Item], isRetry: Bool, _ context: inout RoomContext) {
        let id = context.random()
        requests.append((id, items, isRetry))
        let body = JSONObject.make { [mode] in
            $0.add("mode", mode.rawValue)
            $0.add("messages", items) { item, sink in
                let json = JSONObject.make {
                    $0.add("key", item.message.key)
                    item.message.addFields(to: &$0)
                }
                sink.append(contentsOf: json)
            }
        }
        context.effects.reviews.append((id, body, isPatient || isRetry))
    }
}
