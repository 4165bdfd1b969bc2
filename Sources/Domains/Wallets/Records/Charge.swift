import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Money that a request to the pools needs from a wallet: see `Clearance`.
///
/// The shard of the order or rain drives it. It asks the payer's shard, which decides and answers.
/// For an order the money is then in a hold, which the driver has captured or voided. For a rain it
/// comes along with the answer into escrow, and the driver keeps it there or sends it back.
///
/// A driver that has lost the end of its log may ask again for money that has moved. The payer's
/// shard therefore remembers the captured charges of orders as it does request ids, and answers
/// `captured`. The order's entry is then journaled again, and no money moves.
struct Charge: NamedRow, Equatable {
    enum Kind: UInt8, Sendable {
        case payment = 1
        case refund
        case rain
        /// The part of a refund that the fee's wallet returns. The seller passes all of it on to the
        /// buyer. Its key is the complement of its request's subject.
        case feeShare
    }

    enum State: UInt8, Sendable {
        case asked = 1
        case secured
        case declined
        case captured
        case voided
    }

    var kind: Kind
    var state = State.asked
    var driver: ShardID
    /// 0 for a rain.
    var order: OrderID
    var hold: Hold
    /// What the payee passes on.
    var fee: WalletFee?
    /// True if the payer's shard remembers its capture, and the driver gives back the money of a
    /// second attempt. The payer's shard sets it with its decision, since protocol 20.
    var isRemembered = false

    /// In the byte of the kind: a fee follows the hold.
    private static let feeFlag: UInt8 = 0x80
    private static let rememberedFlag: UInt8 = 0x40

    var name: Int64 { Int64(bitPattern: hold.request.key) }

    /// That of its clearance.
    var subject: UInt64 { kind == .feeShare ? ~hold.request.key : hold.request.key }

    /// The postings of an order's capture: to the payee, and of what that passes on.
    var postingKinds: (paid: PostingKind, passedOn: PostingKind) {
        kind == .feeShare ? (.refundShare, .refund) : (kind == .refund ? .refund : .order, .fee)
    }

    /// True if both move the same money.
    func hasTerms(of other: Charge) -> Bool {
        (kind, hold.from, hold.to, hold.fen, fee)
            == (other.kind, other.hold.from, other.hold.to, other.hold.fen, other.fee)
    }

    /// True if the answer lets the request's entry be journaled.
    var isCovered: Bool { state == .secured || state == .captured }

    /// The capture among the request ids of the payer's shard. The same id with other wallets or
    /// another amount is another charge.
    var mark: RequestMark {
        let terms = Hash64.keyed(
            hold.from.key, salt: Hash64.keyed(UInt64(hold.fen), salt: hold.to.key))
        return RequestMark(
            key: Hash64.keyed(hold.request.key, salt: terms), values: UInt32(terms >> 32))
    }

    /// True for the answer to another attempt at a request whose money the driver has already. A
    /// driver that has lost a charge begins it again, and then gets both answers.
    func isSpare(beside known: Charge) -> Bool {
        isRemembered && known.isCovered && state != .captured
            && (kind == .rain || hold.createdMs != known.hold.createdMs)
    }

    var feeFen: Fen { fee.map { FeeRate(basisPoints: $0.basisPoints).fee(of: hold.fen) } ?? 0 }

    /// What the capture of an order's hold sends to each wallet.
    var credits: [(wallet: WalletName, fen: Fen)] {
        [(hold.to, hold.fen - feeFen)] + (fee.map { [($0.wallet, feeFen)] } ?? [])
    }

    func with(_ state: State) -> Charge {
        var charge = self
        charge.state = state
        return charge
    }

    /// The end of an order's hold, once the state is `captured` or `voided`.
    var end: HoldEnd {
        state == .captured
            ? HoldEnd(hold: hold, state: .captured, capturedFen: hold.fen)
            : HoldEnd(hold: hold, state: .voided)
    }

    /// The money that the record of one step brings to its shard; negative if it takes money away.
    /// Only a rain's funding travels with its charge instead of through `Transit`.
    func arrivingFen(_ step: WalletRecordType) -> Fen {
        guard kind == .rain, state == .secured else { return 0 }
        return step == .chargeAnswered ? hold.fen : step == .chargeDecided ? -hold.fen : 0
    }

