/// The key `clocks` of a fault scenario: one machine's clock is wrong by seconds, hours or years, and
/// the run is judged by the true time.
public struct WrongClocks: Sendable, Hashable, Codable {
    /// True if the store runs on another machine, so that its clock is a witness.
    public var isStoreWitness: Bool

    public init(isStoreWitness: Bool) { self.isStoreWitness = isStoreWitness }

    /// Why the scenario cannot have wrong clocks; nil if it can.
    public func problem(_ scenario: Scenario) -> String? {
        guard scenario.isCluster else { return "clocks need cluster: true, also with one node" }
        let losses = FaultKind.allCases.filter {
            $0.isWrongDisk || $0 == .storeRestored || $0 == .databaseRestored
        }
        return losses.first(where: scenario.allows).map {
            "clocks cannot be combined with \($0.rawValue)"
        }
    }

    /// The size of a step in seconds, for a number from 0 to 1: up to a minute, up to two days, or up
    /// to ten years. Two steps in three go forwards.
    static func stepSeconds(_ unit: Double) -> Double {
        let steps: [ClosedRange<Double>] = [
            5...50, 3_600...172_800, 3_600...172_800, 31_536_000...315_360_000,
        ]
        let scaled = unit * Double(3 * steps.count)
        let place = min(Int(scaled), 3 * steps.count - 1)
        let range = steps[place % steps.count]
        let seconds =
            range.lowerBound + (range.upperBound - range.lowerBound) * (scaled - Double(place))
        return (place < steps.count ? -seconds : seconds).rounded()
    }
}

extension Scenario {
    /// True if request ids and ended holds may leave memory within a run: by a short retention, or
    /// because an operator has accepted a wrong one.
    var mayForgetRequests: Bool {
        isArchiving || hasLateRetries == true || (clocks != nil && allows(.wrongClockAccepted))
    }
}
