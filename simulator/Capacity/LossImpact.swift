import Histogram

/// What the users of a run with lost nodes go through.
public struct LossImpact: Codable, Sendable, Hashable {
    /// The cluster's nodes, including those that are lost.
    public var nodes: Int
    public var lostNodes: Int
    /// The time of the first loss.
    public var atSeconds: Double
    /// The users whose reply took over half a second, and their part of all users.
    public var waitingUsers: UInt64
    public var waitingPart: Double
    public var longestWaitMs: Double
    /// The users whose reply was an error, or who gave up.
    public var errors: UInt64
    public var unserved: UInt64
    public var shardsWithoutCopy: Int

    private static let waitMs = 500.0

    /// Nil if the run has no loss.
    init?(_ run: CapacityDiagnosis) {
        guard let atNs = run.scenario.losses.map(\.atNs).min() else { return nil }
        nodes = run.scenario.nodes
        lostNodes = run.result.nodes.count(where: \.isLost)
        atSeconds = Double(atNs) / 1e9
        longestWaitMs = CapacityReport.ms(run.result.percentileNs(100))
        waitingPart = longestWaitMs > Self.waitMs ? run.share(aboveMs: Self.waitMs) : 0
        waitingUsers = UInt64((waitingPart * Double(run.result.latencies.totalCount)).rounded())
        (errors, unserved) = (run.result.errors, run.result.unserved)
        shardsWithoutCopy = run.result.shardsWithoutCopy
    }

    /// For choosing the worst of several losses.
    var harm: UInt64 { waitingUsers + errors + unserved }

    var sentence: String {
        var text =
            "With \(lostNodes) of \(Text.count(nodes, "node")) lost at \(Text.duration(ms: atSeconds * 1_000)), "
            + "\(Text.count(waitingUsers, "user")) (\(Text.percent(waitingPart))) wait over "
            + "\(Text.duration(ms: Self.waitMs)), and the longest wait is \(Text.duration(ms: longestWaitMs))."
        if errors > 0 { text += " \(Text.count(errors, "user")) must try again." }
        if unserved > 0 { text += " \(Text.count(unserved, "user")) go without." }
        if shardsWithoutCopy > 0 {
            text +=
                " No copy is left of \(Text.count(shardsWithoutCopy, "shard")): on real nodes, their users wait until a node returns."
        }
        return text
    }
}
