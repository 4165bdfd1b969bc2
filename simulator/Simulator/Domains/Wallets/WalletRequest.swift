import EdgeTypes

/// One request id of a wallet's client, with the replies to all of its retries and duplicates.
///
/// A node does not remember a rejection, so a late duplicate may still take effect. A request has
/// certainly had no effect only if every copy that reached a node was rejected.
final class WalletRequest: CallWatcher {
    struct Move {
        var from: String
        var to: String
        var fen: Fen
    }

    let label: String
    /// The outcomes that say that this copy took effect. Only one copy may get one while the id
    /// is remembered.
    private let firstOutcomes: [String]
    /// The outcomes that say that the request has taken effect, now or earlier.
    private let repeatOutcomes: [String]
    /// What the request does to the balances if it takes effect.
    let moves: [Move]
    /// How often the store shows the request's effect.
    let stored: (StoredWallets) -> Int
    /// When the request took effect, if its id leaves memory. It may then take effect again.
    private var timesMs: ((StoredWallets) -> [UnixMs])?
    /// The errors that say that the request has taken effect.
    var repeatErrors: [ErrorCode] = []
    /// Outcomes other than the repeats that a retry may get after the request was acknowledged.
    var lateOutcomes: [String] = []
    /// The errors that such a retry may get.
    var lateErrors: [ErrorCode] = []
    /// Is given each reply that is not an error.
    var inspect: (Value) -> Void = { _ in }
    /// The order, rain, hold or room that it needs. If a loss has damaged one, the request may stop
    /// halfway.
    var subjects: [WalletSubject] = []
    /// True for a payment of an order from a wallet.
    var paysOrder = false
    /// True if one entry decides it. A repeat then needs another copy that was not rejected, because
    /// a copy that got `TRYAGAIN` has had no effect.
    var isOneEntry = false
    /// True if it only stands for something that a reply has reported.
    var isReport = false
    /// The world's time, which no fault changes.
    var trueMs: () -> Int64 = { 0 }

    private var copies = 0
    /// By `trueMs`: when the first and the last copy reached a node.
    private var deliveredMs: ClosedRange<Int64>?
    private var rejections = 0
    private var firsts = 0
    private var repeats = 0
    /// The reply to a retry that has denied an earlier acknowledgement.
    private var denial: Value?
    private var lastError: ErrorCode?

    init(
        _ label: String, first: [String], repeated: [String] = ["repeat"], moves: [Move] = [],
        stored: @escaping (StoredWallets) -> Int
    ) {
        self.label = label
        (firstOutcomes, repeatOutcomes) = (first, repeated)
        self.moves = moves
        self.stored = stored
    }

    /// A request whose id a shard remembers only for the wallets' retention.
    convenience init(
        forgettable label: String, first: [String], repeated: [String] = ["repeat"],
        moves: [Move] = [],
        timesMs: @escaping (StoredWallets) -> [UnixMs]
    ) {
        self.init(label, first: first, repeated: repeated, moves: moves) { timesMs($0).count }
        self.timesMs = timesMs
    }

    var isAcknowledged: Bool { firsts + repeats > 0 }

    /// For a run in which the id counts to the end, although it leaves memory.
    func forbidSecondEffect() { timesMs = nil }

    func delivered() {
        copies += 1
        deliveredMs = (deliveredMs?.lowerBound ?? trueMs())...trueMs()
    }

    func replied(_ result: CallResult) {
        switch result {
        case .error(let code, _) where code == .used || repeatErrors.contains(code): repeats += 1
        case .error(let code, _):
            lastError = code
            if code != .unknown { rejections += 1 }
        case .value(let value):
            inspect(value)
            let outcome = Self.outcome(of: value)
            if firstOutcomes.contains(outcome) {
                firsts += 1
            } else if repeatOutcomes.contains(outcome) {
                repeats += 1
            } else {
                rejections += 1
            }
        }
    }

    /// Takes the final reply to a retry that was sent after an acknowledgement; null after an error.
    func repliedLate(_ value: Value) {
        let isAllowed =
            value == .null
            ? !repeatErrors.isEmpty || lateErrors.contains { $0 == lastError }
            : (repeatOutcomes + lateOutcomes).contains(Self.outcome(of: value))
        if timesMs == nil, !isAllowed { denial = value }
    }

    private static func outcome(of value: Value) -> String {
        value[0].text ?? value["outcome"].text ?? ""
    }

    /// The time between two effects that lie within the retention; nil if none do.
    private func earlyRepeatMs(_ timesMs: [UnixMs], retentionMs: Int64) -> Int64? {
        zip(timesMs, timesMs.dropFirst()).map { $1 - $0 }.first { $0 < retentionMs }
    }

    /// Nil if the replies agree with the times that the request took effect. A loss excuses a missing
    /// effect, and never a second one.
    ///
    /// - Parameter hasSetBack: true if a shard's time was set back, so that the times of two
    ///   effects may be closer than the effects were.
    func problem(
        in store: StoredWallets, retentionMs: Int64, hasSetBack: Bool, lost: LossLedger
    ) -> String? {
        let lostEffects = lost.effects(stored)
        let isDamaged = subjects.contains { $0.isDamaged(by: lost) }
        if isReport, isDamaged { return nil }
        if let denial, lostEffects == 0, !isDamaged {
            return "\(label) was acknowledged, and a later retry got \(denial)"
        }
        let spanMs = deliveredMs.map { $0.upperBound - $0.lowerBound } ?? 0
        if !hasSetBack || spanMs < retentionMs,
            let gapMs = earlyRepeatMs(timesMs?(store).sorted() ?? [], retentionMs: retentionMs)
        {
            return "\(label) took effect twice within \(gapMs) ms"
        }
        let effects = stored(store)
        let least = isDamaged ? 0 : max(firsts, min(repeats, 1)) - lostEffects
        let candidates = copies - rejections - (isOneEntry ? repeats : 0)
        let most = min(candidates + lostEffects, timesMs == nil ? 1 : .max)
        guard effects < least || effects > most else { return nil }
        return "\(label) took effect \(effects) times; of its \(copies) copies, \(firsts) were "
            + "acknowledged as new, \(repeats) as repeats, and \(rejections) were rejected"
    }
}
