/// A part that the market depends on cannot be used at the moment. A request gets status 503.
struct Unavailable: Error, CustomStringConvertible {
    /// For example "the database". Clients see it.
    let part: String
    /// For the log only.
    let reason: String

    init(_ part: String, _ reason: String) {
        self.part = part
        self.reason = reason
    }

    var description: String { "\(part) is unavailable: \(reason)" }
}
