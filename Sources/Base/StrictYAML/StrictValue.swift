/// A value of a file, and where it stands.
public struct StrictValue: Sendable {
    package enum Content: Sendable {
        case scalar(String)
        /// Nothing, `~` or `null`, as it was written.
        case null(String)
        case list([StrictValue])
        case map([Field])
    }

    package struct Field: Sendable {
        package let key: String
        package let line: Int
        package var value: StrictValue
        /// True for a top-level key that only holds anchors, and so need not be known.
        var isTemplate = false
    }

    package var content: Content
    let file: String
    /// From 1.
    public let line: Int
    /// Keys from the root, as `pools[0].users`. It is set when a reader reaches the value, since
    /// aliases put one value in several places.
    public private(set) var path: String

    init(content: Content, file: String, line: Int, path: String) {
        self.content = content
        self.file = file
        self.line = line
        self.path = path
    }

    /// A value of this map, with its path.
    package func child(_ field: Field) -> StrictValue {
        var child = field.value
        child.path = path.isEmpty ? field.key : "\(path).\(field.key)"
        return child
    }

    /// An element of this list, with its path.
    func child(_ element: StrictValue, at index: Int) -> StrictValue {
        var child = element
        child.path = "\(path)[\(index)]"
        return child
    }

    /// An error at this value, for what a reader checks itself.
    public func error(_ reason: String) -> StrictYAMLError {
        StrictYAMLError(
            file: file, line: line, reason: path.isEmpty ? reason : "\(path): \(reason)")
    }

    public var isMap: Bool {
        if case .map = content { true } else { false }
    }

    public var isList: Bool {
        if case .list = content { true } else { false }
    }

    public var isNull: Bool {
        if case .null = content { true } else { false }
    }

    /// What stands there, quoted or not.
    ///
    /// - Throws: where it is a list or a map.
    public func text() throws(StrictYAMLError) -> String {
        switch content {
        case .scalar(let text): return text
        case .null: throw error("there is no value; write one, or remove the key")
        case .list: throw error("a single value is needed, not a list")
        case .map: throw error("a single value is needed, not a map")
        }
    }

    /// Reads a map; every key must be asked for.
    ///
    /// - Throws: what `read` throws; else an error at the first key that it did not ask for.
    public func map<Result>(
        _ read: (inout StrictMap) throws(StrictYAMLError) -> Result
    ) throws(StrictYAMLError) -> Result {
        guard case .map(let fields) = content else {
            throw error("a map is needed: lines of key: value")
        }
        var map = StrictMap(fields: fields, value: self)
        let result = try read(&map)
        try map.finish()
        return result
    }

    /// Reads a list in order.
    public func list<Element>(
        _ read: (StrictValue) throws(StrictYAMLError) -> Element
    ) throws(StrictYAMLError) -> [Element] {
        guard case .list(let values) = content else {
            throw error("a list is needed: [a, b], or lines that begin with -")
        }
        var elements: [Element] = []
        for (index, value) in values.enumerated() {
            elements.append(try read(child(value, at: index)))
        }
        return elements
    }
}

/// A map that is being read: what is left unread is unknown, and an error.
public struct StrictMap {
    private let fields: [StrictValue.Field]
    private let value: StrictValue
    private var asked: Set<String> = []

    init(fields: [StrictValue.Field], value: StrictValue) {
        self.fields = fields
        self.value = value
    }

    /// An error at the map, for what a reader checks itself.
    public func error(_ reason: String) -> StrictYAMLError { value.error(reason) }

    /// Keys in the file's order; they count as asked for.
    public mutating func keys() -> [String] {
        asked.formUnion(fields.map(\.key))
        return fields.map(\.key)
    }

    public mutating func optional(_ key: String) -> StrictValue? {
        asked.insert(key)
        return fields.first { $0.key == key }.map(value.child)
    }

    public mutating func required(_ key: String) throws(StrictYAMLError) -> StrictValue {
        if let found = optional(key) { return found }
        if let near = fields.first(where: { Self.isNear($0.key, key) && !asked.contains($0.key) }) {
            throw StrictYAMLError(
                file: value.file, line: near.line,
                reason: "unknown key \(near.key), and \(key) is missing")
        }
        throw error("\(key) is missing")
    }

    /// Whether one is the other with a letter too many, too few or wrong.
    private static func isNear(_ a: String, _ b: String) -> Bool {
        let (a, b) = (Array(a.utf8), Array(b.utf8))
        guard a.count > 2, b.count > 2, abs(a.count - b.count) <= 1 else { return false }
        let front = zip(a, b).prefix { $0 == $1 }.count
        let back = zip(a.reversed(), b.reversed()).prefix { $0 == $1 }.count
        return front + back >= max(a.count, b.count) - 1
    }

    /// Checks that everything was asked for.
    func finish() throws(StrictYAMLError) {
        guard let unknown = fields.first(where: { !asked.contains($0.key) && !$0.isTemplate })
        else { return }
        let known = asked.sorted().joined(separator: ", ")
        throw StrictYAMLError(
            file: value.file, line: unknown.line,
            reason: (value.path.isEmpty ? "" : "\(value.path): ")
                + "unknown key \(unknown.key); known: \(known)")
    }
}
