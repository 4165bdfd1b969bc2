public import EdgeMemory

/// Builds a compact JSON object, field by field. Keys must not need escapes.
public struct JSONObject: ~Copyable {
    @usableFromInline var sink: ByteSink
    @usableFromInline let lineFeed: JSONLineFeed

    @usableFromInline
    init(lineFeed: JSONLineFeed) {
        sink = ByteSink(capacity: 256)
        self.lineFeed = lineFeed
        sink.append("{")
    }

    /// The object as bytes.
    @inlinable
    public static func make(_ fill: (inout JSONObject) -> Void) -> [UInt8] {
        var object = JSONObject(lineFeed: .letter)
        fill(&object)
        object.sink.append("}")
        return Array(object.sink.bytes)
    }

    /// The object as text.
    @inlinable
    public static func text(
        lineFeed: JSONLineFeed = .letter, _ fill: (inout JSONObject) -> Void
    ) -> String {
        var object = JSONObject(lineFeed: lineFeed)
        fill(&object)
        object.sink.append("}")
        return String(decoding: object.sink.bytes, as: UTF8.self)
    }

    public mutating func add(_ key: StaticString, _ text: String) { add(key, text: text.utf8) }

    @inlinable
    public mutating func add(_ key: StaticString, text: some Sequence<UInt8>) {
        begin(key)
        sink.append(jsonString: text, lineFeed: lineFeed)
    }

    /// A number beyond `Int64` is written as the nearest one within it.
    @inlinable
    public mutating func add(_ key: StaticString, _ number: some BinaryInteger) {
        begin(key)
        sink.append(decimal: Int64(clamping: number))
    }

    public mutating func add(_ key: StaticString, flag: Bool) {
        begin(key)
        sink.append(flag ? "true" : "false")
    }

    /// Adds a value that is already encoded.
    public mutating func add(_ key: StaticString, json: [UInt8]) {
        begin(key)
        sink.append(contentsOf: json)
    }

    /// Adds an array. `write` appends one element.
    @inlinable
    public mutating func add<Element>(
        _ key: StaticString, _ elements: [Element], _ write: (Element, inout ByteSink) -> Void
    ) {
        begin(key)
        sink.append("[")
        for (index, element) in elements.enumerated() {
            if index > 0 { sink.append(",") }
            write(element, &sink)
        }
        sink.append("]")
    }

    @usableFromInline
    mutating func begin(_ key: StaticString) {
        sink.append(sink.count > 1 ? ",\"" : "\"")
        sink.append(key)
        sink.append("\":")
    }
}
