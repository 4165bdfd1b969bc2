import EdgeMachine
import EdgeTypes

/// What the slices of a rain have reported to its escrow, if they book their own wins.
///
/// After a loss, the escrow's balance may lack debits, or have some twice. So the funder never gets
/// more than the reports leave, and the escrow stays open until the funder has all of that.
struct EscrowTally: NamedRow {
    let name: WalletName
    /// The funding, less what the slices have reported as won and what the funder has got back.
    var restFen: Fen
    /// True once a repair has undone debits whose wins were lost.
    var wasRestored = false
    private var slices: [UInt32: SliceMoney] = [:]

    init(_ name: WalletName, fundedFen: Fen) { (self.name, restFen) = (name, fundedFen) }

    /// A report replaces the slice's earlier one, so a slice that seals again after a loss counts once.
    mutating func take(_ report: SliceMoney, into escrow: inout Escrow) {
        precondition(escrow.name == name)
        var report = report
        let known = slices[report.slice]
        if let known, known.isSealed {
            report.isSealed = true
            escrow.openSlices += 1
            escrow.quarantinedFen -= known.quarantinedFen
        }
        if report.isSealed {
            escrow.openSlices -= 1
            escrow.quarantinedFen += report.quarantinedFen
        }
        escrow.returnedFen += report.returnedFen - (known?.returnedFen ?? 0)
        restFen -= report.wonFen - (known?.wonFen ?? 0)
        slices[report.slice] = report
    }

    /// True if the slice has reported a later state, as it may have while a repair was planned.
    func hasLater(than report: SliceMoney) -> Bool {
        guard let known = slices[report.slice] else { return false }
        return known.returnedFen > report.returnedFen || (known.isSealed && !report.isSealed)
    }

    // MARK: Snapshots

    var encodedBytes: Int { name.encodedBytes + 17 + slices.count * SliceMoney.encodedBytes }

    init(reading reader: inout FieldReader) {
        self.init(reader.wallet(), fundedFen: reader.fen())
        wasRestored = reader.flag()
        for _ in 0..<reader.integer(in: 0...Int64(Limits.slices)) {
            let report = SliceMoney(reading: &reader)
            slices[report.slice] = report
        }
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(restFen)
        fields.put(flag: wasRestored)
        fields.put(Int64(slices.count))
        for report in slices.values.sorted(by: { $0.slice < $1.slice }) {
            report.write(to: &fields)
        }
    }
}

extension SliceMoney {
    static let encodedBytes = 33

    init(reading reader: inout FieldReader) {
        self.init(
            slice: UInt32(reader.integer(in: 0...Int64(Limits.slices - 1))),
            isSealed: reader.flag(), wonFen: reader.fen(), quarantinedFen: reader.fen(),
            returnedFen: reader.fen())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(slice))
        fields.put(flag: isSealed)
        for fen in [wonFen, quarantinedFen, returnedFen] { fields.put(fen) }
    }
}
