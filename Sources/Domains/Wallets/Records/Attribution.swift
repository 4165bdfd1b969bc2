import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Who asked for a record's postings, and with which request id. It follows an `AttributedBody`
/// in its record, unless the record is from before protocol 19. Only the store keeps it.
struct Attribution {
    /// The `RequestMark.key` by which `WALLET.FIND` finds the postings.
    var key: UInt64
    /// Empty if the command has no request id.
    var request: ArraySlice<UInt8>
    var actor: Text64
}

extension Attribution: RecordBody {
    init(payer: WalletName, request: [UInt8], actor: Text64) {
        let key = request.withUnsafeBytes { Hash64.bytes($0, salt: payer.key) }
        self.init(key: key, request: request[...], actor: actor)
    }

    /// For a command whose fourth argument is its request id.
    init(_ mark: RequestMark, _ given: CommandArguments) {
        self.init(key: mark.key, request: given.bytes(at: 3), actor: given.actor)
    }

    init(reading reader: inout FieldReader) {
        self.init(key: reader.bits(), request: reader.blobSlice(), actor: reader.text())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(bits: key)
        fields.put(blob: request)
        fields.put(actor)
    }
}

/// The contents of a record that may end with an `Attribution`.
protocol AttributedBody: RecordBody {}

extension AttributedBody {
    /// Leaves the attribution unread. Nil if the rest is malformed.
    init?(_ record: DomainRecord) {
        var reader = FieldReader(record.bytes)
        self.init(reading: &reader)
        if reader.hasMore {
            _ = reader.bits()
            reader.skipBlob()
            _ = reader.text()
        }
        guard reader.isComplete else { return nil }
    }
}

extension Transfer: AttributedBody {}
extension PaidGift: AttributedBody {}
extension HoldEnd: AttributedBody {}
extension ProviderPayment: AttributedBody {}

extension TradeChange {
    /// The cashier posts by itself, when a provider reports. The trade's id stands for the request.
    var attribution: Attribution? {
        (hold?.hold.from ?? WalletName(orderDebit?.payer ?? "external:" + after.provider)).map {
            Attribution(
                payer: $0, request: Array(after.id.utf8),
                actor: Text64(after.actor.isEmpty ? "cashier".utf8 : after.actor.utf8) ?? "cashier")
        }
    }
}

extension WalletMachine {
    /// Commits a record with its attribution.
    ///
    /// - Parameter payer: if the record debits a wallet, it is asserted not to be overdrawn.
    @inline(__always)
    mutating func commit(
        _ type: WalletRecordType, _ body: some AttributedBody, by attribution: Attribution,
        debiting payer: WalletName? = nil, _ step: inout ShardStep
    ) {
        let debtFen = accounts.debtFen
        commit(type.rawValue, &step) {
            body.write(to: &$0)
            attribution.write(to: &$0)
        }
        guard let payer else { return }
        precondition(
            accounts.debtFen <= debtFen || payer.kind == .external, "a wallet is overdrawn")
    }
}
