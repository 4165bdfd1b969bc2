/// Builds the pieces of a page. Every function escapes the text that it is given.
enum HTML {
    static func escaped(_ text: String) -> String {
        var result = ""
        // By scalar: a combining mark would hide the "<" before it in one character.
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            case "\"": result += "&quot;"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    /// A paragraph in which text between backticks is code.
    static func paragraph(_ text: String, style: String? = nil) -> String {
        let text = keepingUnits(text)
        var body = ""
        for (index, part) in text.split(separator: "`", omittingEmptySubsequences: false)
            .enumerated()
        {
            body += index % 2 == 0 ? escaped(String(part)) : "<code>\(escaped(String(part)))</code>"
        }
        let attribute = style.map { " class=\"\($0)\"" } ?? ""
        return "<p\(attribute)>\(body)</p>\n"
    }

    /// Joins each number to its unit with a space at which no line breaks.
    private static func keepingUnits(_ text: String) -> String {
        var result = ""
        for word in text.split(separator: " ") {
            let isUnit = ["%", "s", "ms"].contains(
                String(word.prefix { !$0.isPunctuation || $0 == "%" }))
            if let last = result.last { result += isUnit && last.isNumber ? "\u{a0}" : " " }
            result += String(word)
        }
        return result
    }

    /// A table whose first row is its head. It scrolls sideways on a narrow screen.
    static func table(_ rows: [[String]]) -> String {
        var body = ""
        for (index, row) in rows.enumerated() {
            let tag = index == 0 ? "th" : "td"
            body += "<tr>" + row.map { "<\(tag)>\(escaped($0))</\(tag)>" }.joined() + "</tr>\n"
        }
        return "<div class=\"table\"><table>\(body)</table></div>\n"
    }

    static let style = """
        body{font:1rem/1.5 system-ui,sans-serif;color:#1c2430;background:#fff;max-width:54rem;
        margin:1.5rem auto;padding:0 1rem;overflow-wrap:anywhere;print-color-adjust:exact}
        h1{font-size:1.6rem;margin:0}h3{font-size:1rem;margin:1rem 0 0}
        h2{font-size:1.2rem;margin:2rem 0 .5rem;border-bottom:1px solid #d5dae1;break-after:avoid}
        p{margin:.5rem 0}code{background:#00000010;padding:0 .2em;border-radius:3px;font-size:.9em}
        .small{color:#55606e;font-size:.875rem}
        .box,.warning{border-left:5px solid #8792a0;background:#f3f5f7;padding:.5rem 1rem;margin:1rem 0}
        .holds{border-color:#176b3a;background:#eaf6ee}.fails{border-color:#b3261e;background:#fcefee}
        .warning{border-color:#b87700;background:#fff6e0}.verdict{font-size:1.15rem;font-weight:600}
        .needs{display:flex;flex-wrap:wrap;gap:1rem;margin:1rem 0}
        .need{flex:1 1 14rem;border:1px solid #d5dae1;border-radius:6px;padding:.5rem 1rem}
        .need p{margin:.2rem 0}.answer{font-size:1.6rem;font-weight:700;line-height:1.25}
        .table{overflow-x:auto;margin:.75rem 0}table{border-collapse:collapse;font-size:.9rem}
        td,th{padding:.2rem .6rem;text-align:right;white-space:nowrap;border-bottom:1px solid #e4e8ec;
        font-variant-numeric:tabular-nums}td:first-child,th:first-child{text-align:left;padding-left:0}
        dl{display:grid;grid-template-columns:6.5rem 1fr;gap:.25rem .75rem}dt{color:#55606e}dd{margin:0}
        figure{margin:1.25rem 0}figcaption{font-weight:600}figure,.box,.need,tr,dl{break-inside:avoid}
        .legend{display:flex;flex-wrap:wrap;gap:0 1rem;font-size:.85rem}
        .legend svg{margin-right:.35rem}.plot{padding:32px 18px 46px 52px}
        .plot>svg{display:block;width:100%;height:220px}svg{overflow:visible}
        text{font-size:12px;fill:#55606e}polyline{vector-effect:non-scaling-stroke}
        .limit text{fill:#b3261e;font-weight:600;stroke:#fff;stroke-width:3px;paint-order:stroke}
        @media print{html{font-size:12px}body{margin:0 auto}.plot>svg{height:170px}}
        """
}
