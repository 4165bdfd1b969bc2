import EdgeMachine
import EdgeTypes

/// The record with which a slice's shard books wins: it posts each, credits the winner, and sends the
/// escrow a negative credit.
struct BookedWins {
    /// Payouts, and the reports that follow their debits to the escrow.
    let items: [Parcel]

    static func mayHold(_ item: Parcel) -> Bool {
        switch item {
        case .payout(_, _, let fen): fen > 0
        case .report: true
        case .credit, .sealed, .returned: false
        }
    }

    /// Sums wrap, so that a damaged record cannot stop an audit.
    func enter(in books: inout some Books) {
        var debits: [(escrow: WalletName, fen: Fen)] = []
        for case .payout(let escrow, let user, let fen) in items {
            books.pay(fen, from: escrow, to: user, .rainPayout)
            if let place = debits.lastIndex(where: { $0.escrow == escrow }) {
                debits[place].fen &+= fen
            } else {
                debits.append((escrow, fen))
            }
        }
        for (escrow, fen) in debits { books.credit(escrow, 0 &- fen) }
    }
}

extension BookedWins: RecordBody {
    init?(reading reader: inout FieldReader) {
        var items: [Parcel] = []
        while reader.hasMore {
            let item = Parcel(reading: &reader)
            guard reader.isIntact, Self.mayHold(item), items.count < Transit.itemsPerRecord else {
                return nil
            }
            items.append(item)
        }
        self.items = items
    }

    func write(to fields: inout FieldWriter) {
        for item in items { item.write(to: &fields) }
    }
}
