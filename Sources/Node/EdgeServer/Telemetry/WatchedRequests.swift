import EdgeTypes
import EdgeWire

/// How a request ended, in one word: `ok`, an outcome, or the code of an error.
struct RequestResult: Sendable {
    var word: String
    var isError: Bool

    static let ok = RequestResult(word: "ok", isError: false)
    /// The connection or the shard went away before the reply was released.
    static let unknown = RequestResult(error: "unknown")

    private init(word: String, isError: Bool) { (self.word, self.isError) = (word, isError) }

    init(error code: String) { self.init(word: code.lowercased(), isError: true) }

    init(_ reply: Reply) {
        switch reply.shape {
        case .error: self.init(error: reply.error.token)
        case .grab, .reserve, .outcome:
            self.init(word: "\(reply.outcome)".lowercased(), isError: false)
        case .ok, .body, .archived: self = .ok
        }
    }
}

/// A request that is traced or an operator's action, until its reply is released.
struct WatchedRequest {
    struct Action {
        var command: CommandLabel
        var actor: Text64
        var subject: Text64
        var target: Text64
    }

    var position: UInt32
    var result = RequestResult.ok
    var span: TraceSpan?
    var action: Action?
}

extension [WatchedRequest] {
    /// The number of requests before `position`. O(log count).
    func countBefore(_ position: UInt32) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if Int32(bitPattern: self[middle].position &- position) < 0 {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }
}
