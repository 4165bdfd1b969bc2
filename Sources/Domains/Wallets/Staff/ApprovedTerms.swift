import EdgeMachine
import EdgeTypes

/// A rain's terms as they were approved or counted. They are kept from the first change that needs
/// no approval, so that many small changes cannot add up to a large one.
struct ApprovedTerms: NamedRow {
    static let mostRows = 10_000

    /// The rain's id.
    var name: Text64
    /// The rain's total. The terms of a smaller rain of this name do not count for a larger one.
    var fen: Fen
    var opensMs: UnixMs
    var limit: Int64
    var timeMs: UnixMs

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        for number in [fen, opensMs, limit, timeMs] { fields.put(number) }
    }
}

extension ApprovedTerms: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            name: reader.text(), fen: reader.integer(), opensMs: reader.integer(),
            limit: reader.integer(), timeMs: reader.integer())
    }
}

/// What one named prize counts against a daily limit.
struct PrizeValue: NamedRow {
    static let mostRows = 1_000

    var name: Text64
    var fen: Fen
    /// Who has set it. It does not count for that person's own rains.
    var person: Text64

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(fen)
        fields.put(person)
    }
}

extension PrizeValue: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(name: reader.text(), fen: reader.integer(), person: reader.text())
    }
}
