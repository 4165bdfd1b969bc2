import EdgeStores
import EdgeTypes

extension StoreHistory {
    /// The rooms whose title has a text, or whose id begins with it: the live ones first, and then
    /// the newest. It looks at the titles of the last 50,000 rooms, and at as many ids.
    package func shows(matching text: String, limit: Int) throws -> [Value] {
        // MySQL rejects the comparison of an id with other characters.
        let id = text.allSatisfy(\.isASCII) ? text : "~"
        let select = "SELECT room, state, host, title, opened_at FROM rooms"
        return try fetch(
            """
            SELECT * FROM (
                \(select)\(engine.using(index: "rooms_by_opened_at")) ORDER BY opened_at DESC LIMIT 50000
            ) recent WHERE INSTR(lower(title), lower(?)) > 0
            UNION SELECT * FROM (\(select) WHERE room >= ? AND room < ? ORDER BY room LIMIT 50000) named
            ORDER BY state DESC, opened_at DESC LIMIT \(limit)
            """, [.text(text), .text(id), .text(id + "~")]
        ) { row in
            let texts = ["id", "state", "host", "title"].enumerated().map {
                Value.Field($0.element, .text(row.text($0.offset)))
            }
            return .map(texts + [.init("opened", .integer(row.integer(4)))])
        }
    }

    /// The chat messages before an id that have a text, or whose sender has it in the id or in the
    /// token's `info`. The newest come first. O(log n + `scanLimit`).
    ///
    /// - Parameter scanLimit: the most messages that it looks at.
    /// - Returns: as `next`, the id before which to go on; nil if no messages are left.
    package func messages(
        of room: String, matching text: String, before id: String, limit: Int,
        scanLimit: Int = 50_000
    ) throws -> (found: [Value], next: String?) {
        let oldest = try fetch(
            "SELECT id FROM room_messages WHERE room = ? AND id < ? "
                + "ORDER BY id DESC LIMIT 1 OFFSET \(scanLimit - 1)", [.text(room), .text(id)]
        ) { $0.text(0) }.first
        // The info is kept as its issuer wrote it, and many write all but ASCII as escapes.
        let escaped = text.utf16.map { unit -> String in
            if unit < 0x80 { return String(UnicodeScalar(UInt8(unit))) }
            return "\\u" + String(0x1_0000 + Int(unit), radix: 16).dropFirst()
        }.joined()
        let rows = try fetch(
            """
            SELECT m.id, m.sender, m.body, m.sent_at, d.info FROM room_messages m
            LEFT JOIN room_message_details d ON d.room = m.room AND d.id = m.id
            WHERE m.room = ? AND m.id < ? AND m.id >= ? AND (INSTR(lower(m.body), lower(?)) > 0
                OR m.sender = ? OR INSTR(lower(d.info), lower(?)) > 0
                OR INSTR(lower(d.info), lower(?)) > 0)
            ORDER BY m.id DESC LIMIT \(limit)
            """, [room, id, oldest ?? "", text, text, text, escaped].map { .text($0) }
        ) { row -> (id: String, value: Value) in
            let fields: [Value.Field] = [
                .init("id", .text(row.text(0))), .init("user", .text(row.text(1))),
                .init("text", .text(row.text(2))), .init("at", .integer(row.integer(3))),
                .init("info", row.textOrNil(4).map(Value.text) ?? .null),
            ]
            return (row.text(0), .map(fields))
        }
        return (rows.map(\.value), rows.count == limit ? rows.last?.id : oldest)
    }
}
