import EdgeMachine
import EdgeTypes

/// A listener's read or write of one trade at its shard.
public enum TradeStep {
    case get(id: String)
    /// `checked` is the entry that the store was known to have, and `keptFen` must stay in the
    /// balance of the wallet that pays.
    indirect case put(TradeChange, checked: UInt64, keptFen: Fen)

    public var command: DeclaredCommand {
        switch self {
        case .get: WalletCommand.tradeGet.declared
        case .put: WalletCommand.tradePut.declared
        }
    }

    /// In the places that the command's spec has. The shard checks them.
    public var arguments: CommandArguments {
        switch self {
        case .get(let id):
            var given = CommandArguments(for: command, capacity: 40)
            given.put(id, at: 0)
            return given
        case .put(let change, let checked, let keptFen):
            let bytes = change.bytes
            var given = CommandArguments(for: command, capacity: bytes.count + 128)
            given.put(change.after.id, at: 0)
            bytes.withUnsafeBytes { given.put($0, at: 1) }
            given.put(checked, at: 2)
            // The shard checks that the wallet's region exists.
            let wallet = change.after.namedWallet
            if !wallet.isEmpty, wallet != change.before?.namedWallet { given.put(wallet, at: 3) }
            if keptFen > 0 { given.put(UInt64(keptFen), at: 4) }
            return given
        }
    }
}

extension Trade {
    fileprivate var namedWallet: String { accountFields?.terms.payee ?? wallet }
}
