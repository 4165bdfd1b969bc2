import EdgeMachine
import EdgeTypes
import RoomTypes

/// Money that has left a wallet's balance, and waits to be captured or voided.
struct Hold: Equatable, Sendable {
    var request: RequestMark
    var from: WalletName
    var to: WalletName
    var fen: Fen
    var createdMs: UnixMs
    /// 0 for the hold of a `Charge`, which its driver ends.
    var expiresMs: UnixMs

    func id(on shard: ShardID) -> HoldID {
        HoldID(shard: shard, key: request.key, seconds: UInt32(clamping: createdMs / 1_000))
    }

    func enter(in books: inout some Books) { books.change(from, balance: -fen, held: fen) }

    /// Its row of the table `holds`, without the key.
    func cells(_ end: HoldEnd?, endedMs: UnixMs) -> [Projection.Cell] {
        [
            .text(from.description), .text(to.description), .integer(fen),
            .text(end.map { "\($0.state)" } ?? "held"), .integer(end?.capturedFen ?? 0),
            .integer(createdMs), expiresMs == 0 ? .null : .integer(expiresMs),
            end == nil ? .null : .integer(endedMs),
        ]
    }
}

extension Hold: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            request: RequestMark(reading: &reader), from: reader.wallet(), to: reader.wallet(),
            fen: reader.fen(), createdMs: reader.integer(), expiresMs: reader.integer())
    }

    func write(to fields: inout FieldWriter) {
        request.write(to: &fields)
        fields.put(from)
        fields.put(to)
        for number in [fen, createdMs, expiresMs] { fields.put(number) }
    }
}

/// A hold's id. It follows from the request id and its time, so a retry finds it without a table.
struct HoldID: Hashable, CustomStringConvertible {
    var shard: ShardID
    var key: UInt64
    var seconds: UInt32

    var description: String {
        "h" + sortableID((UInt64(shard), 4), (key, 16), (UInt64(seconds), 8))
    }
}

extension HoldID {
    init?(_ text: [UInt8]) {
        func number(_ range: Range<Int>) -> UInt64? {
            UInt64(String(decoding: text[range], as: UTF8.self), radix: 16)
        }
        guard text.count == 29, let shard = number(1..<5), let key = number(5..<21),
            let seconds = number(21..<29)
        else { return nil }
        self.init(shard: ShardID(shard), key: key, seconds: UInt32(seconds))
        guard description.utf8.elementsEqual(text) else { return nil }
    }
}

/// How a hold ended.
struct HoldEnd: Sendable {
    enum State: UInt8, Sendable {
        case captured = 1
        case voided
        case expired
    }

    var hold: Hold
    var state: State
    /// The fee is part of it. The rest of the hold goes back to the balance.
    var capturedFen: Fen = 0
    var fee: (wallet: WalletName, fen: Fen)?

    func enter(in books: inout some Books, as kind: PostingKind, memo: @autoclosure () -> [UInt8]) {
        books.change(hold.from, balance: hold.fen - capturedFen, held: -hold.fen)
        books.pay(capturedFen - (fee?.fen ?? 0), from: hold.from, to: hold.to, kind, memo: memo())
        if let fee { books.pay(fee.fen, from: hold.from, to: fee.wallet, .fee, memo: memo()) }
    }
}

extension HoldEnd: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            hold: Hold(reading: &reader), state: reader.choice(or: .voided),
            capturedFen: reader.fen())
        if reader.flag() { fee = (reader.wallet(), reader.fen()) }
    }

    func write(to fields: inout FieldWriter) {
        hold.write(to: &fields)
        fields.put(byte: state.rawValue)
        fields.put(capturedFen)
        fields.put(flag: fee != nil)
        guard let fee else { return }
        fields.put(fee.wallet)
        fields.put(fee.fen)
    }
}

/// A hold in memory. An ended one is kept for a while, so that a retry gets its reply.
struct HoldRow: NamedRow, RecordBody {
    /// The first byte of a row.
    private enum Form: UInt8 {
        case open = 0
        case ended
        /// Open, and followed by `startedMs`.
        case shortened
    }

    let hold: Hold
    /// The time from which an open hold's length counts: when it was made, or when the shard's time
    /// was set back to before that.
    let startedMs: UnixMs
    var end: (how: HoldEnd, timeMs: UnixMs)?

    var name: Int64 { Int64(bitPattern: hold.request.key) }

    init(_ hold: Hold, startedMs: UnixMs? = nil) {
        self.hold = hold
        self.startedMs = startedMs ?? hold.createdMs
    }

    init(reading reader: inout FieldReader) {
        let form: Form = reader.choice(or: .open)
        if form == .ended {
            let how = HoldEnd(reading: &reader)
            self.init(how.hold)
            end = (how, reader.integer())
        } else {
            let hold = Hold(reading: &reader)
            self.init(hold, startedMs: form == .shortened ? reader.integer() : nil)
        }
    }

    func write(to fields: inout FieldWriter) {
        let form: Form = end != nil ? .ended : startedMs == hold.createdMs ? .open : .shortened
        fields.put(byte: form.rawValue)
        if let end {
            end.how.write(to: &fields)
            fields.put(end.timeMs)
        } else {
            hold.write(to: &fields)
            if form == .shortened { fields.put(startedMs) }
        }
    }
}
