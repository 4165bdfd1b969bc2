import EdgeMachine
import EdgeTypes

/// One item of the record that a shard's `Transit` sends to another shard.
enum Parcel: Sendable {
    /// The amount is negative for the provider's side of a top-up, and for the escrow's side of wins.
    case credit(WalletName, Fen)
    /// From a rain's slice to its escrow: see `PoolNotice`.
    case payout(escrow: WalletName, user: WalletName, Fen)
    case sealed(escrow: WalletName, quarantinedFen: Fen)
    case returned(escrow: WalletName, Fen, isSealed: Bool)
    case report(escrow: WalletName, SliceMoney)

    /// The wallet to whose shard it goes.
    var addressee: WalletName {
        switch self {
        case .credit(let wallet, _), .payout(let wallet, _, _), .sealed(let wallet, _),
            .returned(let wallet, _, _), .report(let wallet, _):
            wallet
        }
    }

    /// The wallet that its money ends in.
    var payee: WalletName {
        if case .payout(_, let user, _) = self { user } else { addressee }
    }

    /// The money that it brings to the addressee's shard. A payout is taken from the escrow there.
    var arrivingFen: Fen {
        switch self {
        case .credit(_, let fen): fen
        case .payout, .sealed, .returned, .report: 0
        }
    }

    /// On the addressee's shard.
    func enter(in books: inout some Books) {
        switch self {
        case .credit(let wallet, let fen): books.change(wallet, balance: fen, held: 0)
        case .payout(let escrow, let user, let fen):
            books.change(escrow, balance: -fen, held: 0)
            books.pay(fen, from: escrow, to: user, .rainPayout)
        case .sealed, .returned, .report: break
        }
    }

    func write(to fields: inout FieldWriter) {
        switch self {
        case .credit(let wallet, let fen): Self.write(1, wallet, fen, to: &fields)
        case .payout(let escrow, let user, let fen):
            Self.write(2, escrow, fen, to: &fields)
            fields.put(user)
        case .sealed(let escrow, let fen): Self.write(3, escrow, fen, to: &fields)
        case .returned(let escrow, let fen, let isSealed):
            Self.write(isSealed ? 5 : 4, escrow, fen, to: &fields)
        case .report(let escrow, let report):
            Self.write(7, escrow, 0, to: &fields)
            report.write(to: &fields)
        }
    }

    private static func write(
        _ tag: UInt8, _ wallet: WalletName, _ fen: Fen, to fields: inout FieldWriter
    ) {
        fields.put(byte: tag)
        fields.put(wallet)
        fields.put(fen)
    }

    init(reading reader: inout FieldReader) {
        let tag = reader.byte()
        self.init(tag: tag, &reader)
    }

    /// The next parcel of a record; nil at its end, and where its `SentReceipts` begin.
    init?(next reader: inout FieldReader) {
        guard reader.hasMore, case let tag = reader.byte(), tag != SentReceipts.tag else {
            return nil
        }
        self.init(tag: tag, &reader)
    }

    private init(tag: UInt8, _ reader: inout FieldReader) {
        let (wallet, fen) = (reader.wallet(), reader.fen())
        switch tag {
        case 2: self = .payout(escrow: wallet, user: reader.wallet(), fen)
        case 3: self = .sealed(escrow: wallet, quarantinedFen: fen)
        case 4, 5: self = .returned(escrow: wallet, fen, isSealed: tag == 5)
        case 7: self = .report(escrow: wallet, SliceMoney(reading: &reader))
        default:
            if tag != 1 { reader.fail() }
            self = .credit(wallet, fen)
        }
    }
}
