public import Admission
public import EdgeMachine

/// Who waits for one event loop, and whom it has rejected since it started.
public struct AdmissionStatistics: Sendable {
    public struct LaneNumbers: Sendable {
        public var waiting = 0
        /// The longest wait within the last 30 to 60 s.
        public var longestWaitNs: UInt64 = 0
        /// Rejected requests and handshakes, by `ShedCause.rawValue`.
        public var shed = [UInt64](repeating: 0, count: ShedCause.allCases.count)
    }

    private var lanes = [LaneNumbers](repeating: LaneNumbers(), count: Lane.allCases.count)
    /// Clients that left while they waited.
    public var hungUp: UInt64 = 0

    /// Providers' callbacks whose procedures run, and those that wait for a place.
    public var callbacks = (running: 0, waiting: 0)

    public init() {}

    /// A rejection counts in a lane of its own class, wherever the request has waited.
    public func shed(of importance: Importance) -> UInt64 {
        Lane.allCases.filter { $0.importance == importance }.flatMap { self[$0].shed }.reduce(0, &+)
    }

    public subscript(lane: Lane) -> LaneNumbers {
        get { lanes[lane.rawValue] }
        _modify { yield &lanes[lane.rawValue] }
    }
}
