import EdgeMachine
import EdgeTypes

/// A trade as a row, a record and a reply. All follow from one list of cells, or from an
/// account's own cells, which a 0 precedes.
extension Trade {
    public static let table = Projection.Table(
        "trades", schema: 16,
        [
            ("id", .id), ("kind", .id), ("provider", .id), ("state", .id), ("wallet", .text),
            ("order_id", .text), ("transaction_id", .text), ("reference", .text),
            ("receipt", .text),
            ("order_payment", .text), ("account", .text), ("reason", .text), ("refunds", .text),
            ("actor", .text),
            ("fen", .integer), ("refunded", .integer), ("settled", .integer), ("version", .integer),
            ("expires_at", .integer), ("paid_at", .integer), ("created_at", .integer),
            ("ended_at", .integer),
        ], indexes: [["provider", "ended_at"], ["provider", "paid_at"], ["state", "id"]])

    static let replyKeys = WalletReplies.trade.fields.map(\.name)

    /// The columns of `table`.
    var row: [Projection.Cell] {
        var cells: [Projection.Cell] = []
        cells.reserveCapacity(cellCount(withPending: false))
        forEachColumn(withPending: false) { cells.append($0) }
        precondition(cells.count == cellCount(withPending: false))
        return cells
    }

    /// A charge that makes a debt ends in the record that begins it.
    private var hasPendingFields: Bool { isOpen || (kind == .charge && debtFen > 0) }

    /// The trade as its row of `table` has it, without the fields of a pending trade.
    var withoutPendingFields: Trade {
        var trade = self
        (trade.method, trade.subject, trade.holder, trade.returnURL) = ("", "", "", "")
        (trade.payerIP, trade.qr, trade.url, trade.parameters) = ("", "", "", "")
        (trade.totalFen, trade.attempts, trade.sentMs, trade.debtFen) = (0, 0, 0, 0)
        (trade.waiting, trade.request) = (nil, "")
        return trade
    }

    private func cellCount(withPending: Bool) -> Int {
        withPending ? (request.isEmpty ? 35 : 36) : 22
    }

    @inline(__always)
    private func forEachColumn(withPending: Bool, _ visit: (Projection.Cell) -> Void) {
        guard accountFields == nil else {
            return inColumns.forEachFlatColumn(withPending: withPending, visit)
        }
        forEachFlatColumn(withPending: withPending, visit)
    }

    @inline(__always)
    private func forEachFlatColumn(withPending: Bool, _ visit: (Projection.Cell) -> Void) {
        func add(_ texts: String...) {
            for text in texts { visit(text.isEmpty ? .null : .text(text)) }
        }
        func add(unlessZero numbers: Int64...) {
            for number in numbers { visit(number == 0 ? .null : .integer(number)) }
        }
        add(id, kind.rawValue, provider, state.rawValue, wallet, order, transaction, reference)
        add(receipt, orderPayment, account, reason, refunds, actor)
        for number in [fen, refundedFen, settledFen, version] { visit(.integer(number)) }
        add(unlessZero: expiresMs, paidMs, createdMs, endedMs)
        guard withPending else { return }
        add(method, subject, holder, returnURL, payerIP, qr, url, parameters)
        add(unlessZero: totalFen, attempts, sentMs)
        add(waiting?.stored ?? "")
        add(unlessZero: debtFen)
        if !request.isEmpty { add(request) }
    }

    /// The cells of a record or a reply.
    @inline(__always)
    private func forEachCell(_ visit: (Projection.Cell) -> Void) {
        if hasAccountCells { return forEachAccountCell(visit) }
        forEachColumn(withPending: hasPendingFields, visit)
    }

    /// Reads a row of `table`, which the fields of a pending trade may follow.
    public init?(row: [Projection.Cell]) {
        var rest = row.makeIterator()
        self.init(cells: { rest.next() ?? .null })
    }

