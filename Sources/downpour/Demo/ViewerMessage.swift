import CLILoad

/// A reply or a push in Centrifugo's JSON protocol, with the fields that the demo's viewers read.
struct ViewerMessage: Decodable, Sendable {
    struct Failure: Decodable, Sendable {
        let code: Int
        let message: String?
        let temporary: Bool?

        /// True if the same command may succeed later. Code 111 means "too fast".
        var isRetryable: Bool { temporary == true || code == 111 }
        /// How long the node asks the viewer to wait before that; 0 if it does not say.
        var waitMs: Int { RetryHint.waitMs(in: message ?? "") }
    }

    /// The result of a command, or a publication: both carry their content in `data`.
    struct Envelope<Content: Decodable & Sendable>: Decodable, Sendable {
        let data: Content?
    }

    /// A chat message, a count, or the announcement of a pool.
    struct Event: Decodable, Sendable {
        let type: String?
        let id: String?
        let state: String?
        /// True for a viewer's own red packet.
        let fromViewer: Bool?
        /// The seconds of a round, and their number, if the pool has a draw.
        let draw: Int?
        let rounds: Int?
        /// Of a message in the inbox.
        let seq: Int64?
    }

    struct Pools: Decodable, Sendable {
        let pools: [Event]?
    }

    /// The result of `rain.grab`.
    struct Grab: Decodable, Equatable, Sendable {
        let outcome: String?
        let amount: Int64?
        let packet: Int64?

        var isGranted: Bool { outcome == "granted" }
    }

    struct Unsubscribe: Decodable, Sendable {
        let code: Int
    }

    struct Push: Decodable, Sendable {
        let channel: String?
        let pub: Envelope<Event>?
        let unsubscribe: Unsubscribe?
    }

    let id: Int?
    let error: Failure?
    let subscribe: Envelope<Pools>?
    let rpc: Envelope<Grab>?
    let push: Push?
}
