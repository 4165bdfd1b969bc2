/// Bugs that begin once acknowledged entries are lost, to prove that the loss does not excuse them.
/// Each alters messages on their way between a client and a node.
public enum LossDefect: Sendable, CaseIterable {
    /// A repeated `STOCK.RESERVE` arrives with another request id, and so reserves again.
    case reservedTwice
    /// A repeated `ORDER.PAY` is acknowledged as a new payment.
    case paidTwice
    /// Each copy of a `WALLET.HOLD` arrives with another request id, and so holds the money again.
    case heldTwice
    /// A `ROOM.PUBLISH` also arrives with another request id, and so makes a second event.
    case publishedTwice
    /// A `USER.BAN` arrives with another user.
    case bannedAnother
}

extension World {
    func has(_ defect: LossDefect) -> Bool { lossDefect == defect && lost.lastNs != nil }

    /// The words with which an operation arrives; nil if they are its own.
    func distortedWords(of operation: Operation) -> [String]? {
        guard has(.reservedTwice), operation.kind == .reserve, operation.retryOf != nil else {
            return nil
        }
        return operation.words.map { $0 == operation.request ? $0 + "x" : $0 }
    }

    func distorted(_ answer: RESPAnswer, to operation: Operation) -> RESPAnswer {
        guard has(.paidTwice), operation.kind == .pay, answer.items.first?.text == "repeat" else {
            return answer
        }
        return .array([.bulk("paid")] + answer.items.dropFirst())
    }

    func distorted(_ call: DomainCall) -> DomainCall {
        if has(.bannedAnother), call.text.hasPrefix("user.ban ") {
            return DomainCall(["user.ban", "another"], self)
        }
        guard has(.heldTwice), call.text.hasPrefix("wallet.hold ") else { return call }
        var words = call.text.split(separator: " ").map(String.init)
        words[4] += "-\(events)"
        return DomainCall(words, self)
    }
}
