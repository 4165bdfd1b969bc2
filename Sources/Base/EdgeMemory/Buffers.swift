import EdgeTypes

/// What one step is given: requests from clients and other cores, and frames between a pool's
/// home and its slices. Reused from step to step; warm, it allocates nothing.
public struct RequestBatch: ~Copyable {
    public var requests: PlainList<Request>
    public var payloads: [Payload] = []
    /// The payloads of requests for domains. They lie apart because a `Payload` is far larger.
    public var commands: [DomainCommand] = []
    /// The storage of earlier commands' arguments.
    public var spareArguments = SpareArrays<UInt8>()
    public var localCalls: [LocalCall] = []
    /// The ids of text users: see `Request.userText`.
    public var userTexts = PlainList<UserText>(capacity: 8)
    /// The tags of grabs: see `Request.payload`.
    public var userTags = PlainList<UserTags>(capacity: 1)
    public var frames: [ShardMessage] = []
    /// Nodes that can be reached since now: they are told what everybody must know.
    public var linked: [UInt16] = []
    /// What the nodes of the cluster speak (`ProtocolVersion`), where that has changed.
    public var spoken: UInt16?
    /// Where they are, where that has changed.
    public var regions: ClusterRegions?
    /// The layout for new pools, if that has changed.
    public var layout: ClusterLayout?
    /// What the node allows its shards to do with the time, where that has changed.
    public var time: TimeVerdict?
    /// The commit streams that commit nothing, as bits by their number, where that has changed.
    public var stalledStreams: UInt64?
    /// About the replicas of this core's shards, in order; taken before everything else.
    public var replicas: [ReplicaInput] = []
    /// Where the core's lane ends before this step.
    public var laneEnd: UInt64 = 0
    /// How much of the lane is on the disk before this step.
    public var laneSynced: UInt64 = 0
    /// Whether the journal has no room for new grants (pays, expiries and transfers still fit).
    public var storageIsFull = false
    /// True if `storageIsFull` is set because of the node's memory, while the disk has room.
    public var lacksOnlyMemory = false
    /// Whether all that a step asked to be durable (`EffectBuffer.asksForDurability`) is.
    public var isCaughtUp = true
    /// True while many callers use the core at once.
    public var isBusy = false
    private let passing = PassedByAddress()

    public init(capacity: Int = 1_024) {
        requests = PlainList(capacity: capacity)
        payloads.reserveCapacity(64)
        frames.reserveCapacity(64)
    }

    @inlinable public var isEmpty: Bool {
        requests.isEmpty && frames.isEmpty && linked.isEmpty && replicas.isEmpty && spoken == nil
            && regions == nil && time == nil && localCalls.isEmpty && stalledStreams == nil
            && layout == nil
    }

    public mutating func append(_ request: Request, payload: Payload) {
        var request = request
        if case .command(let command) = payload { return append(request, command: command) }
        if case .user(let text, let trace) = payload {
            request.payload = trace == nil ? -1 : Int32(payloads.count)
            if let trace { payloads.append(.trace(trace)) }
            return append(request, user: text)
        }
        if request.operation == .grab {
            return append(grab: request, user: payload.userText, tags: payload.options?.tags)
        }
        request.payload = Int32(payloads.count)
        payloads.append(payload)
        if case .options(_, let text?, _) = payload { return append(request, user: text) }
        requests.append(request)
    }

    @inlinable
    public mutating func append(_ request: Request, command: DomainCommand) {
        precondition(request.operation == .domain)
        var request = request
        request.payload = Int32(commands.count)
        commands.append(command)
        requests.append(request)
    }

    /// Allocates nothing when warm.
    public mutating func append(grab: Request, user: UserText?, tags: UserTags?) {
        var request = grab
        request.payload = tags == nil ? -1 : Int32(userTags.count)
        if let tags { userTags.append(tags) }
        if let user { return append(request, user: user) }
        requests.append(request)
    }

    /// Appends the request of a text user. Allocates nothing when warm.
    @inlinable @inline(__always)
    public mutating func append(_ request: Request, user: UserText) {
        var request = request
        request.user = 0
        request.userText = Int32(truncatingIfNeeded: userTexts.count)
        userTexts.append(user)
        requests.append(request)
    }

    /// The payload that one of this batch's requests takes along when it leaves the batch.
    @inlinable
    public func payload(of request: Request) -> Payload? {
        if request.operation == .domain { return .command(commands[Int(request.payload)]) }
        if request.operation == .grab, request.payload >= 0 {
            let user = userPayload(of: request)?.userText
            return ReserveOptions(tags: tags(of: request)).map { .options($0, user, nil) }
        }
        let payload = request.payload < 0 ? nil : payloads[Int(request.payload)]
        if request.userText < 0 { return payload }
        if case .options? = payload { return payload }
        return .user(userTexts[Int(request.userText)], payload?.trace)
    }

    /// A grab's payload without its tags. Allocates nothing.
    @inlinable
    public func userPayload(of grab: Request) -> Payload? {
        grab.userText < 0 ? nil : .user(userTexts[Int(grab.userText)], nil)
    }

