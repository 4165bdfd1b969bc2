import JSON

/// Why an attempt got no result.
struct ShowFailure: Error {
    /// An HTTP status, a code of the WebSocket protocol, a RESP error's first word, or `offline`.
    let code: String
    let text: String
    let isTemporary: Bool
    /// How long the node asks the caller to wait.
    var waitMs = 0

    /// True if the node has shed the request; false for a rate limit, which may have the same code.
    var isOverload: Bool { text.hasPrefix("the node is overloaded;") }

    static func offline(_ text: String) -> ShowFailure {
        ShowFailure(code: "offline", text: text, isTemporary: true)
    }
}

/// A successful reply. It is parsed only on demand, because most replies are just counted.
struct ShowReply {
    typealias Handler = (Result<ShowReply, ShowFailure>) -> Void

    // SAFETY: points into a line's input, so a handler must not keep the reply or a slice of it.
    let bytes: UnsafeRawBufferPointer

    var json: JSONSlice? { JSONSlice(validating: bytes) }
    /// The result of a WebSocket method.
    var data: JSONSlice? { json?["rpc"]?["data"] }
}

extension JSONSlice {
    func string(_ name: StaticString) -> String? {
        self[name]?.text?.withBytes { String(decoding: $0, as: UTF8.self) }
    }

    func integer(_ name: StaticString) -> Int? { self[name]?.signed.map { Int($0) } }

    /// How far a time of the node lies after this object's `now`.
    func ms(until name: StaticString) -> Int? {
        guard let time = integer(name), let now = integer("now") else { return nil }
        return time &- now
    }
}
