/// A reply as the node sent it, in RESP2.
public enum Reply: Hashable, Sendable {
    case null
    case integer(Int64)
    case text(String)
    /// An array, or a map as its keys and values in turn.
    case array([Reply])
    indirect case error(DownpourError)

    /// The value of a map's field, or `null` if there is no such field.
    public subscript(field: String) -> Reply {
        guard case .array(let items) = self else { return .null }
        for index in stride(from: 1, to: items.count, by: 2) {
            if case .text(field) = items[index - 1] { return items[index] }
        }
        return .null
    }

    /// An array's item, or `null` if there is no such item.
    public subscript(index: Int) -> Reply {
        guard case .array(let items) = self, items.indices.contains(index) else { return .null }
        return items[index]
    }

    /// - Throws: `unexpectedReply` if the reply is not an integer.
    public func integer() throws(DownpourError) -> Int64 {
        guard case .integer(let value) = self else { throw unexpected("an integer") }
        return value
    }

    /// - Throws: `unexpectedReply` if the reply is not a text.
    public func text() throws(DownpourError) -> String {
        guard case .text(let value) = self else { throw unexpected("a text") }
        return value
    }

    /// - Throws: `unexpectedReply` if the reply is not an array.
    public func array() throws(DownpourError) -> [Reply] {
        guard case .array(let items) = self else { throw unexpected("an array") }
        return items
    }

    /// Nil for `null`, and otherwise the reply itself.
    public var optional: Reply? { if case .null = self { nil } else { self } }

    func count() throws(DownpourError) -> Int { Int(clamping: try integer()) }

    func word<Vocabulary>() throws(DownpourError) -> Word<Vocabulary> { Word(try text()) }

    /// An integer for which both 0 and `null` mean "none".
    func nonzero() throws(DownpourError) -> Int64? {
        let value = try optional?.integer()
        return value == 0 ? nil : value
    }

    func unexpected(_ wanted: String) -> DownpourError {
        let found = String(describing: self).prefix(200)
        return DownpourError(.unexpectedReply, "expected \(wanted) in the reply, found \(found)")
    }
}
