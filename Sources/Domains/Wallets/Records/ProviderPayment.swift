import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A payment that a provider has reported, on the shard of its name.
struct ProviderPayment: NamedRow {
    struct Name: TableKey {
        var provider: Text64
        var payment: Text64

        var key: UInt64 { Hash64.text(payment, salt: Hash64.text(provider, salt: 0x7061_796d)) }
        var tableHash: UInt32 { UInt32(truncatingIfNeeded: key) }

        func shard(of shards: Int) -> ShardID { ShardID(Hash64.reduce(key, below: UInt64(shards))) }
    }

    enum Purpose: Equatable {
        case topUp(WalletName)
        /// The order's id. Such a payment moves no money in wallets.
        case order(Text64)

        /// True if a payment for `other` may be a retry of one that was recorded with this.
        func mayStand(for other: Purpose) -> Bool {
            guard case (.topUp(let recorded), .topUp(let given)) = (self, other) else {
                return self == other
            }
            return recorded.mayStand(for: given)
        }
    }

    var name: Name
    var purpose: Purpose
    var fen: Fen
    var timeMs: UnixMs
    /// The sequence of its record.
    var sequence: Int64

    func enter(in books: inout some Books) {
        guard case .topUp(let wallet) = purpose,
            let source = name.provider.bytes.withUnsafeBytes({ WalletName(.external, id: $0) })
        else { return }
        books.credit(source, -fen)
        books.pay(fen, from: source, to: wallet, .topUp, memo: name.payment.bytes)
    }
}

extension ProviderPayment.Name: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(provider: reader.text(), payment: reader.text())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(provider)
        fields.put(payment)
    }
}

extension ProviderPayment: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            name: Name(reading: &reader),
            purpose: reader.flag() ? .topUp(reader.wallet()) : .order(reader.text()),
            fen: reader.fen(), timeMs: reader.integer(), sequence: reader.integer())
    }

    func write(to fields: inout FieldWriter) {
        name.write(to: &fields)
        switch purpose {
        case .topUp(let wallet):
            fields.put(flag: true)
            fields.put(wallet)
        case .order(let order):
            fields.put(flag: false)
            fields.put(order)
        }
        for number in [fen, timeMs, sequence] { fields.put(number) }
    }
}
