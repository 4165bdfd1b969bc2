import EdgeMachine
import EdgeTypes

/// A rain with money, on its home shard, until all that is left has gone back to its funder.
struct Escrow: NamedRow {
    var name: WalletName
    var funder: WalletName
    /// The slices that may still grant. A slice's payouts arrive before its seal.
    var openSlices: Int64
    /// What is quarantined on sealed slices.
    var quarantinedFen: Fen = 0
    /// What operators have returned from slices that were still open.
    var returnedFen: Fen = 0

    /// What may go back to the funder now.
    func dueFen(balance: Fen) -> Fen {
        max(0, openSlices > 0 ? min(returnedFen, balance) : balance - quarantinedFen)
    }

    var isOver: Bool { openSlices <= 0 && quarantinedFen <= 0 }
}

extension Escrow: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            name: reader.wallet(), funder: reader.wallet(), openSlices: reader.fen(),
            quarantinedFen: reader.fen(), returnedFen: reader.fen())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(funder)
        for number in [openSlices, quarantinedFen, returnedFen] { fields.put(number) }
    }
}

struct EscrowReturn {
    var escrow: WalletName
    var funder: WalletName
    var fen: Fen

    var receipt: Receipt {
        Receipt(request: RequestMark(key: 0, values: 0), from: escrow, to: funder, fen: fen)
    }

    func enter(in books: inout some Books) {
        books.change(escrow, balance: -fen, held: 0)
        books.pay(fen, from: escrow, to: funder, .rainReturn)
    }
}

extension EscrowReturn: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(escrow: reader.wallet(), funder: reader.wallet(), fen: reader.fen())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(escrow)
        fields.put(funder)
        fields.put(fen)
    }
}