    /// What the record of one step does on the shard whose log has it.
    func enter(_ step: WalletRecordType, in books: inout some Books) {
        switch (step, kind) {
        case (.chargeDecided, .rain) where state == .secured:
            books.change(hold.from, balance: -hold.fen, held: 0)
            books.post(hold.fen, from: hold.from, to: hold.to, .rainFunding, memo: [])
        case (.chargeDecided, _) where state == .secured: hold.enter(in: &books)
        case (.chargeAnswered, .rain) where state == .secured:
            books.change(hold.to, balance: hold.fen, held: 0)
        case (.chargeAbandoned, .rain):
            books.change(hold.to, balance: -hold.fen, held: 0)
            books.pay(hold.fen, from: hold.to, to: hold.from, .rainCancelled)
        case (.chargeEnded, _):
            if state == .captured, let fee { return capture(less: fee, in: &books) }
            end.enter(in: &books, as: postingKinds.paid, memo: order.idBytes)
        default: break
        }
    }

    /// The payee's statement shows the whole price and the fee, but only the rest is sent to it.
    private func capture(less fee: WalletFee, in books: inout some Books) {
        books.change(hold.from, balance: 0, held: -hold.fen)
        books.post(hold.fen, from: hold.from, to: hold.to, postingKinds.paid, memo: order.idBytes)
        if feeFen < hold.fen { books.credit(hold.to, hold.fen - feeFen) }
        books.pay(feeFen, from: hold.to, to: fee.wallet, postingKinds.passedOn, memo: order.idBytes)
    }
}

extension Charge {
    init(
        _ kind: Kind, for clearance: Clearance, from: WalletName, to: WalletName, fen: Fen,
        _ step: ShardStep
    ) {
        let key = kind == .feeShare ? ~clearance.subject : clearance.subject
        let hold = Hold(
            request: RequestMark(key: key, values: 0), from: from, to: to, fen: fen,
            createdMs: step.timeMs, expiresMs: 0)
        self.init(kind: kind, driver: step.shard, order: clearance.request.order, hold: hold)
    }
}

extension Charge: RecordBody {
    init(reading reader: inout FieldReader) {
        let first = reader.byte()
        let kind = Kind(rawValue: first & ~(Self.feeFlag | Self.rememberedFlag))
        if kind == nil { reader.fail() }
        self.init(
            kind: kind ?? .payment, state: reader.choice(or: .asked),
            driver: ShardID(reader.integer(in: 0...Int64(Limits.shards - 1))),
            order: OrderID(rawValue: reader.bits()), hold: Hold(reading: &reader))
        isRemembered = first & Self.rememberedFlag != 0
        guard first & Self.feeFlag != 0 else { return }
        fee = WalletFee(
            wallet: reader.wallet(), basisPoints: reader.integer(in: WalletFee.pointsRange))
    }

    func write(to fields: inout FieldWriter) {
        let flags = (fee == nil ? 0 : Self.feeFlag) | (isRemembered ? Self.rememberedFlag : 0)
        fields.put(byte: kind.rawValue | flags)
        fields.put(byte: state.rawValue)
        fields.put(Int64(driver))
        fields.put(bits: order.rawValue)
        hold.write(to: &fields)
        guard let fee else { return }
        fields.put(fee.wallet)
        fields.put(fee.basisPoints)
    }
}

/// An order that was paid from a wallet. It is in memory until it is archived or, unless it
/// `hasOwnBooks`, refunded in full.
struct Purchase: NamedRow {
    /// The order's id.
    var name: Int64
    /// The subject of its payment.
    var subject: UInt64
    var buyer: WalletName
    var payee: WalletName
    var refundableFen: Fen
    /// What the payee has passed on. It is kept only if the order `hasOwnBooks`.
    var fee: WalletFee?
    /// The sequence of the record that wrote it to the store, or 0. Snapshots leave it out, and the
    /// purchase is then written again.
    var writtenAt: UInt64 = 0

    var order: OrderID { OrderID(rawValue: UInt64(bitPattern: name)) }
}

/// The purchases of one record.
struct PurchaseList {
    var items: [Purchase] = []
}

extension PurchaseList: RecordBody {
    init(reading reader: inout FieldReader) {
        while reader.hasMore { items.append(Purchase(reading: &reader)) }
    }

    func write(to fields: inout FieldWriter) {
        for item in items { item.write(to: &fields) }
    }
}

extension Purchase: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            name: Int64(bitPattern: reader.bits()), subject: reader.bits(), buyer: reader.wallet(),
            payee: reader.wallet(), refundableFen: reader.fen())
        guard order.hasOwnBooks, reader.flag() else { return }
        fee = WalletFee(
            wallet: reader.wallet(), basisPoints: reader.integer(in: WalletFee.pointsRange))
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(bits: subject)
        fields.put(buyer)
        fields.put(payee)
        fields.put(refundableFen)
        guard order.hasOwnBooks else { return }
        fields.put(flag: fee != nil)
        guard let fee else { return }
        fields.put(fee.wallet)
        fields.put(fee.basisPoints)
    }
}

extension OrderID {
    var idBytes: [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Self.textBytes)
        bytes.withUnsafeMutableBytes { write(into: $0) }
        return bytes
    }
}
