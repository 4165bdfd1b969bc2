import EdgeTypes

/// `GET /v1/days/{day}`. Amounts are in fen.
package struct DayReport: ReplyRecord, Decodable {
    package struct Movement: ReplyRecord, Decodable {
        package var kind = ""
        package var fen: Fen = 0
    }

    package struct Wallets: ReplyRecord, Decodable {
        /// A kind of wallet, or one wallet of a provider.
        package var name = ""
        package var opening: Fen = 0
        package var received: Fen = 0
        package var paid: Fen = 0
        package var closing: Fen = 0
        package var movements: [Movement] = []
    }

    package struct Timing: ReplyRecord, Decodable {
        /// A `DayTie.Reason`.
        package var reason = ""
        package var count = 0
        package var fen: Fen = 0
    }

    package struct Line: ReplyRecord, Decodable {
        /// A `DayTie.Reason`, or the problem of a difference.
        package var reason = ""
        package var kind = ""
        package var id = ""
        package var fen: Fen = 0
    }

    package struct Account: ReplyRecord, Decodable {
        package var provider = ""
        /// `tied`, `differs`, `no-bill` if none is fetched, `not-ready`, or `unread` with a problem.
        package var state = ""
        package var problem: String?
        package var billFen: Fen = 0
        package var booksFen: Fen = 0
        package var unexplainedFen: Fen = 0
        package var timing: [Timing] = []
        /// Each has up to 200.
        package var timingLines: [Line] = []
        package var differences: [Line] = []
        package var differenceCount = 0
    }

    package var day = ""
    /// True if the day is over, its balances add up to zero, and each bill ties.
    package var tied = false
    package var over = false
    package var wallets: [Wallets] = []
    package var accounts: [Account] = []
}
