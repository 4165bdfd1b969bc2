extension CapacityReport {
    /// The report for a terminal. It begins with the advice or the verdict, and the warnings follow.
    public var text: String {
        var sections: [[String]] = [
            [lead] + Self.listed(advice?.lines ?? []) + afterLead.flatMap { Text.wrapped($0) }
                + warnings.flatMap { Text.wrapped($0, prefix: "Warning: ") },
            causes.flatMap { Text.wrapped($0, prefix: "- ") },
        ]
        if let range { sections.append(Text.wrapped(range.sentence)) }
        sections.append(consequences.flatMap { Text.wrapped($0) })
        sections.append(planLines)
        sections.append(["\(scenario): \(headline)"])
        if !objectives.isEmpty { sections.append(Self.aligned(objectiveRows)) }
        sections.append(Self.aligned(replicationRows) + Text.wrapped(Self.replicationNote))
        if replications.count > 1 { sections.append(Self.aligned(meanRows)) }
        sections.append(["Machines"] + Self.aligned(machineRows) + Text.wrapped(machineNote))
        sections.append(Text.wrapped(bottleneckSentence) + busiestNodeLines)
        sections.append(notes.flatMap { Text.wrapped($0) })
        for pool in pools {
            sections.append(
                [pool.title] + pool.sentences.flatMap { Text.wrapped($0, prefix: "  ") })
        }
        sections.append(["Assumptions"] + Self.listed(assumptions))
        sections.append(contradictions)
        sections.append(["replay: \(replay)"])
        return sections.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }
            .joined(separator: "\n\n")
    }

    private static func listed(_ entries: [Entry]) -> [String] {
        entries.flatMap { Text.wrapped($0.value, prefix: "  " + Text.left($0.name, 13)) }
    }

    private static func aligned(_ rows: [[String]]) -> [String] {
        let widths = rows[0].indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            zip(row, widths).map { Text.right($0.0, $0.1 + 2) }.joined()
        }
    }

    private var planLines: [String] {
        guard !needs.isEmpty else { return [] }
        var lines = ["Nodes needed"]
        for need in needs {
            if need.losses > 0 {
                lines += ["", "\(Self.label(losses: need.losses)) at the worst moment"]
            }
            let answer = Self.size(need).map { "\($0), \(comparison(need.nodes ?? 0))" }
            lines.append(
                "  \(Self.purpose(need)): \(answer ?? shortfall(of: need).lowercased())")
            for cause in explanations(need) {
                lines += Text.wrapped(cause, prefix: "  - ")
            }
        }
        if needs.contains(where: { $0.nodes != nil }) {
            lines += [""] + Text.wrapped(planNote)
        }
        return lines
    }

    private var busiestNodeLines: [String] {
        heatMap.sorted { $0.peakUtilisation > $1.peakUtilisation }.prefix(3).map { node in
            "  node \(node.node)\(node.isLost ? " (lost)" : ""): "
                + "\(Text.percent(node.peakUtilisation)) busy at its peak, "
                + "\(Text.percent(node.share)) of all requests, "
                + "a queue of up to \(Text.grouped(Int64(node.peakWaiting)))"
        }
    }
}
