/// A chart as inline SVG, with a caption, a legend and two labelled axes.
///
/// Positions are percentages and the SVG has no view box, so the chart fits any width while its
/// text keeps its size.
struct Chart {
    struct Point {
        var x: Double
        var y: Double
        var isHollow = false
        /// Shown while the pointer is over a dot or a bar.
        var hint = ""
    }

    enum Style {
        case line, lineWithDots
        /// Bars of this width in units of the x axis, centred on their points.
        case bars(width: Double)
    }

    struct Series {
        var name: String
        var colour: String
        var style: Style
        var points: [Point]
    }

    /// A horizontal line for a limit of the SLO.
    struct Limit {
        var label: String
        var y: Double
        /// Where the line ends in a mark; nil if it crosses the chart.
        var x: Double?
    }

    var title: String
    var x: ChartAxis
    var y: ChartAxis
    var series: [Series]
    var limits: [Limit] = []
    /// Vertical lines, and their name in the legend.
    var marks: [Double] = []
    var marksName = ""

    static let blue = "#1f5fbf"
    static let lightBlue = "#a9c4ec"
    static let orange = "#d97706"
    static let purple = "#7c3aad"
    static let grey = "#55606e"
    private static let limitStroke =
        ##"stroke="#b3261e" stroke-width="1.5" stroke-dasharray="6 4""##
    private static let markStroke = ##"stroke="#1c2430" stroke-dasharray="2 3""##

    var html: String {
        let drawn = series.map { draw($0) }.joined()
        return """
            <figure><figcaption>\(HTML.escaped(title))</figcaption>
            <div class="legend">\(legend)</div>
            <div class="plot"><svg role="img" aria-label="\(HTML.escaped(title))">
            \(axes)\(drawn)\(rules)</svg></div></figure>

            """
    }

    private func left(_ value: Double) -> Double { Self.rounded(x.position(value) * 100) }
    private func top(_ value: Double) -> Double { Self.rounded(100 - y.position(value) * 100) }
    private static func rounded(_ value: Double) -> Double { (value * 100).rounded() / 100 }

    private var legend: String {
        func entry(_ name: String, _ stroke: String) -> String {
            """
            <span><svg width="20" height="10" aria-hidden="true">\
            <line x2="20" y1="5" y2="5" \(stroke)/></svg>\(HTML.escaped(name))</span>
            """
        }
        var entries = ""
        for one in series where !one.points.isEmpty {
            var width = 3
            if case .bars = one.style { width = 10 }
            entries += entry(one.name, "stroke=\"\(one.colour)\" stroke-width=\"\(width)\"")
        }
        if !limits.isEmpty { entries += entry("limit of the SLO", Self.limitStroke) }
        if !marks.isEmpty { entries += entry(marksName, Self.markStroke) }
        return entries
    }

    private var axes: String {
        var svg = ""
        for tick in y.ticks {
            let place = top(tick.value)
            svg += """
                <line x2="100%" y1="\(place)%" y2="\(place)%" stroke="#e4e8ec"/>\
                <text x="-7" y="\(place)%" dy="4" text-anchor="end">\(HTML.escaped(tick.label))</text>

                """
        }
        for tick in x.ticks {
            let place = left(tick.value)
            svg += """
                <line x1="\(place)%" x2="\(place)%" y2="100%" stroke="#e4e8ec"/>\
                <text x="\(place)%" y="100%" dy="18" text-anchor="middle">\(HTML.escaped(tick.label))</text>

                """
        }
        return svg + """
            <line y2="100%" stroke="#8792a0"/><line x2="100%" y1="100%" y2="100%" stroke="#8792a0"/>
            <text class="axis" x="-38" y="-16">\(HTML.escaped(y.title))</text>
            <text class="axis" x="50%" y="100%" dy="38" text-anchor="middle">\(HTML.escaped(x.title))</text>

            """
    }

    private func draw(_ series: Series) -> String {
        switch series.style {
        case .line: return line(series)
        case .lineWithDots:
            return line(series) + series.points.map { dot($0, series.colour) }.joined()
        case .bars(let width): return series.points.map { bar($0, width, series.colour) }.joined()
        }
    }

    private func line(_ series: Series) -> String {
        let points = series.points.map { "\(left($0.x)),\(top($0.y))" }.joined(separator: " ")
        return """
            <svg viewBox="0 0 100 100" preserveAspectRatio="none"><polyline points="\(points)" \
            fill="none" stroke="\(series.colour)" stroke-width="2" stroke-linejoin="round"/></svg>

            """
    }

    private func dot(_ point: Point, _ colour: String) -> String {
        let fill = point.isHollow ? "#fff" : colour
        return """
            <circle cx="\(left(point.x))%" cy="\(top(point.y))%" r="3.5" fill="\(fill)" \
            stroke="\(colour)" stroke-width="1.5"><title>\(HTML.escaped(point.hint))</title></circle>

            """
    }

    private func bar(_ point: Point, _ width: Double, _ colour: String) -> String {
        let start = left(point.x - width / 2)
        let span = Self.rounded(left(point.x + width / 2) - start)
        return """
            <rect x="\(start)%" y="\(top(point.y))%" width="\(span)%" \
            height="\(Self.rounded(100 - top(point.y)))%" fill="\(colour)">\
            <title>\(HTML.escaped(point.hint))</title></rect>

            """
    }

    private var rules: String {
        var svg = ""
        for mark in marks {
            svg +=
                "<line x1=\"\(left(mark))%\" x2=\"\(left(mark))%\" y2=\"100%\" \(Self.markStroke)/>\n"
        }
        for limit in limits {
            let end = limit.x.map { left($0) } ?? 100
            let place = top(limit.y)
            let tip = "<circle cx=\"\(end)%\" cy=\"\(place)%\" r=\"3\" fill=\"#b3261e\"/>"
            let anchor = end < 30 ? "start" : "end"
            svg += """
                <g class="limit"><line x2="\(end)%" y1="\(place)%" y2="\(place)%" \(Self.limitStroke)/>\
                \(limit.x == nil ? "" : tip)<text x="\(end)%" y="\(place)%" dy="-6" \
                text-anchor="\(anchor)">\(HTML.escaped(limit.label))</text></g>

                """
        }
        return svg
    }
}
