import DownpourClient

/// A value that a client sent. Each way to read it checks it, and throws a problem that names it.
struct Field: Sendable {
    /// The greatest integer that JavaScript reads exactly.
    static let maxID: Int64 = (1 << 53) - 1

    /// For example `inspection[2]`; empty for the body itself.
    let name: String
    let value: JSON?
    /// True for a parameter of a URL, where numbers are written as text.
    var isParameter = false

    /// Nil if the value is absent or null.
    var optional: Field? { value == nil || value == .null ? nil : self }

    subscript(key: String) -> Field {
        Field(name: name.isEmpty ? key : "\(name).\(key)", value: value?[key])
    }

    /// Checks that this is an object, and has no other keys than these.
    func object(_ keys: [String]) throws(Problem) -> Field {
        guard case .object(let fields) = value else { throw wrong("a JSON object") }
        if let unknown = fields.keys.sorted().first(where: { !keys.contains($0) }) {
            let known = keys.joined(separator: ", ")
            throw .invalid(
                self[String(unknown.prefix(64))].name, "is unknown; the fields are \(known)")
        }
        return self
    }

    /// - Parameters:
    ///   - length: in Unicode code points. A text that may not be empty may not be blank either.
    ///   - multiline: allows line breaks and tabs. Other control characters are always rejected.
    func text(_ length: ClosedRange<Int>, multiline: Bool = false) throws(Problem) -> String {
        guard case .text(let text) = value, length.contains(text.unicodeScalars.count) else {
            throw wrong("a text of \(length.lowerBound) to \(length.upperBound) characters")
        }
        let allowed: [Unicode.Scalar] = multiline ? ["\n", "\r", "\t"] : []
        for scalar in text.unicodeScalars
        where scalar.properties.generalCategory == .control && !allowed.contains(scalar) {
            throw .invalid(name, "must not contain control characters")
        }
        if length.lowerBound > 0, text.allSatisfy(\.isWhitespace) {
            throw .invalid(name, "must not be blank")
        }
        return text
    }

    func integer(_ range: ClosedRange<Int64>) throws(Problem) -> Int64 {
        let number = isParameter ? value?.text.flatMap { Int64($0) } : value?.integer
        guard let number, range.contains(number) else {
            throw wrong("an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func id() throws(Problem) -> Int64 { try integer(1...Self.maxID) }

    func flag() throws(Problem) -> Bool {
        guard case .bool(let flag) = value else { throw wrong("true or false") }
        return flag
    }

    func choice<Choice: RawRepresentable<String> & CaseIterable>(
        _: Choice.Type
    ) throws(Problem) -> Choice {
        guard let choice = value?.text.flatMap(Choice.init) else {
            throw wrong("one of " + Choice.allCases.map(\.rawValue).joined(separator: ", "))
        }
        return choice
    }

    /// In a URL, the items are separated by commas.
    func list(_ count: ClosedRange<Int>) throws(Problem) -> [Field] {
        var value = value
        if isParameter, let text = value?.text {
            value = .array(text.split(separator: ",").map { .text(String($0)) })
        }
        guard case .array(let items) = value, count.contains(items.count) else {
            let size = count.count == 1 ? "" : "\(count.lowerBound) to "
            throw wrong("a list of \(size)\(count.upperBound) items")
        }
        return items.enumerated().map {
            Field(name: "\(name)[\($0)]", value: $1, isParameter: isParameter)
        }
    }

    /// Different tags of 1 to 20 characters, without commas.
    func tags(_ count: ClosedRange<Int>) throws(Problem) -> [String] {
        var tags: [String] = []
        for item in try list(count) {
            let tag = try item.text(1...20)
            guard !tag.utf8.contains(UInt8(ascii: ",")), !tags.contains(tag) else {
                throw .invalid(item.name, "must differ from the other tags, and have no comma")
            }
            tags.append(tag)
        }
        return tags
    }

    private func wrong(_ expected: String) -> Problem {
        .invalid(
            name.isEmpty ? "body" : name,
            "\(value == nil ? "is required, and " : "")must be \(expected)")
    }
}
