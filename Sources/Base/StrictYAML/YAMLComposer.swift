import Quantities

/// Builds the tree of a document from its events, and enforces the limits of `StrictYAML`.
///
/// An alias shares its anchor's storage, but counts as the values and text that it stands for. The
/// work is therefore linear in the file, and so is bounded for whatever walks the tree later.
struct YAMLComposer {
    private struct Anchored {
        let value: StrictValue
        let values: Int
        let bytes: Int
        let height: Int
    }

    private let events: YAMLEvents
    private let file: String
    private var anchors: [String: Anchored] = [:]
    private var usedAnchors: Set<String> = []
    /// Totals so far, with aliases expanded.
    private var values = 0
    private var bytes = 0
    /// The greatest depth within the value that is being read.
    private var deepest = 0

    init(_ text: String, file: String) {
        events = YAMLEvents(text, file: file)
        self.file = file
    }

    /// The only document; nil if the file has nothing but comments and empty documents.
    mutating func document() throws(StrictYAMLError) -> StrictValue? {
        var root: StrictValue?
        while true {
            let event = try events.next()
            if case .streamEnd = event.kind { return root }
            guard case .documentStart = event.kind else { continue }
            let value = try value(events.next(), depth: 0)
            guard !value.isNull else { continue }
            guard root == nil else {
                throw error(event.line, "a second document begins here; remove the --- line")
            }
            root = value
        }
    }

    private func error(_ line: Int, _ reason: String) -> StrictYAMLError {
        StrictYAMLError(file: file, line: line, reason: reason)
    }

    private mutating func value(
        _ event: YAMLEvents.Event, depth: Int
    ) throws(StrictYAMLError) -> StrictValue {
        if case .alias(let name) = event.kind {
            guard let anchored = anchors[name] else {
                throw error(
                    event.line,
                    "the alias \(QuantityError.quoted(name)) has no complete anchor before it")
            }
            usedAnchors.insert(name)
            try count(anchored.values, anchored.bytes, depth + anchored.height, line: event.line)
            return anchored.value
        }
        if let tag = event.tag, !Self.plainTags.contains(tag) {
            throw error(event.line, "the tag \(QuantityError.quoted(tag)) is not supported")
        }
        let before = (values: values, bytes: bytes, deepest: deepest)
        deepest = depth
        try count(1, 0, depth, line: event.line)
        let value = StrictValue(
            content: try content(event, depth: depth), file: file, line: event.line, path: "")
        if let name = event.anchor {
            anchors[name] = Anchored(
                value: value, values: values - before.values, bytes: bytes - before.bytes,
                height: deepest - depth)
        }
        deepest = max(deepest, before.deepest)
        return value
    }

    /// Tags that change nothing here, since each key's reader decides on the type.
    private static let plainTags = Set(
        ["str", "int", "float", "bool", "null", "timestamp", "seq", "map", "merge"].map {
            "tag:yaml.org,2002:" + $0
        })

    private mutating func count(
        _ moreValues: Int, _ moreBytes: Int, _ depth: Int, line: Int
    ) throws(StrictYAMLError) {
        values += moreValues
        bytes += moreBytes
        deepest = max(deepest, depth)
        guard depth < StrictYAML.depthLimit else {
            throw error(line, StrictYAML.tooDeep)
        }
        guard values <= StrictYAML.valueLimit, bytes <= StrictYAML.expandedLimit else {
            throw error(
                line,
                "with its aliases expanded, the file exceeds the limit of \(StrictYAML.valueLimit) "
                    + "values or \(StrictYAML.expandedLimit >> 20) MiB; split it or use fewer aliases"
            )
        }
    }

    private mutating func content(
        _ event: YAMLEvents.Event, depth: Int
    ) throws(StrictYAMLError) -> StrictValue.Content {
        switch event.kind {
        case .scalar(let text, let isPlain):
            try count(0, text.utf8.count, depth, line: event.line)
            let isNull = text.isEmpty || text == "~" || text == "null"
            return isPlain && isNull && event.tag == nil ? .null(text) : .scalar(text)
        case .listStart:
            var elements: [StrictValue] = []
            while true {
                let next = try events.next()
                if case .end = next.kind { return .list(elements) }
                elements.append(try value(next, depth: depth + 1))
            }
        case .mapStart(let isFlow): return .map(try fields(isFlow: isFlow, depth: depth))
        case .alias, .end, .documentStart, .documentEnd, .streamStart, .streamEnd:
            throw error(event.line, "not valid YAML: a value is missing")
        }
    }

    private mutating func fields(
        isFlow: Bool, depth: Int
    ) throws(StrictYAMLError) -> [StrictValue.Field] {
        var fields: [StrictValue.Field] = []
        var merged: [StrictValue.Field] = []
        var keys: Set<String> = []
        var anchorOfKey: [String: String] = [:]
        while true {
            let event = try events.next()
            if case .end = event.kind { break }
            guard case .scalar(let key, let isPlain) = event.kind else {
                throw error(event.line, "a key must be a word, not a list, a map or an alias")
            }
            try count(0, key.utf8.count, depth, line: event.line)
            let first = try events.next()
            let value = try value(first, depth: depth + 1)
            if isFlow, value.isNull, key.first?.isNumber == true || key.contains("=" as Character) {
                throw error(
                    event.line,
                    "inside { }, the comma before \(QuantityError.quoted(key)) ends the value; put "
                        + "the whole value in quotes")
            }
            if key == "<<", isPlain {
                merged += try mergedFields(value, line: event.line)
                continue
            }
            guard keys.insert(key).inserted else {
                throw error(event.line, "\(key) is given twice")
            }
            fields.append(StrictValue.Field(key: key, line: event.line, value: value))
            if depth == 0 { anchorOfKey[key] = first.anchor }
            try checkKeys(fields.count, line: event.line)
        }
        for index in fields.indices where depth == 0 {
            let key = fields[index].key
            fields[index].isTemplate =
                key.hasPrefix("x-") || anchorOfKey[key].map { usedAnchors.contains($0) } == true
        }
        // The map's own keys win over merged ones, and an earlier merge over a later one.
        for field in merged where keys.insert(field.key).inserted {
            fields.append(field)
            try checkKeys(fields.count, line: field.line)
        }
        return fields
    }

    private func checkKeys(_ count: Int, line: Int) throws(StrictYAMLError) {
        guard count > StrictYAML.keyLimit else { return }
        throw error(line, "a map has more than the limit of \(StrictYAML.keyLimit) keys")
    }

    private func mergedFields(
        _ value: StrictValue, line: Int
    ) throws(StrictYAMLError) -> [StrictValue.Field] {
        var sources = [value]
        if case .list(let elements) = value.content { sources = elements }
        var merged: [StrictValue.Field] = []
        for source in sources {
            guard case .map(let fields) = source.content else {
                throw error(line, "<< needs a map or a list of maps, as in <<: *defaults")
            }
            merged += fields
        }
        return merged
    }
}
