import EdgeMachine
import EdgeServer
import EdgeTypes
import Foundation
import NodeRuntime
import Quantities
import Wallets

extension NodeSettings {
    func takeWallets(_ options: inout NodeOptions) throws {
        try take("wallet-retention") {
            options.wallets.retentionMs = try Self.durationMs($0)
            guard (1_000...365 * 86_400_000).contains(options.wallets.retentionMs) else {
                throw Complaint("expected 1s to 365d")
            }
        }
        // A quarter of the memory, at about 28 bytes an id.
        let fitting = (options.maxMemoryBytes ?? 0) / 4 / options.cores / 28
        options.wallets.requestLimit = max(
            options.wallets.requestLimit, min(fitting, 1_000_000_000))
        try take("wallet-requests") {
            options.wallets.requestLimit = try Self.integer($0, 1...1_000_000_000)
        }
        try take("external-wallets") { list in
            if list == "any" { return }
            let wallets = try list.split(separator: ",").map { item in
                let name = item.trimmingCharacters(in: .whitespaces)
                guard let wallet = WalletName(name), wallet.kind == .external else {
                    throw Complaint("expected wallets such as external:bank,external:alipay")
                }
                return wallet
            }
            options.wallets.externalWallets = Set(wallets)
        }
        try take("largest-transfer") {
            if $0 == "none" { return }
            options.wallets.largestTransferFen = try Money.fen($0, in: 1...Limits.amountFen)
        }
    }
}
