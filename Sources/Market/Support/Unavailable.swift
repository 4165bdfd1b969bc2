/// A part that the market depends on cannot be used at the moment. A request gets status 503.
struct Unavailable: Error, CustomStringConvertible {
    /// For example "the database". Clients see it.
    let part: String
    /// For the log only.
    let reason: String
    /// True if no reply came in time, so that the request may have been carried out.
    let isTimeout: Bool

    init(_ part: String, _ reason: String, isTimeout: Bool = false) {
        self.part = part
        self.reason = reason
        self.isTimeout = isTimeout
    }

    var description: String { "\(part) is unavailable: \(reason)" }
}
