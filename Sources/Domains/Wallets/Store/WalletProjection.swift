import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import RoomTypes

extension Projection {
    /// The tables of money, and the events `wallet.topped_up`, `wallet.reversed` and `gift.sent`.
    public static let wallets = Projection(
        domain: WalletRecordType.domain,
        tables: [
            Table(
                "wallets", schema: 12,
                [("wallet", .wallet), ("balance", .integer), ("held", .integer)], isAdditive: true),
            postings,
            holds,
            Table(
                "gifts", schema: 12,
                [
                    ("id", .id), ("room", .id), ("sender", .user), ("host", .user), ("gift", .id),
                    ("count", .integer), ("fen", .integer), ("host_fen", .integer),
                    ("sent_at", .integer),
                ]),
            providerPayments,
            Table(
                "wallet_transit", schema: 12,
                [("shard", .integer), ("fen", .integer), ("checksum", .integer)], isAdditive: true),
            purchases, transfers, reversals, frozenWallets,
            Trade.table, requestIDs,
        ],
        write: { record, header, flat in
            var rows = WalletRows(header, flat)
            return rows.add(record) ? rows.finish() : nil
        }
    ).limitingEvents { event, type in
        switch WalletRecordType(rawValue: type) {
        case .transferred, .transferredWithReceipt, .transferredWithID, .parcels, .flushed, .held,
            .holdEnded, .winsBooked, .requestsRetired:
            false
        case .giftPaid, .backEndGiftPaid: event == .giftSent
        default: true
        }
    }

    static let postings = Table(
        "postings", schema: 12, keyColumns: 2,
        [
            ("wallet", .wallet), ("transfer", .id), ("peer", .wallet), ("fen", .integer),
            ("kind", .id), ("memo", .text), ("posted_at", .integer),
        ])

    static let holds = Table(
        "holds", schema: 12,
        [
            ("hold", .id), ("wallet", .wallet), ("payee", .wallet), ("fen", .integer),
            ("state", .id), ("captured", .integer), ("created_at", .integer),
            ("expires_at", .integer), ("ended_at", .integer),
        ])

    /// The request ids of transfers and holds that have left memory. It is not exported.
    static let requestIDs = Table(
        "request_ids", schema: 21, [("request_key", .integer), ("used_at", .integer)],
        expiry: .init("used_at", leastMs: WalletLimits.requestMs))

    static let purchases = Table(
        "purchases", schema: 15, [("order_id", .id), ("buyer", .wallet), ("payee", .wallet)])

    static let providerPayments = Table(
        "provider_payments", schema: 12, keyColumns: 2,
        [
            ("provider", .id), ("payment", .user), ("wallet", .text), ("order_id", .text),
            ("fen", .integer), ("received_at", .integer),
        ])
}

/// `wallet_transit` has a row for each shard. Its `fen` is the opposite of all changes of the shard's
/// wallets, so the sum of the column is the money in transit. The sum of `checksum` is a multiple of
/// this prime if every posted amount has reached its wallet.
public enum TransitChecksum {
    public static let modulus: Int64 = 1_048_573

    static func of(_ wallet: WalletName, _ fen: Fen) -> Int64 {
        (fen % modulus) * Int64(1 + wallet.key % UInt64(modulus - 1)) % modulus
    }
}

/// The rows and the event of one record. The rows that every payment has go to `flat`.
private struct WalletRows: Books {
    private typealias Cell = Projection.Cell

    private let header: EntryHeader
    private let flat: FlatRows
    private var output = Projection.Output()
    private var attribution: Attribution?
    private var transfers: UInt64 = 0
    private var (transitFen, checksum): (Fen, Int64) = (0, 0)

    init(_ header: EntryHeader, _ flat: FlatRows) {
        self.header = header
        self.flat = flat
    }