    /// - Parameter next: gives the cells in order, and nulls after the last.
    @inline(__always)
    private init?(cells next: () -> Projection.Cell) {
        var isInRange = true
        func text() -> String { if case .text(let text) = next() { text } else { "" } }
        func number() -> Int64 {
            guard case .integer(let number) = next() else { return 0 }
            if !(0...(1 << 61)).contains(number) { isInRange = false }
            return number
        }
        guard case let id = text(), let kind = Self.kind(ofID: id), kind.rawValue == text(),
            case let provider = text(), let state = State(rawValue: text())
        else { return nil }
        self.init(id: id, kind: kind, provider: provider, fen: 0)
        self.state = state
        (wallet, order, transaction, reference, receipt) = (text(), text(), text(), text(), text())
        (orderPayment, account, reason, refunds, actor) = (text(), text(), text(), text(), text())
        (fen, refundedFen, settledFen, version) = (number(), number(), number(), number())
        (expiresMs, paidMs, createdMs, endedMs) = (number(), number(), number(), number())
        (method, subject, holder, returnURL, payerIP) = (text(), text(), text(), text(), text())
        (qr, url, parameters, totalFen, attempts) = (text(), text(), text(), number(), number())
        (sentMs, waiting, debtFen) = (number(), TradeWait(stored: text()), number())
        request = text()
        guard isInRange else { return nil }
        leaveColumns()
    }

    /// All of it, for a listener.
    public var value: Value {
        var items: [Value] = []
        items.reserveCapacity(cellCount(withPending: true))
        if hasAccountCells { items.append(.integer(0)) }
        forEachCell { items.append(Self.value($0)) }
        return .array(items)
    }

    public init?(_ value: Value) {
        guard case .array(let items) = value else { return nil }
        let isAccount = items.first == .integer(0)
        var rest = items.dropFirst(isAccount ? 1 : 0).makeIterator()
        func next() -> Projection.Cell {
            switch rest.next() {
            case .text(let text)?: .text(text)
            case .integer(let number)?: .integer(number)
            default: .null
            }
        }
        guard let trade = isAccount ? Trade(accountCells: next) : Trade(cells: next) else {
            return nil
        }
        self = trade
    }

    /// What a client sees.
    public var reply: Value {
        if accountFields != nil { return inColumns.reply }
        let cells =
            Self.cells([
                id, kind.rawValue, provider, state.rawValue, wallet, order, transaction, receipt,
                qr, url, parameters, reason.isEmpty && isOpen ? waiting?.message ?? "" : reason,
            ])
            + [.integer(fen), .integer(refundedFen)] + Self.cells([createdMs, expiresMs])
        return .map(zip(Self.replyKeys, cells).map { .init($0, Self.value($1)) })
    }

    private static func cells(_ texts: [String]) -> [Projection.Cell] {
        texts.map { $0.isEmpty ? .null : .text($0) }
    }

    private static func cells(_ numbers: [Int64]) -> [Projection.Cell] {
        numbers.map { $0 == 0 ? .null : .integer($0) }
    }

    private static func value(_ cell: Projection.Cell) -> Value {
        switch cell {
        case .null: .null
        case .integer(let number): .integer(number)
        case .text(let text): .text(text)
        }
    }
}

extension Trade: RecordBody {
    init?(reading reader: inout FieldReader) {
        var left = reader.byte()
        func cell() -> Projection.Cell {
            switch reader.byte() {
            case 1: .integer(reader.integer())
            case 2: .text(String(decoding: reader.blobSlice(), as: UTF8.self))
            default: .null
            }
        }
        func next() -> Projection.Cell {
            guard left > 0 else { return .null }
            left -= 1
            return cell()
        }
        let trade = left == 0 ? Trade(accountCells: cell) : Trade(cells: next)
        // A later release may have written more cells.
        while left > 0 { _ = next() }
        guard let trade else { return nil }
        self = trade
    }

    var encodedBytes: Int {
        var total = 1
        forEachCell { cell in
            switch cell {
            case .null: total += 1
            case .integer: total += 9
            case .text(let text): total += 3 + text.utf8.count
            }
        }
        return total
    }

    func write(to fields: inout FieldWriter) {
        fields.put(byte: hasAccountCells ? 0 : UInt8(cellCount(withPending: hasPendingFields)))
        forEachCell { cell in
            switch cell {
            case .null: fields.put(byte: 0)
            case .integer(let number):
                fields.put(byte: 1)
                fields.put(number)
            case .text(let text):
                fields.put(byte: 2)
                fields.put(blob: text)
            }
        }
    }
}

extension TradeRecord {
    /// As an `OrderStep` carries it.
    public var bytes: [UInt8] {
        var fields = FieldWriter(capacity: 384)
        trade.write(to: &fields)
        return fields.bytes
    }
}

extension Trade {
    init?(bytes: [UInt8]) {
        var reader = FieldReader(bytes)
        guard let trade = Trade(reading: &reader), reader.isComplete else { return nil }
        self = trade
    }
}
