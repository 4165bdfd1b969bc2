import EdgeMemory
public import EdgeTypes

/// The results of a shard's latest requests that had an id, so that a retry is recognised.
///
/// It is durable state: change it only in `apply`. Only `forgetOld` deletes by age, so that a machine
/// can ask `ShardStep.mayForget` before it commits the record that calls it.
public struct RecentRequests: Sendable {
    public struct Request: Sendable {
        public var key: UInt64
        public var payloadHash: UInt64
        public var result: Int64
        public var timeMs: UnixMs

        public init(key: UInt64, payloadHash: UInt64, result: Int64, timeMs: UnixMs) {
            self.key = key
            self.payloadHash = payloadHash
            self.result = result
            self.timeMs = timeMs
        }
    }

    /// A request is remembered for this long, or until the shard has `limit` newer ones.
    public static let keptMs: Int64 = 24 * 3_600_000
    public static let limit = 65_536

    /// Oldest first. Those before `first` are forgotten, and are removed in bulk.
    private var requests: [Request] = []
    private var first = 0
    /// By key: the place in `requests`, plus `removed`.
    private var places: [UInt64: Int] = [:]
    private var removed = 0

    public init() {}

    public var isEmpty: Bool { first == requests.count }

    /// For the primary's decisions. It leaves out a request that could have been forgotten.
    public func find(_ key: UInt64, _ step: ShardStep) -> Request? {
        guard let request = places[key].map({ requests[$0 - removed] }) else { return nil }
        return Self.isOld(request, step) && step.mayForget(retentionMs: Self.keptMs) ? nil : request
    }

    /// True if `forgetOld` would forget something.
    public func hasOld(_ step: ShardStep) -> Bool { !isEmpty && Self.isOld(requests[first], step) }

    private static func isOld(_ request: Request, _ step: ShardStep) -> Bool {
        step.timeMs - step.origin(ofStampMs: request.timeMs) > keptMs
    }

    public mutating func remember(_ request: Request) {
        places[request.key] = requests.count + removed
        requests.append(request)
        if requests.count - first > Self.limit { forgetOldest() }
    }

    public mutating func forgetOld(_ step: ShardStep) {
        while hasOld(step) { forgetOldest() }
    }

    private mutating func forgetOldest() {
        // A later request may have used the key again.
        if places[requests[first].key] == first + removed { places[requests[first].key] = nil }
        first += 1
        guard first > requests.count - first else { return }
        guard !isEmpty else { return self = RecentRequests() }
        requests.removeFirst(first)
        (removed, first) = (removed + first, 0)
    }

    public func beginSnapshot() -> any SnapshotSection { Section(requests[first...]) }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        for _ in 0..<reader.integer(in: 0...Int64(Self.limit)) {
            remember(
                Request(
                    key: reader.bits(), payloadHash: reader.bits(), result: reader.integer(),
                    timeMs: reader.integer()))
        }
        return reader.isIntact
    }

    private struct Section: SnapshotSection {
        let totalBytes: Int
        private var left: ArraySlice<Request>
        private var fields = FieldWriter()

        init(_ requests: ArraySlice<Request>) {
            totalBytes = 8 + 32 * requests.count
            left = requests
            fields.put(Int64(requests.count))
        }

        mutating func copy(bytes: Int, into sink: inout ByteSink) -> Bool {
            while fields.bytes.count < bytes, let request = left.popFirst() {
                fields.put(bits: request.key)
                fields.put(bits: request.payloadHash)
                fields.put(request.result)
                fields.put(request.timeMs)
            }
            if !fields.bytes.isEmpty { fields.bytes.withUnsafeBytes { sink.append($0) } }
            fields.removeAll()
            return left.isEmpty
        }
    }
}