    /// - Returns: false if the record is malformed.
    mutating func add(_ record: DomainRecord) -> Bool {
        guard let type = WalletRecordType(rawValue: record.type) else { return false }
        let added: Void? =
            switch type {
            case .transferred, .transferredWithReceipt, .transferredWithID:
                read(Transfer.self, record)?.enter(in: &self)
            case .reversed: Reversal(record).map { add($0) }
            case .freezeChanged: Freeze(record).map { if record.origin == nil { add($0) } }
            case .reversalBegun, .reversalAsked, .reversalForgotten, .reversalOrderForgotten: ()
            case .debtAnnounced, .debtNoted, .staffChanged, .staffForgotten: ()
            case .termsBound, .termsForgotten, .prizeValued, .prizeForgotten: ()
            case .corrected: Correction(record).map { add($0) }
            case .parcels: addParcels(record) ? () : nil
            case .held: Hold(record).map { add($0) }
            case .holdEnded: read(HoldEnd.self, record).map { add($0) }
            case .holdShortened: HoldRow(record).map { addRow($0.hold, nil) }
            case .giftPaid, .backEndGiftPaid: read(PaidGift.self, record).map { add($0) }
            case .paymentTaken: read(ProviderPayment.self, record).map { add($0) }
            case .chargeOverdue, .chargeQueried, .chargeQueryReturned: ()
            case .chargeDecided, .chargeAnswered, .chargeAbandoned, .chargeEnded:
                Charge(record).map { add($0, step: type) }
            case .winsBooked: BookedWins(record)?.enter(in: &self)
            case .escrowReturned: EscrowReturn(record)?.enter(in: &self)
            case .tradeChanged: TradeChange(record).map { add($0) }
            case .tradeForgotten, .briefRequestsForgotten, .requestSetDropped: ()
            case .requestsRetired: RetiredList(record).map { add($0) }
            case .purchasesWritten: PurchaseList(record).map { add($0) }
            case .flushed, .requestsForgotten, .holdForgotten, .giftSet, .paymentForgotten,
                .lossChanged, .chargeBegun, .chargeAsked, .purchasesForgotten, .userErased,
                .grantPayee:
                ()
            }
        return added != nil
    }

    /// Reads a record, and notes its attribution for its postings.
    private mutating func read<Body: AttributedBody>(_: Body.Type, _ record: DomainRecord) -> Body?
    {
        var reader = FieldReader(record.bytes)
        let body = Body(reading: &reader)
        if reader.hasMore { attribution = Attribution(reading: &reader) }
        return reader.isComplete ? body : nil
    }

    private mutating func addParcels(_ record: DomainRecord) -> Bool {
        var reader = FieldReader(record.bytes)
        while let parcel = Parcel(next: &reader), reader.isIntact { parcel.enter(in: &self) }
        return reader.isIntact
    }

    consuming func finish() -> Projection.Output {
        guard transitFen != 0 || checksum != 0 else { return output }
        let (shard, rest) = (Int64(header.shard), checksum % TransitChecksum.modulus)
        flat.add("wallet_transit", [.integer(shard), .integer(transitFen), .integer(rest)])
        return output
    }

    // MARK: Books

    mutating func change(_ wallet: WalletName, balance: Fen, held: Fen) {
        flat.add("wallets", [flat.text(wallet), .integer(balance), .integer(held)])
        transitFen -= balance + held
        checksum += TransitChecksum.of(wallet, balance + held)
    }

    mutating func post(
        _ fen: Fen, from: WalletName, to: WalletName, _ kind: PostingKind,
        memo: @autoclosure () -> [UInt8]
    ) {
        // A wallet that pays itself, such as a host's in their own room, has nothing to post.
        guard from != to else { return }
        let id = nextID()
        let memo = memo().withUnsafeBytes { text(unlessEmpty: $0) }
        let (payer, payee) = (flat.text(from), flat.text(to))
        let (kind, time) = (flat.text(kind.rawValue), FlatRows.Cell.integer(header.timeMs))
        flat.add("postings", [payer, id, payee, .integer(-fen), kind, memo, time])
        flat.add("postings", [payee, id, payer, .integer(fen), kind, memo, time])
        checksum += TransitChecksum.of(from, fen) - TransitChecksum.of(to, fen)
        guard let attribution else { return }
        let actor = attribution.actor.withBytes { text(unlessEmpty: $0) }
        let request = attribution.request.withUnsafeBytes { text(unlessEmpty: $0) }
        let key = Int64(bitPattern: attribution.key)
        flat.add("transfers", [id, payer, actor, request, .integer(key), time])
    }

    func credit(_ wallet: WalletName, _ fen: Fen) {}

    private func text(unlessEmpty bytes: UnsafeRawBufferPointer) -> FlatRows.Cell {
        bytes.isEmpty ? .null : flat.text(utf8: bytes)
    }

    private mutating func nextID() -> FlatRows.Cell {
        transfers += 1
        let id = lastTransfer
        return flat.text(capacity: TransferID.textBytes) { id.write(into: $0) }
    }

    private var lastTransfer: TransferID {
        TransferID(
            timeMs: header.timeMs, shard: header.shard, sequence: header.sequence, number: transfers
        )
    }

    private var lastID: String { lastTransfer.description }

    // MARK: Other tables

    private mutating func add(_ reversal: Reversal) {
        attribution = reversal.attribution
        reversal.enter(in: &self)
        let leg = reversal.leg
        let id = Cell.text(leg.transfer.description)
        let fields: [(StaticString, Cell)] = [
            ("reversal", .text(lastID)), ("wallet", .text(leg.payee.description)),
            ("fen", .integer(leg.fen)), ("debt", .integer(reversal.debtFen)),
            ("debtWallet", .text(leg.payee.debtWallet.description)),
        ]
        output.rows.append(("reversals", [id], fields.map(\.1) + [.integer(header.timeMs)]))
        let original = ReversalLeg.original(of: leg.transfer)
        let data = Self.json([("transfer", .text(original.description))] + fields)
        output.event = (.walletReversed, original, data)
    }

