extension CapacityReport {
    /// The report as one page, without scripts or other files.
    public var html: String {
        let name = HTML.escaped(scenario)
        let sections = [
            answerSection, machineSection, planSection, latencySection, loadSection, poolSection,
            assumptionSection,
        ]
        return """
            <!doctype html><html lang="en"><head><meta charset="utf-8">
            <meta name="viewport" content="width=device-width,initial-scale=1">
            <title>Capacity of \(name)</title><style>
            \(HTML.style)
            </style></head><body><h1>Capacity of \(name)</h1>
            \(HTML.paragraph("\(headline), simulated", style: "small"))\(sections.joined())</body></html>

            """
    }

    private var answerSection: String {
        let style =
            objectives.isEmpty || advice != nil || range?.answer == .marginal
                || (holds && connectionsWarning != nil)
            ? "" : holds ? " holds" : " fails"
        var html = "<div class=\"box\(style)\">" + HTML.paragraph(lead, style: "verdict")
        if let advice { html += "<dl>\(Self.terms(advice.lines))</dl>" }
        html += afterLead.map { HTML.paragraph($0) }.joined()
        if let range { html += HTML.paragraph(range.sentence, style: "range") }
        html += warnings.map { HTML.paragraph($0, style: "warning") }.joined()
        html += consequences.map { HTML.paragraph($0) }.joined()
        html += "</div>\n"
        if !needs.isEmpty {
            html += "<div class=\"needs\">" + needs.map { card($0) }.joined() + "</div>\n"
        }
        if !causes.isEmpty {
            html +=
                "<h3>Why the SLO does not hold</h3>" + causes.map { HTML.paragraph($0) }.joined()
        }
        html += contradictions.map { HTML.paragraph($0, style: "warning") }.joined()
        if !objectives.isEmpty { html += HTML.table(objectiveRows) }
        return html
    }

    private func card(_ need: CapacityPlan.Need) -> String {
        var html = HTML.paragraph("Needed " + Self.purpose(need))
        if let needed = need.nodes, let size = Self.size(need) {
            html += HTML.paragraph(size, style: "answer")
            html += HTML.paragraph(comparison(needed), style: "small")
        } else {
            html += HTML.paragraph(shortfall(of: need), style: advice == nil ? "answer" : "small")
        }
        html += explanations(need).map { HTML.paragraph($0, style: "small") }.joined()
        return "<div class=\"need\">\(html)</div>\n"
    }

    private var machineSection: String {
        "<h2>Machines</h2>" + HTML.table(machineRows) + HTML.paragraph(machineNote, style: "small")
    }

    private var planSection: String {
        let charts = planCharts
        guard !charts.isEmpty else { return "" }
        let objectives = objectives.filter { !$0.isOfMachine }
        var rows = [["nodes", "lost", "SLO"] + objectives.map(\.name) + ["peak CPU", "seed"]]
        for need in needs {
            for trial in need.trials {
                var row = [
                    "\(trial.nodes)", "\(need.losses)", trial.holds ? "holds" : "fails",
                ]
                row += objectives.map { $0.text(trial.judged($0.name)?.value ?? 0) }
                row += [Text.percent(trial.utilisation), "\(trial.seed)"]
                rows.append(row)
            }
        }
        let dots = "Each dot is a run: filled if the whole SLO holds, hollow if it does not."
        return """
            <h2>Nodes needed</h2>\(HTML.paragraph(planNote))\(charts.map(\.html).joined())\
            \(HTML.paragraph(dots, style: "small"))\
            <details><summary>The runs of the search</summary>\(HTML.table(rows))</details>

            """
    }

    private var latencySection: String {
        var html = "<h2>Latency with \(Text.count(nodes, "node"))</h2>"
        // The last column is the digest, which does not help a reader of the page.
        html += latencyChart.html + HTML.table(replicationRows.map { Array($0.dropLast()) })
        html += HTML.paragraph(Self.replicationNote, style: "small")
        guard replications.count > 1 else { return html }
        html += HTML.table(meanRows)
        return html
            + HTML.paragraph(
                "The SLO is judged by the upper end of the confidence interval. The charts and the pools show the first run.",
                style: "small")
    }

    private var loadSection: String {
        var html =
            "<h2>Load with \(Text.count(nodes, "node"))</h2>" + HTML.paragraph(bottleneckSentence)
        html += timeCharts.map(\.html).joined() + nodeChart.html
        return html + notes.map { HTML.paragraph($0) }.joined()
    }

    private var poolSection: String {
        var html = "<h2>Pools</h2>"
        for pool in pools {
            html += "<h3>\(HTML.escaped(pool.title))</h3>"
            html += HTML.paragraph(pool.sentences.joined(separator: " "))
        }
        return html
    }

    private static func terms(_ entries: [Entry]) -> String {
        entries.map { "<dt>\(HTML.escaped($0.name))</dt><dd>\(HTML.escaped($0.value))</dd>\n" }
            .joined()
    }

    private var assumptionSection: String {
        return """
            <h2>Assumptions</h2><dl>\(Self.terms(assumptions))\
            <dt>replay</dt><dd><code>\(HTML.escaped(replay))</code></dd></dl>

            """
    }
}
