/// A file of variables such as secrets.env, read as systemd reads it. An edit keeps all other text.
package struct EnvironmentFile: Equatable, Sendable {
    /// An assignment, a comment or an empty line.
    private struct Line: Equatable {
        var text: String
        var name: String?
        var value = ""
    }

    private var lines: [Line] = []

    package init(_ text: String = "") {
        var rest = text.unicodeScalars.drop { $0 == "\u{FEFF}" }
        while !rest.isEmpty {
            let start = rest
            var line = Line(text: "")
            let head = rest.drop(while: Self.isBlank).prefix { $0 != "=" && $0 != "\n" }
            let name = String(head.prefix { !Self.isBlank($0) })
            if rest[head.endIndex...].first == "=", !name.isEmpty,
                head.dropFirst(name.unicodeScalars.count).allSatisfy(Self.isBlank),
                name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
            {
                rest = rest[head.endIndex...].dropFirst()
                (line.name, line.value) = (name, Self.readValue(&rest))
            }
            rest = rest.drop { $0 != "\n" }
            line.text = String(start[..<rest.startIndex])
            lines.append(line)
            rest = rest.dropFirst()
        }
    }

    package var text: String { lines.map { $0.text + "\n" }.joined() }

    /// The number of the first line that is neither an assignment, a comment nor empty.
    package var firstStrayLine: Int? {
        var number = 1
        for line in lines {
            let first = line.text.unicodeScalars.first { !Self.isBlank($0) }
            if line.name == nil, let first, first != "#", first != ";" { return number }
            number += 1 + line.text.unicodeScalars.count { $0 == "\n" }
        }
        return nil
    }

    /// Of two assignments, the later one counts.
    package var variables: [String: String] {
        lines.reduce(into: [:]) { all, line in if let name = line.name { all[name] = line.value } }
    }

    package subscript(name: String) -> String? {
        get { lines.last { $0.name == name }?.value }
        set {
            let place = lines.firstIndex { $0.name == name } ?? lines.count
            lines.removeAll { $0.name == name }
            guard let newValue else { return }
            let text = name + "=" + Self.quoted(newValue)
            lines.insert(Line(text: text, name: name, value: newValue), at: place)
        }
    }

    /// A word as both a shell and systemd read it back.
    package static func quoted(_ word: String) -> String {
        if word.allSatisfy({ $0.isLetter || $0.isNumber || "/._-:,@".contains($0) }) { return word }
        return "'" + word.replacing("'", with: #"'"'"'"#) + "'"
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || scalar == "\t" || scalar == "\r"
    }

    /// Reads quoted parts, which may have line breaks, and then the rest of the line.
    private static func readValue(_ rest: inout Substring.UnicodeScalarView) -> String {
        var value = String.UnicodeScalarView()
        rest = rest.drop(while: isBlank)
        while let quote = rest.first, quote == "'" || quote == "\"" {
            rest.removeFirst()
            while let next = rest.popFirst(), next != quote {
                guard quote == "\"", next == "\\", let escaped = rest.popFirst() else {
                    value.append(next)
                    continue
                }
                if !"\"\\`$\n".unicodeScalars.contains(escaped) { value.append(next) }
                if escaped != "\n" { value.append(escaped) }
            }
            rest = rest.drop(while: isBlank)
        }
        var blanks = String.UnicodeScalarView()
        while rest.first != "\n", let next = rest.popFirst() {
            guard !isBlank(next) else {
                blanks.append(next)
                continue
            }
            value.append(contentsOf: blanks)
            blanks.removeAll()
            if next != "\\" {
                value.append(next)
            } else if let escaped = rest.popFirst(), escaped != "\n" {
                value.append(escaped)
            }
        }
        return String(value)
    }
}

extension EnvironmentFile {
    /// Sorted by name.
    package init(_ variables: [String: String]) {
        self.init()
        for (name, value) in variables.sorted(by: { $0.key < $1.key }) { self[name] = value }
    }
}