    private mutating func add(_ correction: Correction) {
        correction.enter(in: &self)
        if let charge = correction.charge { addRow(charge.hold, charge.end) }
    }

    private mutating func add(_ freeze: Freeze) {
        let name = Cell.text(freeze.wallet?.description ?? Freeze.allName)
        let cells = [
            Cell(unlessEmpty: freeze.reason), Cell(unlessEmpty: freeze.actor.bytes),
            .integer(header.timeMs),
        ]
        output.rows.append(("frozen_wallets", [name], freeze.isFrozen ? cells : nil))
    }

    private mutating func add(_ hold: Hold) {
        hold.enter(in: &self)
        addRow(hold, nil)
    }

    private mutating func add(_ end: HoldEnd) {
        let id = end.hold.id(on: header.shard)
        end.enter(in: &self, as: .capture, memo: Array(id.description.utf8))
        addRow(end.hold, end)
    }

    private mutating func add(_ charge: Charge, step: WalletRecordType) {
        charge.enter(step, in: &self)
        guard charge.kind != .rain else { return }
        if step == .chargeDecided, charge.state == .secured { addRow(charge.hold, nil) }
        if step == .chargeEnded { addRow(charge.hold, charge.end) }
    }

    private mutating func addRow(_ hold: Hold, _ end: HoldEnd?) {
        let cells = hold.cells(end, endedMs: header.timeMs)
        output.rows.append(("holds", [.text(hold.id(on: header.shard).description)], cells))
    }

    private mutating func add(_ change: TradeChange) {
        attribution = change.attribution
        change.enter(in: &self)
        if let (hold, end) = change.hold { addRow(hold, end) }
        let row = change.after.row
        output.rows.append((Trade.table.name, [row[0]], Array(row.dropFirst())))
        output.event = change.event
    }

    private func add(_ list: RetiredList) {
        for (key, seconds) in list.items {
            flat.add(
                "request_ids", [.integer(Int64(bitPattern: key)), .integer(1_000 * Int64(seconds))])
        }
    }

    private mutating func add(_ list: PurchaseList) {
        for purchase in list.items {
            let cells = [purchase.buyer, purchase.payee].map { Cell.text($0.description) }
            output.rows.append(("purchases", [Cell(utf8: purchase.order.idBytes)], cells))
        }
    }

    private mutating func add(_ paid: PaidGift) {
        let (note, id) = (paid.note, nextID())
        paid.enter(in: &self)
        let user = note.user.bytes.withUnsafeBytes { flat.text(utf8: $0) }
        let host = paid.host.id.withUnsafeBytes { flat.text(utf8: $0) }
        flat.add(
            "gifts",
            [
                id, flat.text(note.room.name), user, host, flat.text(note.gift),
                .integer(note.count), .integer(note.fen), .integer(paid.hostFen),
                .integer(header.timeMs),
            ])
        if flat.skippedEvents.contains(.giftSent) { return }
        let fields: [(StaticString, Cell)] = [
            ("room", .text(note.room.name)), ("user", Cell(utf8: note.user.bytes)),
            ("host", Cell(utf8: paid.host.id)), ("gift", .text(note.gift.description)),
            ("count", .integer(note.count)), ("fen", .integer(note.fen)),
            ("hostFen", .integer(paid.hostFen)),
        ]
        output.event = (.giftSent, Text64(note.room.name), Self.json(fields))
    }

    private mutating func add(_ payment: ProviderPayment) {
        payment.enter(in: &self)
        let key = [payment.name.provider, payment.name.payment].map { Cell.text($0.description) }
        var (wallet, order, fen) = (Cell.null, Cell.null, Cell.integer(payment.fen))
        switch payment.purpose {
        case .order(let id): order = .text(id.description)
        case .topUp(let name):
            wallet = .text(name.description)
            let fields: [(StaticString, Cell)] = [
                ("provider", key[0]), ("payment", key[1]), ("wallet", wallet), ("fen", fen),
            ]
            output.event = (.walletToppedUp, payment.name.payment, Self.json(fields))
        }
        output.rows.append(
            ("provider_payments", key, [wallet, order, fen, .integer(header.timeMs)]))
    }

    private static func json(_ fields: [(StaticString, Cell)]) -> String {
        JSONObject.text {
            for (key, value) in fields {
                if let text = value.text {
                    $0.add(key, text)
                } else {
                    $0.add(key, value.number ?? 0)
                }
            }
        }
    }
}
