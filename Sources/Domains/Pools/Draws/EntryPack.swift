import EdgeMachine
import EdgeTypes

/// Consecutive entries of one round of a slice: a page of its table, or a record of the log.
public struct EntryPack: Sendable {
    enum State: UInt8 {
        case unlisted, shortlisted, won, passed

        var mayStillWin: Bool { self == .unlisted || self == .shortlisted }
    }

    /// 24 bytes.
    struct Row: BitwiseCopyable {
        let user: UserID
        let requestHash: UInt64
        let walletRegion: UInt32
        let textStart: UInt16
        /// 0 for a numeric user.
        let textCount: UInt8
        var state: State
    }

    /// With the longest ids, so many still fit a record.
    static let capacity = 128
    /// The encoded size of a pack without rows, and of a row without its text.
    static let headBytes = 16
    static let rowBytes = 24

    /// The position of its first entry in the round.
    public let first: Int
    var rows: [Row] = []
    private var texts: [UInt8] = []

    init(first: Int) { self.first = first }

    public var count: Int { rows.count }
    public var names: [UserName] { rows.map(name) }

    private func text(_ row: Row) -> ArraySlice<UInt8> {
        texts[Int(row.textStart)..<Int(row.textStart) + Int(row.textCount)]
    }

    private func name(_ row: Row) -> UserName {
        guard row.textCount > 0, let text = text(row).withUnsafeBytes({ UserText($0) }) else {
            return .number(row.user)
        }
        return .text(text)
    }

    @inline(__always)
    func rank(_ index: Int, _ order: DrawOrder) -> UInt64 {
        let row = rows[index]
        return row.textCount == 0 ? order.rank(ofNumber: row.user) : order.rank(of: name(row))
    }

    func entrant(_ index: Int) -> Entrant {
        let row = rows[index]
        var entrant = Entrant(
            user: row.user, text: nil, requestHash: row.requestHash, walletRegion: row.walletRegion)
        if row.textCount > 0 { entrant.text = Array(text(row)) }
        entrant.position = first + index
        return entrant
    }

    mutating func append(_ entrant: Entrant, _ state: State) {
        precondition(count < Self.capacity)
        rows.append(
            Row(
                user: entrant.user, requestHash: entrant.requestHash,
                walletRegion: entrant.walletRegion, textStart: UInt16(texts.count),
                textCount: UInt8(entrant.text.count), state: state))
        if !entrant.text.isEmpty { texts += entrant.text }
    }

    /// The entries from a position on.
    func suffix(from position: Int) -> EntryPack {
        var rest = EntryPack(first: position)
        (rest.rows, rest.texts) = (Array(rows[(position - first)...]), texts)
        return rest
    }

    func write(to fields: inout FieldWriter) {
        fields.put(Int64(first))
        fields.put(Int64(count))
        for row in rows {
            fields.put(bits: row.user)
            fields.put(bits: row.requestHash)
            fields.put(
                Int64(row.walletRegion) | (Int64(row.textCount) << 32)
                    | (Int64(row.state.rawValue) << 40))
            if row.textCount > 0 { for byte in text(row) { fields.put(byte: byte) } }
        }
    }

    init(reading reader: inout FieldReader) {
        first = Int(reader.integer(in: 0...Int64(Int32.max)))
        for _ in 0..<reader.integer(in: 1...Int64(Self.capacity)) {
            let (user, requestHash, rest) = (reader.bits(), reader.bits(), reader.integer())
            var entrant = Entrant(
                user: user, text: nil, requestHash: requestHash,
                walletRegion: UInt32(truncatingIfNeeded: rest))
            entrant.text = (0..<UInt8(truncatingIfNeeded: rest >> 32)).map { _ in reader.byte() }
            guard let state = State(rawValue: UInt8(clamping: rest >> 40)),
                entrant.text.isEmpty || entrant.userText != nil
            else {
                reader.fail()
                return
            }
            append(entrant, state)
        }
    }
}
