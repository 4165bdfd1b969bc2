/// Whether a prediction survives the error of the model and the changing speed of a machine.
///
/// The scenario runs once more, at that end of `costFactors` which could overturn the prediction.
public struct CapacityRange: Codable, Sendable {
    public enum Answer: String, Codable, Sendable { case holds, marginal, fails }

    public struct Bounds: Codable, Sendable {
        public let name: String
        public let unit: String
        public let low: Double
        public let high: Double
    }

    /// The CPU time of real nodes, in multiples of the calibrated one. See `bench/capacity`.
    public static let costFactors = 0.8...1.6

    public let answer: Answer
    /// That of the additional run.
    public let costFactor: Double
    public let objectives: [Bounds]

    /// The additional run of a scenario that holds. It does not depend on the calibrated one.
    public static func runSlower(
        _ scenario: CapacityScenario, calibration: Calibration, seed: UInt64
    ) -> CapacityResult {
        scenario.run(seed: seed, calibration: calibration.scaled(by: costFactors.upperBound))
    }

    /// - Parameters:
    ///   - calibrated: the judgement of the runs with `calibration` as it is.
    ///   - slower: waits for the result of `runSlower`, if the caller has begun that.
    public init(
        _ scenario: CapacityScenario, _ calibrated: CapacityJudgement, calibration: Calibration,
        seed: UInt64, slower: (() -> CapacityResult)? = nil
    ) {
        costFactor = calibrated.holds ? Self.costFactors.upperBound : Self.costFactors.lowerBound
        let begun = calibrated.holds ? slower?() : nil
        let result =
            begun ?? scenario.run(seed: seed, calibration: calibration.scaled(by: costFactor))
        let other = CapacityJudgement(scenario, [result])
        answer = other.holds != calibrated.holds ? .marginal : other.holds ? .holds : .fails
        objectives = other.objectives.map { one in
            let value = calibrated.objectives.first { $0.name == one.name }?.value ?? 0
            return Bounds(
                name: one.name, unit: one.unit, low: min(value, one.value),
                high: max(value, one.value))
        }
    }

    public var sentence: String {
        let bounds = objectives.map {
            "\($0.name) \(Text.number($0.low)) to \(Text.number($0.high)) \($0.unit)"
        }
        return
            "Answer: \(answer). Between the calibrated CPU times and \(costFactor) times those, expect "
            + bounds.joined(separator: ", ")
            + (answer == .marginal
                ? ". Real nodes may keep the SLO or miss it: add nodes, or measure." : ".")
    }
}

extension Calibration {
    /// With every CPU time multiplied. Disks and stalls stay as they are.
    func scaled(by factor: Double) -> Calibration {
        func scale(_ ns: inout UInt64) { ns = UInt64(Double(ns) * factor) }
        var scaled = self
        for index in measurements.indices where measurements[index].operation != .sync {
            for place in measurements[index].quantiles.indices {
                scale(&scaled.measurements[index].quantiles[place].ns)
            }
        }
        scaled.node?.scale(by: factor)
        return scaled
    }
}
