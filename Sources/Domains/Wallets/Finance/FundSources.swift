import EdgeMachine
import EdgeTypes

/// Where the money in a wallet came from, and so how much of it may go back to a provider.
///
/// It follows the wallet's postings, oldest first. Spending takes the money that may not leave
/// first, and then the oldest top-ups. Money that comes back, such as an order's refund, is again
/// what it was when it was spent.
public struct FundSources: Sendable {
    private enum Source: Equatable {
        /// A top-up, by the provider's wallet.
        case provider(String)
        /// The sum of postings that were exported. Any provider may have paid it.
        case unknown
        /// Red packets, gifts, transfers and sales.
        case earned
    }

    private struct Lot {
        var source: Source
        var fen: Fen
    }

    public static let pageRows = 1_000
    /// Refunds what a hold has paid, in place of its payee, as the shop does.
    private static let reserveWallet = "platform:refunds"

    /// Negative while a debit's id sorts before that of the credit which covered it.
    private var earnedFen: Fen = 0
    /// The other money, oldest first.
    private var lots: [Lot] = []
    /// What was spent, by order or payee, oldest first.
    private var spent: [String: [Lot]] = [:]
    /// The payees of the captured holds, oldest first.
    private var holdPayees: [String] = []
    /// The sum of the postings.
    private var totalFen: Fen = 0
    private var lastID = ""

    public init() {}

    /// The postings that follow those that were added.
    public func nextPage(of wallet: WalletName) -> RowQuery {
        RowQuery(
            Projection.postings,
            where: [
                ("wallet", .equal, .text(wallet.description)),
                ("transfer", .atLeast, .text(lastID.isEmpty ? "" : lastID + "0")),
            ], order: "transfer", isDescending: false, limit: Self.pageRows)
    }

    /// Adds rows of `postings`. O(rows × top-ups that are not spent).
    public mutating func add(page: [[Projection.Cell]]) {
        for row in page {
            lastID = row[1].text ?? ""
            add(
                row[3].number ?? 0, kind: row[4].text ?? "", peer: row[2].text ?? "",
                memo: row[5].text)
        }
        precondition(lots.allSatisfy { $0.fen > 0 }, "a top-up was spent twice")
        precondition(lots.reduce(earnedFen) { $0 + $1.fen } == totalFen, "money has no source")
    }

    /// What came from a provider's wallet and was not spent.
    public func leavableFen(to provider: String) -> Fen {
        let own = lots.filter { $0.source == .provider(provider) || $0.source == .unknown }
        return max(0, own.reduce(min(0, earnedFen)) { $0 + $1.fen })
    }

    /// What must stay in the wallet after any refund to that provider.
    public func keptFen(from provider: String) -> Fen {
        max(0, totalFen - leavableFen(to: provider))
    }

    private mutating func add(_ fen: Fen, kind name: String, peer: String, memo: String?) {
        totalFen += fen
        let kind = PostingKind(rawValue: name)
        let key = kind == .order || kind == .refund ? memo ?? peer : peer
        guard fen > 0 else {
            if kind == .capture, holdPayees.last != peer { holdPayees.append(peer) }
            let isReturn = kind == .providerRefund || kind == .reversal
            return spend(-fen, key: key, returningTo: isReturn ? peer : nil)
        }
        if name == "opening" || name == WalletCheckpoint.postingKind {
            return receive(Lot(source: .unknown, fen: fen))
        }
        if kind == .topUp { return receive(Lot(source: .provider(peer), fen: fen)) }
        var restFen = fen
        let back: [PostingKind?] = [
            .refund, .reversal, .transfer, .capture, .rainReturn, .rainCancelled,
        ]
        if back.contains(kind) {
            restore(&restFen, spentOn: key)
            while peer == Self.reserveWallet, restFen > 0, let payee = holdPayees.last {
                restore(&restFen, spentOn: payee)
                if restFen > 0 { holdPayees.removeLast() }
            }
        }
        earnedFen += restFen
    }

    /// Undoes the latest spending under a key, and leaves in `restFen` what exceeds it.
    private mutating func restore(_ restFen: inout Fen, spentOn key: String) {
        while restFen > 0, var lot = spent[key]?.popLast() {
            if lot.fen > restFen {
                spent[key]?.append(Lot(source: lot.source, fen: lot.fen - restFen))
                lot.fen = restFen
            }
            restFen -= lot.fen
            receive(lot)
        }
    }

    private mutating func receive(_ lot: Lot) {
        let fen = lot.source == .earned ? lot.fen : min(lot.fen, max(0, -earnedFen))
        earnedFen += fen
        guard fen < lot.fen else { return }
        if lots.last?.source != lot.source { lots.append(Lot(source: lot.source, fen: 0)) }
        lots[lots.count - 1].fen += lot.fen - fen
    }

    private mutating func spend(_ fen: Fen, key: String, returningTo provider: String?) {
        var restFen = fen
        if let provider {
            _ = take(&restFen) { $0 == .provider(provider) }
            if provider.hasPrefix("external:") { _ = take(&restFen) { $0 == .unknown } }
        }
        let earned = Lot(source: .earned, fen: min(restFen, max(0, earnedFen)))
        restFen -= earned.fen
        let taken = (earned.fen > 0 ? [earned] : []) + take(&restFen) { _ in true }
        earnedFen -= earned.fen + restFen
        if provider == nil { spent[key, default: []] += taken }
    }

    /// Takes up to `fen` from the oldest matching lots, and leaves in it what they lack.
    private mutating func take(_ fen: inout Fen, from matches: (Source) -> Bool) -> [Lot] {
        var taken: [Lot] = []
        for index in lots.indices where fen > 0 && matches(lots[index].source) {
            let part = min(fen, lots[index].fen)
            lots[index].fen -= part
            fen -= part
            taken.append(Lot(source: lots[index].source, fen: part))
        }
        lots.removeAll { $0.fen == 0 }
        return taken
    }
}

extension WalletMachine {
    /// Throws if a new refund would take money that did not come from its provider. Refunds that are
    /// under way have left the balance already, so two of them cannot share one top-up.
    func checkLeaving(_ trade: Trade, _ keptFen: Fen) throws(WalletError) {
        guard let wallet = WalletName(trade.wallet),
            case let freeFen = accounts.balance(of: wallet) - keptFen - trade.debtFen,
            trade.fen > freeFen
        else { return }
        guard trade.kind == .refund else {
            throw WalletError(
                .insufficient,
                "wallet \(wallet.quoted) must keep \(keptFen) fen for open cases; decide those first"
            )
        }
        throw WalletError(.insufficient, FundSources.excess(trade, leavableFen: max(0, freeFen)))
    }
}

extension FundSources {
    public static func excess(_ refund: Trade, leavableFen: Fen) -> String {
        "wallet \(refund.wallet.debugDescription) has \(leavableFen) fen left of its top-ups "
            + "through \(refund.provider), and cannot send \(refund.fen) back; "
            + "use PAYOUT.CREATE for other money"
    }
}
