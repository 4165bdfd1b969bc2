import Simulator

/// The charts of the page.
extension CapacityReport {
    /// The most bars of a chart. Beyond it, a bar stands for several neighbours.
    private static let barLimit = 150

    /// p99 against the number of nodes, and likewise each other objective that a run missed.
    var planCharts: [Chart] {
        let trials = needs.flatMap(\.trials)
        guard !trials.isEmpty else { return [] }
        let p99 = objectives.first { $0.percentile == 99 }
        var charts = [planChart("p99", unit: "ms", limit: p99?.limit) { $0.p99Ms }]
        for objective in objectives where objective.percentile != 99 {
            guard trials.contains(where: { $0.judged(objective.name)?.holds == false }) else {
                continue
            }
            let chart = planChart(objective.name, unit: objective.unit, limit: objective.limit) {
                $0.judged(objective.name)?.value ?? 0
            }
            charts.append(chart)
        }
        return charts
    }

    private func planChart(
        _ name: String, unit: String, limit: Double?, value: (CapacityPlan.Trial) -> Double
    ) -> Chart {
        let colours = [Chart.blue, Chart.orange, Chart.purple]
        var series: [Chart.Series] = []
        for (index, need) in needs.enumerated() {
            let points: [Chart.Point] = need.trials.map { trial in
                Chart.Point(
                    x: Double(trial.nodes), y: value(trial), isHollow: !trial.holds,
                    hint: "\(Text.count(trial.nodes, "node")): \(Text.number(value(trial))) \(unit)"
                )
            }
            series.append(
                Chart.Series(
                    name: Self.label(losses: need.losses), colour: colours[index % colours.count],
                    style: .lineWithDots, points: points))
        }
        let points = series.flatMap(\.points)
        var limits: [Chart.Limit] = []
        if let limit {
            limits.append(Chart.Limit(label: "\(name) ≤ \(Text.number(limit)) \(unit)", y: limit))
        }
        return Chart(
            title: "\(name) by number of nodes",
            x: .fitting("nodes", points.map(\.x) + [Double(nodes)], leastStep: 1),
            y: .fitting("\(name) (\(unit))", points.map(\.y) + limits.map(\.y)),
            series: series, limits: limits, marks: [Double(nodes)], marksName: "this scenario")
    }

    /// Each further nine of the percentile takes the same width.
    var latencyChart: Chart {
        func nines(_ percentile: Double) -> Double {
            percentile >= 100
                ? 5
                : min(
                    5, DeterministicMath.log(100 / (100 - percentile)) / DeterministicMath.log(10))
        }
        let points: [Chart.Point] = latencyCurve.filter {
            $0.percentile <= 99.99 || $0.percentile >= 100
        }.map {
            let name = CapacityJudgement.name(ofPercentile: $0.percentile)
            return Chart.Point(
                x: nines($0.percentile), y: $0.ms, hint: "\(name): \(Text.number($0.ms)) ms")
        }
        var limits: [Chart.Limit] = []
        for objective in objectives {
            guard let percentile = objective.percentile else { continue }
            let label = "\(objective.name) ≤ \(objective.text(objective.limit))"
            limits.append(Chart.Limit(label: label, y: objective.limit, x: nines(percentile)))
        }
        let percentiles: [Double] = [50, 90, 99, 99.9, 99.99, 100]
        let axis = ChartAxis(
            title: "percentile of users", range: 0...5,
            ticks: percentiles.map { (nines($0), CapacityJudgement.name(ofPercentile: $0)) })
        let curve = Chart.Series(
            name: "seed \(replications[0].seed)", colour: Chart.blue, style: .lineWithDots,
            points: points)
        return Chart(
            title: "Latency by percentile", x: axis,
            y: .fitting("latency (ms)", points.map(\.y) + limits.map(\.y)), series: [curve],
            limits: limits)
    }

