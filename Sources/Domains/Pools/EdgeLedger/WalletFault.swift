public import EdgeTypes

/// A wallet whose money an audit found to be wrong.
public struct WalletFault: Hashable, Sendable {
    /// The most that a report lists.
    public static let limit = 1_000

    public let wallet: String
    /// `stuck`, `missing` or `doubled` for credits; `differs` if the wallet's rows contradict the log.
    public let kind: String
    /// What the wallet lacks; negative if it has too much.
    public let fen: Fen
    /// The shard that sent the credits, and the wallet's own; nil for `differs`.
    public let sender: ShardID?
    public let receiver: ShardID?

    public init(
        _ wallet: String, kind: String, fen: Fen, shards sender: ShardID? = nil,
        _ receiver: ShardID? = nil
    ) {
        self.wallet = wallet
        self.kind = kind
        self.fen = fen
        self.sender = sender
        self.receiver = receiver
    }

    /// The amount in words.
    public var amount: String { "\(fen.magnitude) fen too \(fen < 0 ? "much" : "little")" }
}

extension WalletFault: CustomStringConvertible {
    public var description: String {
        let text = "\(kind): wallet \(wallet.debugDescription) has \(amount)"
        guard let sender, let receiver else { return text }
        return text + " (from shard \(sender) to shard \(receiver))"
    }
}
