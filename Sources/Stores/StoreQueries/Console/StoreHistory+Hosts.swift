import EdgeStores

extension StoreHistory {
    /// The host of a room's latest broadcast; nil if it has had none.
    package func host(ofRoom room: String) throws -> String? {
        var host: String?
        try engine.read("SELECT host FROM rooms WHERE room = ?", [.text(room)]) {
            host = $0.text(0)
        }
        return host
    }
}
