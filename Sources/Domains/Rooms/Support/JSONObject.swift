import EdgeMemory
import ViewerProtocol

/// Builds the compact JSON objects that viewers receive. Keys must not need escapes.
struct JSONObject: ~Copyable {
    private var sink = ByteSink(capacity: 256)

    static func make(_ fill: (inout JSONObject) -> Void) -> [UInt8] {
        var object = JSONObject()
        object.sink.append("{")
        fill(&object)
        object.sink.append("}")
        return Array(object.sink.bytes)
    }

    mutating func add(_ key: StaticString, _ text: String) { add(key, text: text.utf8) }

    mutating func add(_ key: StaticString, text: some Sequence<UInt8>) {
        begin(key)
        sink.append(jsonString: text)
    }

    mutating func add(_ key: StaticString, _ number: some BinaryInteger) {
        begin(key)
        sink.append(decimal: Int64(clamping: number))
    }

    mutating func add(_ key: StaticString, json: [UInt8]) {
        begin(key)
        sink.append(contentsOf: json)
    }

    mutating func add<Element>(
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

    private mutating func begin(_ key: StaticString) {
        sink.append(sink.count > 1 ? ",\"" : "\"")
        sink.append(key)
        sink.append("\":")
    }
}

extension JSONObject {
    static func chat(id: String, user: [UInt8], text: [UInt8], atMs: Int64) -> [UInt8] {
        make {
            $0.add("type", "chat")
            $0.add("id", id)
            $0.add("user", text: user)
            $0.add("text", text: text)
            $0.add("at", atMs)
        }
    }
}
