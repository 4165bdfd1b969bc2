/// One large room on a cluster without faults. `README.md` beside this file states the model.
public struct RoomCapacityScenario: Sendable {
    public var name: String
    public var nodes: Int
    /// Event loops of each node.
    public var cores = 1
    public var viewers: Int
    public var seed: UInt64 = 1
    /// Viewers arrive evenly over this time.
    public var joinNs: UInt64 = 10_000_000_000
    /// Events and chat begin when all viewers have joined, and go on for this long.
    public var showNs: UInt64 = 10_000_000_000
    public var eventsPerSecond = 2
    public var chatPerSecond = 20
    /// What one write to a socket costs its event loop.
    public var writeNs: UInt64 = 6_800
    /// The objective: 99 % of the events reach their viewer within this time.
    public var p99Ns: UInt64 = 1_000_000_000

    public init(name: String, nodes: Int, viewers: Int) {
        self.name = name
        self.nodes = nodes
        self.viewers = viewers
    }

    public func run() -> RoomCapacityResult { RoomCapacityRun(self).run() }
}

public struct RoomCapacityResult: Sendable, Codable, Equatable {
    public var viewers = 0
    /// What `ROOM.INFO` says at the end.
    public var members: UInt64 = 0
    public var users: UInt64 = 0
    /// When the last subscribe reply was written; nil if some viewer got none.
    public var joinedNs: UInt64?
    /// From a viewer's arrival to its subscribe reply.
    public var joinP99Ns: UInt64 = 0
    public var events = 0
    public var eventDeliveries = 0
    public var chatDeliveries = 0
    /// Writes to viewers' sockets.
    public var writes = 0
    /// The home's flushes after all have joined, and the batches that they sent to other nodes.
    public var flushes = 0
    public var busBatches = 0
    /// From a publish to the end of the write to a viewer's socket.
    public var latencyP50Ns: UInt64 = 0
    public var latencyP99Ns: UInt64 = 0
    public var latencyMaxNs: UInt64 = 0
    /// Events that did not follow the viewer's last one.
    public var gaps = 0
    /// Errors, unsubscribes and closed connections.
    public var errors = 0

    /// True if the counts are exact and every viewer has read every event once and in order.
    public var isClean: Bool {
        joinedNs != nil && members == viewers && users == viewers && gaps == 0 && errors == 0
            && eventDeliveries == events * viewers
    }

    public func holds(_ scenario: RoomCapacityScenario) -> Bool { latencyP99Ns <= scenario.p99Ns }

    public func text(_ scenario: RoomCapacityScenario) -> String {
        func tenths(_ value: Double) -> Double { (value * 10).rounded() / 10 }
        func ms(_ ns: UInt64) -> String { "\(tenths(Double(ns) / 1e6)) ms" }
        let perFlush = tenths(Double(busBatches) / Double(max(1, flushes)))
        let verdict = !isClean ? "WRONG" : holds(scenario) ? "holds" : "does not hold"
        return """
            \(scenario.name): \(viewers) viewers of one room, \(scenario.nodes) nodes, \
            \(scenario.nodes * scenario.cores) event loops
            model       \(Double(scenario.writeNs) / 1_000) µs per socket write; no other work \
            and no viewer's network takes time
            counted     \(members) members, \(users) users
            joined      \(joinedNs.map { "all after \(ms($0))" } ?? "not all") \
            (arrivals over \(ms(scenario.joinNs))); p99 of one join \(ms(joinP99Ns))
            deliveries  \(eventDeliveries) of \(events) events, \(chatDeliveries) of chat; \
            \(writes) socket writes in all
            bus         \(perFlush) messages per flush (\(flushes) flushes)
            latency     publish to receipt: p50 \(ms(latencyP50Ns)), p99 \(ms(latencyP99Ns)), \
            max \(ms(latencyMaxNs))
            checks      \(gaps) gaps, \(errors) errors
            objective   p99 within \(ms(scenario.p99Ns)): \(verdict)
            """
    }
}
