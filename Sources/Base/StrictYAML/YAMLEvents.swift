import CYaml

/// The events of libyaml's parser, one at a time.
///
/// A YAML library's own tree would expand aliases before anything can limit them, and would read
/// `0200` as octal and `19:30` as 1170.
final class YAMLEvents {
    struct Event {
        enum Kind {
            case scalar(String, isPlain: Bool)
            case alias(String)
            case listStart
            case mapStart(isFlow: Bool)
            /// The end of a list or a map.
            case end
            case documentStart
            case documentEnd
            case streamStart
            case streamEnd
        }

        var kind: Kind
        var line: Int
        var anchor: String?
        var tag: String?
    }

    private let file: String
    // SAFETY: libyaml keeps pointers to both, so they are allocated here and freed in deinit.
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    private let input: UnsafeMutableBufferPointer<UInt8>

    init(_ text: String, file: String) {
        self.file = file
        input = .allocate(capacity: text.utf8.count + 1)
        _ = input.initialize(from: text.utf8)
        parser.initialize(to: yaml_parser_t())
        let status = yaml_parser_initialize(parser)
        precondition(status == 1, "no memory for a YAML parser")
        yaml_parser_set_input_string(parser, input.baseAddress, text.utf8.count)
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
        input.deallocate()
    }

    func next() throws(StrictYAMLError) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw failure() }
        defer { yaml_event_delete(&raw) }
        func text(_ pointer: UnsafeMutablePointer<UInt8>?) -> String? {
            pointer.map { String(cString: $0) }
        }
        let line = Int(raw.start_mark.line) + 1
        switch raw.type {
        case YAML_SCALAR_EVENT:
            let scalar = raw.data.scalar
            let bytes = UnsafeBufferPointer(start: scalar.value, count: Int(scalar.length))
            return Event(
                kind: .scalar(
                    String(decoding: bytes, as: UTF8.self),
                    isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE),
                line: line, anchor: text(scalar.anchor), tag: text(scalar.tag))
        case YAML_SEQUENCE_START_EVENT:
            let list = raw.data.sequence_start
            return Event(
                kind: .listStart, line: line, anchor: text(list.anchor), tag: text(list.tag))
        case YAML_MAPPING_START_EVENT:
            let map = raw.data.mapping_start
            return Event(
                kind: .mapStart(isFlow: map.style == YAML_FLOW_MAPPING_STYLE), line: line,
                anchor: text(map.anchor), tag: text(map.tag))
        case YAML_ALIAS_EVENT:
            return Event(kind: .alias(text(raw.data.alias.anchor) ?? ""), line: line)
        case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT: return Event(kind: .end, line: line)
        case YAML_DOCUMENT_START_EVENT: return Event(kind: .documentStart, line: line)
        case YAML_DOCUMENT_END_EVENT: return Event(kind: .documentEnd, line: line)
        case YAML_STREAM_START_EVENT: return Event(kind: .streamStart, line: line)
        default: return Event(kind: .streamEnd, line: line)
        }
    }

    /// Characters that look harmless in an editor.
    private static let hints: [(sign: Unicode.Scalar, advice: String)] = [
        ("\t", "indent with spaces, not tabs"),
        ("\u{a0}", "replace the no-break spaces with plain ones"),
        ("\u{3000}", "replace the full-width spaces with plain ones"),
        ("：", "replace the full-width colon with a plain one and a space"),
        ("`", "remove the Markdown fence"),
    ]

    private func failure() -> StrictYAMLError {
        let state = parser.pointee
        var reason = "not valid YAML: " + (state.problem.map { String(cString: $0) } ?? "no memory")
        var line = Int(state.problem_mark.line) + 1
        if state.error == YAML_READER_ERROR {
            line = 1 + input.prefix(Int(state.problem_offset)).count { $0 == 0x0a }
        }
        let lines = input.dropLast().split(
            separator: 0x0a, maxSplits: line, omittingEmptySubsequences: false)
        // libyaml scans ahead, so newer versions can reach their own limit of depth first.
        if reason.firstRange(of: "nesting level") != nil {
            return StrictYAMLError(file: file, line: line, reason: StrictYAML.tooDeep)
        }
        // The parser often notices a mistake one line after it.
        let near = lines.prefix(line).suffix(2).map { String(decoding: $0, as: UTF8.self) }.joined()
        if let hint = Self.hints.first(where: { near.unicodeScalars.contains($0.sign) }) {
            reason += "; " + hint.advice
        }
        return StrictYAMLError(file: file, line: line, reason: reason)
    }
}
