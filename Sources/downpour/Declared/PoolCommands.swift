import ArgumentParser
import CLIPools
import EdgeMachine
import Pools

/// `downpour rain`, `stock`, `order` and `pool`.
package enum PoolCommands {
    static let declarations = PoolCommand.allCases.map(\.declaration) + PoolDeclaration.replacements

    package static var subcommands: [any ParsableCommand.Type] {
        [Rain.self, Stock.self, Order.self, Pool.self]
    }

    /// The subcommands that the `PoolCommand`s of a group declare.
    private static func declared(in group: String) -> [any ParsableCommand.Type] {
        zip(declarations, typeNumbers(declarations.count))
            .filter { $0.0.spec.group == group && $0.0.subcommand != nil }
            .map { $0.1.poolSubcommand }
    }

    private struct Rain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rain", abstract: "Red packet rains.",
            subcommands: declared(in: "rain") + DeclaredCommands.subcommands(of: "rain") + [
                RainVerify.self
            ])
    }

    private struct Stock: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "stock", abstract: "Stock of flash sales.",
            subcommands: declared(in: "stock") + DeclaredCommands.subcommands(of: "stock") + [
                StockVerify.self
            ])
    }

    private struct Order: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "order", abstract: "Orders of flash sales.",
            discussion: """
                To sell with escrow, you need price, charge (or `payment create`), details, \
                complete and `refund create`. pay and refund are for orders without a price of \
                their own.
                """,
            subcommands: declared(in: "order") + DeclaredCommands.subcommands(of: "order"))
    }

    private struct Pool: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pool", abstract: "Commands for rains and SKUs alike.",
            subcommands: [PoolApply.self, PoolResolve.self])
    }
}

extension TypeNumber {
    fileprivate static var poolSubcommand: any ParsableCommand.Type { PoolSubcommand<Self>.self }
}
