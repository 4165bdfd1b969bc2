import EdgeStores

/// The names by which staff know users. Only the store has them: one row for a user, until the
/// user is erased.
package enum UserNames {
    /// Sets the names of these users, and removes those that are empty. Blocks.
    package static func set(_ names: [String: String], in store: StoreURL) throws {
        let engine = try store.openForWriting()
        defer { engine.close() }
        try engine.transaction(.write) {
            // All nodes lock the rows in one order.
            for (user, name) in names.sorted(by: { $0.key < $1.key }) {
                if name.isEmpty {
                    try engine.queue("DELETE FROM user_names WHERE user_id = ?", [.text(user)])
                } else {
                    try engine.queue(
                        "REPLACE INTO user_names VALUES (?, ?)", [.text(user), .text(name)])
                }
            }
        }
    }
}

extension StoreHistory {
    /// The names of those of these users that have one.
    package func names(ofUsers users: [String]) throws -> [String: String] {
        if users.isEmpty { return [:] }
        let marks = users.map { _ in "?" }.joined(separator: ", ")
        let rows = try fetch(
            "SELECT user_id, name FROM user_names WHERE user_id IN (\(marks))",
            users.map { .text($0) }
        ) { ($0.text(0), $0.text(1)) }
        return Dictionary(rows) { first, _ in first }
    }
}
