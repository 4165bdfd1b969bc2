public import EdgeMemory
public import EdgeTypes

/// Writes strings and replies' values as JSON. `JSONObject` builds an object from single fields.
public enum JSONWriter {
    public static func append(text: String, to sink: inout ByteSink) {
        sink.append(jsonString: text.utf8)
    }

    /// The text as a JSON string, with its quotes.
    public static func quoted(_ text: String, lineFeed: JSONLineFeed = .letter) -> String {
        var sink = ByteSink(capacity: text.utf8.count + 16)
        sink.append(jsonString: text.utf8, lineFeed: lineFeed)
        return String(decoding: sink.bytes, as: UTF8.self)
    }

    /// A core's value. Keys of maps are turned into those of the HTTP interface.
    public static func append(_ value: Value, to sink: inout ByteSink) {
        switch value {
        case .null: sink.append("null")
        case .boolean(let isTrue): sink.append(isTrue ? "true" : "false")
        case .integer(let number): sink.append(decimal: number)
        case .text(let text): append(text: text, to: &sink)
        case .array(let items):
            sink.append("[")
            for (index, item) in items.enumerated() {
                if index > 0 { sink.append(",") }
                append(item, to: &sink)
            }
            sink.append("]")
        case .map(let fields):
            sink.append("{")
            append(fields: fields, to: &sink)
            sink.append("}")
        }
    }

    /// The fields of a map, without its braces.
    public static func append(fields: [Value.Field], to sink: inout ByteSink) {
        for (index, field) in fields.enumerated() {
            if index > 0 { sink.append(",") }
            append(text: key(field.key), to: &sink)
            sink.append(":")
            switch (field.key, field.value) {
            case ("user", .integer(let user)):
                // Beyond 2^53 a browser's numbers are not exact.
                append(text: String(UInt64(bitPattern: user)), to: &sink)
            case ("opens", .integer(0)), ("closes", .integer(0)): sink.append("null")
            default: append(field.value, to: &sink)
            }
        }
    }

    /// `opens` → `opensAt`, `granted_fen` → `grantedFen`.
    public static func key(_ key: String) -> String {
        switch key {
        case "opens": return "opensAt"
        case "closes": return "closesAt"
        case "expires": return "expiresAt"
        default:
            guard key.utf8.contains(UInt8(ascii: "_")) else { return key }
            let words = key.split(separator: "_")
            let rest = words.dropFirst().map { $0.prefix(1).uppercased() + $0.dropFirst() }
            return words.prefix(1).joined() + rest.joined()
        }
    }

    /// An array of arrays as an array of objects with these keys.
    public static func append(rows: Value, keys: [String], to sink: inout ByteSink) {
        guard case .array(let rows) = rows else { return sink.append("[]") }
        sink.append("[")
        for (index, row) in rows.enumerated() {
            if index > 0 { sink.append(",") }
            guard case .array(let items) = row else {
                append(row, to: &sink)
                continue
            }
            sink.append("{")
            for (column, (key, item)) in zip(keys, items).enumerated() {
                if column > 0 { sink.append(",") }
                append(text: key, to: &sink)
                sink.append(":")
                append(item, to: &sink)
            }
            sink.append("}")
        }
        sink.append("]")
    }
}
