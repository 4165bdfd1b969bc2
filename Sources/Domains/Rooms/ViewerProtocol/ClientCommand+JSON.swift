import JSON

extension ClientCommand {
    /// Unknown fields are ignored, and so are requests after the first.
    init(json object: JSONSlice) throws(MalformedCommand) {
        self.init()
        try Self.fields(of: object) { (key, value) throws(MalformedCommand) in
            if key.equals("id") {
                id = try Self.required(
                    WireText(value.bytes).unsigned.flatMap { UInt32(exactly: $0) })
            } else if kind == .none, let named = Self.kind(named: key) {
                kind = named
                try Self.fields(of: value) { (key, value) throws(MalformedCommand) in
                    try read(key, value)
                }
            }
        }
    }

    private static let requests = Array(Kind.allCases.dropFirst().reversed())

    private static func kind(named key: WireText) -> Kind? {
        requests.first { key.equals($0.name) }
    }

    private mutating func read(_ key: WireText, _ value: JSONSlice) throws(MalformedCommand) {
        if key.equals("data") {
            data = value.bytes
        } else if key.equals("method") {
            method = try Self.required(value.text)
        } else if key.equals("channel") {
            channel = try Self.required(value.text)
        } else if key.equals("token") {
            token = try Self.required(value.text)
        } else if kind == .subscribe, key.equals("recover") {
            hasPosition = try Self.required(value.boolean)
        } else if kind == .subscribe, key.equals("flag") {
            flags = value.unsigned ?? 0
        } else if kind == .subscribe {
            try readPosition(key, value)
        } else if kind == .history, key.equals("since") {
            hasPosition = true
            try Self.fields(of: value) { (key, value) throws(MalformedCommand) in
                try readPosition(key, value)
            }
        } else if kind == .history, key.equals("limit") {
            limit = Int32(clamping: try Self.required(value.signed))
        } else if kind == .history, key.equals("reverse") {
            isReversed = try Self.required(value.boolean)
        }
    }

    private mutating func readPosition(
        _ key: WireText, _ value: JSONSlice
    ) throws(MalformedCommand) {
        if key.equals("epoch") { epoch = try Self.required(value.text) }
        if key.equals("offset") { offset = try Self.required(value.unsigned) }
    }

    /// Visits the fields that are not null.
    private static func fields(
        of object: JSONSlice, _ body: (WireText, JSONSlice) throws(MalformedCommand) -> Void
    ) throws(MalformedCommand) {
        guard object.isObject else { throw MalformedCommand() }
        try object.forEachField { (key, value) throws(MalformedCommand) in
            if !value.isNull { try body(key, value) }
        }
    }

    private static func required<Value>(_ value: Value?) throws(MalformedCommand) -> Value {
        guard let value else { throw MalformedCommand() }
        return value
    }
}