    /// Arrivals and CPU use, on the same time axis.
    var timeCharts: [Chart] {
        let intervalSeconds = Double(LoadMap.intervalNs) / 1e9
        let (size, groups) = Self.grouped(timeline)
        let width = Double(size) * intervalSeconds
        func peaks(_ unit: String, _ value: (Interval) -> Double) -> [Chart.Point] {
            groups.map { group in
                let peak = group.map(value).max() ?? 0
                return Chart.Point(
                    x: group[0].seconds + width / 2, y: peak,
                    hint: "\(Text.number(group[0].seconds)) s: \(Text.number(peak)) \(unit)")
            }
        }
        let end = Double(groups.count) * width
        let time = ChartAxis.linear("time since the opening (s)", upTo: end)
        let arrivals = peaks("users/s") { Double($0.arrivals) / intervalSeconds }
        let mean = peaks("%") { $0.meanUtilisation * 100 }
        let highest = peaks("%") { $0.highestUtilisation * 100 }
        let losses = lossSeconds.filter { $0 <= end }
        let crowd = Chart(
            title: "Arrivals over time", x: time,
            y: .linear("users per second", upTo: arrivals.map(\.y).max() ?? 1, leastStep: 1),
            series: [
                Chart.Series(
                    name: "users who send", colour: Chart.lightBlue,
                    style: .bars(width: width * 0.9), points: arrivals)
            ], marks: losses, marksName: "nodes are lost")
        let use = Chart(
            title: "CPU use over time", x: time, y: .linear("busy (%)", upTo: 100),
            series: [
                Chart.Series(
                    name: "busiest event loop", colour: Chart.orange, style: .line, points: highest),
                Chart.Series(
                    name: "mean of all event loops", colour: Chart.blue, style: .line, points: mean),
            ], marks: losses, marksName: "nodes are lost")
        return [crowd, use]
    }

    var nodeChart: Chart {
        let (size, groups) = Self.grouped(heatMap)
        var peaks: [Chart.Point] = []
        var lost: [Chart.Point] = []
        var means: [Chart.Point] = []
        for group in groups {
            let node = group.max { $0.peakUtilisation < $1.peakUtilisation } ?? group[0]
            let x = Double(group[0].node) + Double(size - 1) / 2
            let hint =
                "node \(node.node): \(Text.percent(node.peakUtilisation)) at its peak, \(Text.percent(node.share)) of all requests"
            let peak = Chart.Point(x: x, y: node.peakUtilisation * 100, hint: hint)
            if node.isLost { lost.append(peak) } else { peaks.append(peak) }
            means.append(Chart.Point(x: x, y: node.utilisation * 100, hint: hint))
        }
        var axis = ChartAxis.linear(
            size == 1 ? "node" : "node (each bar is the busiest of \(size))",
            upTo: Double(nodes - 1), leastStep: 1)
        if nodes <= 12 { axis.ticks = (0..<nodes).map { (Double($0), String($0)) } }
        axis.ticks.removeAll { $0.value >= Double(nodes) }
        axis.range = -0.5...(Double(groups.count * size) - 0.5)
        let style = Chart.Style.bars(width: Double(size) * 0.8)
        return Chart(
            title: "Load by node", x: axis, y: .linear("busy (%)", upTo: 100),
            series: [
                Chart.Series(
                    name: "busiest event loop's peak", colour: Chart.lightBlue, style: style,
                    points: peaks),
                Chart.Series(
                    name: "peak of a lost node", colour: Chart.grey, style: style, points: lost),
                Chart.Series(
                    name: "mean over the run", colour: Chart.blue, style: style, points: means),
            ])
    }

    /// Splits items into at most `barLimit` groups of neighbours.
    private static func grouped<Item>(_ items: [Item]) -> (size: Int, groups: [[Item]]) {
        let size = max(1, (items.count + barLimit - 1) / barLimit)
        let starts = stride(from: 0, to: items.count, by: size)
        return (size, starts.map { Array(items[$0..<min($0 + size, items.count)]) })
    }
}
