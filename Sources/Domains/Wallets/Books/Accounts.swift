import EdgeMachine
import EdgeTypes

/// The balances of one shard's wallets, and what the shard has put into transit.
struct Accounts: Books {
    /// An amount of 0 has no row.
    struct Row: NamedRow {
        let name: WalletName
        var fen: Fen

        var encodedBytes: Int { name.encodedBytes + 8 }

        func write(to fields: inout FieldWriter) {
            fields.put(name)
            fields.put(fen)
        }
    }

    private var balances = NamedTable<Row>()
    private var holds = NamedTable<Row>()
    /// The sum of the negative balances, as a positive number.
    private(set) var debtFen: Fen = 0
    /// What the record that is being entered has yet to account for. It is 0 between records.
    private var unbalancedFen: Fen = 0
    var transit = Transit()
    /// The debt wallets that have changed since their last announcement, and those of the snapshot.
    var changedDebts: Set<WalletName> = []
    var loadedDebts: [WalletName] = []

    var count: Int { balances.count + holds.count }
    /// The wallets that have a balance or held money; one that has both comes twice.
    var wallets: [WalletName] {
        balances.slots.map { balances[$0].name } + holds.slots.map { holds[$0].name }
    }

    func balance(of wallet: WalletName) -> Fen {
        balances.find(wallet).map { balances[$0].fen } ?? 0
    }
    func held(in wallet: WalletName) -> Fen { holds.find(wallet).map { holds[$0].fen } ?? 0 }

    /// Enters one record, and asserts that it neither makes nor destroys money: its changes of
    /// balances, holds and transit add up to what it brings from another shard.
    ///
    /// The assertion holds for any amounts, so it also holds for the books of a shard that has lost
    /// entries. Those may have negative balances, which is why `apply` does not assert against them.
    @inline(__always)
    mutating func enter(arrivingFen: Fen = 0, _ record: (inout Accounts) -> Void) {
        precondition(unbalancedFen == 0, "a balance was changed outside of a record")
        record(&self)
        precondition(unbalancedFen == arrivingFen, "a record makes or destroys money")
        unbalancedFen = 0
    }

    mutating func change(_ wallet: WalletName, balance: Fen, held: Fen) {
        unbalancedFen &+= balance &+ held
        if wallet.isDebtWallet { changedDebts.insert(wallet) }
        if held != 0 { _ = Self.add(held, to: wallet, in: &holds) }
        guard balance != 0 else { return }
        let after = Self.add(balance, to: wallet, in: &balances)
        debtFen += min(0, after - balance) - min(0, after)
        precondition(debtFen >= -min(0, after), "the shard's debt leaves out a negative balance")
    }

    private static func add(_ fen: Fen, to wallet: WalletName, in table: inout NamedTable<Row>)
        -> Fen
    {
        guard let slot = table.find(wallet) else {
            table.put(Row(name: wallet, fen: fen))
            return fen
        }
        let after = table.update(slot) { row in
            row.fen += fen
            return row.fen
        }
        if after == 0 { table.remove(slot) }
        return after
    }

    func post(
        _: Fen, from: WalletName, to: WalletName, _: PostingKind, memo: @autoclosure () -> [UInt8]
    ) {}

    mutating func credit(_ wallet: WalletName, _ fen: Fen) {
        unbalancedFen &+= fen
        transit.add(.credit(wallet, fen))
    }

    // MARK: Snapshots

    func beginSnapshot() -> [any SnapshotSection] {
        [
            balances.beginCountedSnapshot(), holds.beginCountedSnapshot(),
            ByteSection(bytes: transit.encoded),
        ]
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        var debtFen: Fen = 0
        var debts: [WalletName] = []
        let isLoaded = balances.load(&reader) {
            let row = Row(name: $0.wallet(), fen: $0.fen())
            debtFen &-= min(0, row.fen)
            if row.name.isDebtWallet { debts.append(row.name) }
            return row
        }
        (self.debtFen, loadedDebts) = (debtFen, debts)
        return isLoaded && holds.load(&reader) { Row(name: $0.wallet(), fen: $0.fen()) }
            && transit.load(&reader)
    }
}
