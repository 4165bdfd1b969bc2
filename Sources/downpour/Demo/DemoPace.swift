import CLILoad
import CLIShared
import Foundation

/// How fast the demo's users come, and why.
///
/// The nodes, their store and the crowd share one machine, so a crowd that is too fast would show a
/// queue for its CPUs and not the cluster's latency.
struct DemoPace {
    enum Reason: String {
        /// `--rate` named it.
        case given
        /// It is half of the trial's peak.
        case measured
        /// At that rate the crowd would be over before a node could be killed in its middle.
        case smallCrowd
        /// At half of the peak the crowd would take more than `longestSeconds`.
        case timeLimit
    }

    let reason: Reason
    /// Users a second while there are packets.
    let rate: Double
    /// The part of the users who come at `rate`. The others come `Crowd.lateFactor` times as fast.
    let earlyShare: Double
    /// Nil if the rate was given.
    let trial: DemoTrial?
    private let users: Int

    static let shortestSeconds = 1.8
    static let longestSeconds = 3_600

    /// All users come at the given rate.
    init(users: Int, rate: Int) {
        let fastest = Double(users) / Self.shortestSeconds
        self.users = users
        self.rate = min(Double(rate), fastest)
        reason = Double(rate) > fastest ? .smallCrowd : .given
        earlyShare = 1
        trial = nil
    }

    /// Users come at half of the trial's peak, rounded up to a hundred, until the packets are gone.
    init(users: Int, packets: Int64, trial: DemoTrial) {
        let half = Double((trial.peak / 200 + 1) * 100)
        let slowest = Double(users) / Double(Self.longestSeconds)
        let fastest = Double(users) / Self.shortestSeconds
        self.users = users
        self.trial = trial
        rate = min(max(half, slowest), fastest)
        reason = half > fastest ? .smallCrowd : half < slowest ? .timeLimit : .measured
        // Users take up to a second to react, and slices do not run out together.
        let early = max(Double(packets) + rate, rate * Self.shortestSeconds)
        earlyShare = reason == .smallCrowd ? 1 : min(1, early / Double(users))
    }

    /// The time over which users would be notified if all came at `rate`.
    var evenSeconds: Double { Double(users) / rate }
    /// The time over which users are notified.
    var seconds: Double { evenSeconds * (earlyShare + (1 - earlyShare) / Crowd.lateFactor) }

    private var chosen: Int64 { Int64(rate.rounded()) }
    private var soldOut: Int64 {
        Int64((earlyShare < 1 ? rate * Crowd.lateFactor : rate).rounded())
    }

    var document: [String: Any] {
        [
            "chosen": chosen, "soldOut": soldOut, "reason": reason.rawValue,
            "peak": trial?.peak ?? NSNull(),
            "trial": trial.map {
                ["grants": $0.grants, "fen": $0.fen, "seconds": $0.seconds] as [String: Any]
            } ?? NSNull(),
        ]
    }

    var lines: [String] {
        var lines = ["", "Rate"]
        if let trial {
            lines.append(
                "  peak      \(Figures.grouped(trial.peak)) grabs/s on this machine: a trial granted, "
                    + "paid and stored \(Figures.grouped(trial.grants)) packets in "
                    + String(format: "%.1f s", trial.seconds))
            lines += [
                "            Benchmarks show more, because this rate includes payouts and the",
                "            store, and because all nodes share this machine with the crowd.",
            ]
        }
        lines.append("  chosen    \(Figures.grouped(chosen)) users/s: \(explanation)")
        if earlyShare < 1 {
            lines.append(
                "  sold out  \(Figures.grouped(soldOut)) users/s once the packets are gone, "
                    + "because those replies write nothing")
        }
        return lines
    }

    private var explanation: String {
        switch reason {
        case .given: "given by --rate"
        case .measured: "half of the peak, to leave room for the failover; --rate sets another"
        case .smallCrowd: "a small crowd is spread over \(Self.shortestSeconds) s"
        case .timeLimit: "more than half of the peak, so that all users come within an hour"
        }
    }
}