    @inlinable
    public func tags(of grab: Request) -> UserTags? {
        grab.payload < 0 ? nil : userTags[Int(grab.payload)]
    }

    public mutating func removeAll() {
        requests.removeAll()
        userTexts.removeAll()
        userTags.removeAll()
        if !payloads.isEmpty { payloads.removeAll(keepingCapacity: true) }
        while let command = commands.popLast() { spareArguments.giveBack(command.arguments) }
        if !frames.isEmpty { frames.removeAll(keepingCapacity: true) }
        if !localCalls.isEmpty { localCalls.removeAll(keepingCapacity: true) }
        if !linked.isEmpty { linked.removeAll(keepingCapacity: true) }
        if !replicas.isEmpty { replicas.removeAll(keepingCapacity: true) }
        spoken = nil
        regions = nil
        layout = nil
        stalledStreams = nil
        time = nil
    }
}

/// A request for a shard of another core or node.
public struct Forward: Sendable {
    public var to: Route
    public var request: Request
    public var payload: Payload?

    public init(to: Route, request: Request, payload: Payload?) {
        self.to = to
        self.request = request
        self.payload = payload
    }
}

/// A frame for a shard of another core or node. Leaves once the journal holds what this step
/// appended.
public struct OutboundFrame: Sendable {
    public var to: Route
    /// Whom the frame is for, beyond the route; of an announcement: whom it is from.
    public var shard: ShardID
    public var frame: ShardMessage
    /// On whom it waits: see `CommitStream`.
    public var stream: UInt8

    public init(to: Route, shard: ShardID, frame: ShardMessage, stream: UInt8 = CommitStream.disk) {
        self.to = to
        self.shard = shard
        self.frame = frame
        self.stream = stream
    }
}

/// What one step wants done: values in buffers that are reused from step to step.
///
/// The shell first appends `journal` to the core's journal, then sends the replies (those that
/// wait, once it is durable), the frames (once durable) and the forwards (at once).
public struct EffectBuffer: ~Copyable {
    public var replies: PlainList<Reply>
    public var bodies: [Value] = []
    /// The storage of earlier bodies that were arrays.
    public var spareItems = SpareArrays<Value>()
    public var forwards: [Forward] = []
    public var frames: [OutboundFrame] = []
    /// For a `SignalQueue`, in order.
    public var signals: [Signal] = []
    /// Journal entries of this step, encoded, in order.
    public var journal = ByteSink()
    /// Whether the core wants to know when this step's entries are durable: the shell syncs them,
    /// and from then on sets `RequestBatch.isCaughtUp`. Until then it is false.
    public var asksForDurability = false
    /// When the core next wants a step even without requests; `Int64.max`: never.
    public var nextDeadlineMs: UnixMs = .max
    /// Whether something that the core has sent is not confirmed: it wants another step within
    /// `resendMs`, whatever comes.
    public var awaitsFrames = false
    public static let resendMs: Int64 = 500
    /// What is to be done about replicas, in order, after the journal was taken.
    public var replicas: [ReplicaOutput] = []
    /// By stream: the lane's position up to which everything may leave. Only of a core with
    /// replicas; the disk's stream is the shell's own.
    public var released = InlineArray<64, UInt64>(repeating: .max)
    /// Streams from this one on hold up nothing.
    public var streams = 1
    /// Shards without other members wait for the disk: the shell syncs, and tells how far it came
    /// (`ReplicaInput.durable`).
    public var wantsDisk = false
    private let passing = PassedByAddress()

    public init(capacity: Int = 1_024) {
        replies = PlainList(capacity: capacity)
        bodies.reserveCapacity(64)
        forwards.reserveCapacity(64)
        frames.reserveCapacity(64)
    }

    public mutating func fail(
        _ ticket: Ticket, _ code: ErrorCode, _ detail: String, waits: Bool = true,
        stream: UInt8 = CommitStream.disk
    ) {
        replies.append(
            Reply(
                ticket: ticket, shape: .error, error: code, waitsForJournal: waits,
                stream: stream, body: Int32(bodies.count)))
        bodies.append(.text(detail))
    }

    public mutating func answer(
        _ ticket: Ticket, _ body: Value, waits: Bool = true, stream: UInt8 = CommitStream.disk
    ) {
        replies.append(
            Reply(
                ticket: ticket, shape: .body, waitsForJournal: waits, stream: stream,
                body: Int32(bodies.count)))
        bodies.append(body)
    }

    /// Empties everything but the journal, which the shell takes over.
    public mutating func removeAll() {
        replies.removeAll()
        asksForDurability = false
        awaitsFrames = false
        wantsDisk = false
        if !replicas.isEmpty { replicas.removeAll(keepingCapacity: true) }
        if !signals.isEmpty { signals.removeAll(keepingCapacity: true) }
        while let body = bodies.popLast() {
            if case .array(let items) = consume body { spareItems.giveBack(items) }
        }
        if !forwards.isEmpty { forwards.removeAll(keepingCapacity: true) }
        if !frames.isEmpty { frames.removeAll(keepingCapacity: true) }
    }
}
