import Simulator

/// An axis of a chart: its range, its scale and its labelled ticks.
struct ChartAxis {
    /// With the unit, such as "latency (ms)".
    var title: String
    var range: ClosedRange<Double>
    var ticks: [(value: Double, label: String)]
    var isLogarithmic = false

    /// Where a value lies on the axis, from 0 to 1.
    func position(_ value: Double) -> Double {
        func scaled(_ value: Double) -> Double {
            isLogarithmic ? DeterministicMath.log(value) : value
        }
        let clamped = min(max(value, range.lowerBound), range.upperBound)
        let start = scaled(range.lowerBound)
        return (scaled(clamped) - start) / (scaled(range.upperBound) - start)
    }

    /// An axis from 0 to a round number, in at most five steps of at least `leastStep`.
    static func linear(_ title: String, upTo most: Double, leastStep: Double = 0.001) -> ChartAxis {
        let step = roundNumbers.first { $0 >= leastStep && $0 * 5 >= most } ?? most
        let steps = max(1, Int((most / step).rounded(.up)))
        let values = (0...steps).map { Double($0) * step }
        return ChartAxis(
            title: title, range: 0...values[steps],
            ticks: values.map { ($0, label($0, most: values[steps])) })
    }

    /// A linear axis, or a logarithmic one if the values are positive and far apart.
    static func fitting(_ title: String, _ values: [Double], leastStep: Double = 0.001) -> ChartAxis
    {
        let most = values.max() ?? 1
        guard let least = values.min(), most > least * 12,
            let first = roundNumbers.lastIndex(where: { $0 <= least }),
            let last = roundNumbers.firstIndex(where: { $0 >= most })
        else { return linear(title, upTo: most, leastStep: leastStep) }
        // Every third round number is a power of ten.
        let shown = (first...last).filter { last - first < 8 || $0 % 3 == 0 }.map {
            roundNumbers[$0]
        }
        return ChartAxis(
            title: title + ", log scale", range: roundNumbers[first]...roundNumbers[last],
            ticks: shown.map { ($0, label($0, most: roundNumbers[last])) }, isLogarithmic: true)
    }

    /// 0.001, 0.002, 0.005, 0.01 and so on.
    private static let roundNumbers: [Double] = {
        var numbers: [Double] = []
        var power = 1.0
        for _ in 0..<16 {
            for digit in [1.0, 2.0, 5.0] { numbers.append(digit * power / 1_000) }
            power *= 10
        }
        return numbers
    }()

    private static func label(_ value: Double, most: Double) -> String {
        if value >= 1e6 { return Text.number(value / 1e6) + "M" }
        return value >= 1e3 && most >= 1e4 ? Text.number(value / 1e3) + "k" : Text.number(value)
    }
}
