import ArgumentParser
import Foundation

/// The help of the flags that `create` and `alter` share.
enum ValueHelp {
    static var opens: ArgumentHelp {
        "When it opens: 2026-12-31T20:00:00+08:00, +5m, Unix milliseconds, or now."
    }
    static var closes: ArgumentHelp { "When it closes, written like --opens, or never." }
    static var limit: ArgumentHelp { "Most packets or units that one user may take." }
}

/// What rains and SKUs have in common when they are created.
struct PoolOptions: ParsableArguments {
    @Option(help: ValueHelp.opens) var opens: String?
    @Option(help: ValueHelp.closes) var closes: String?
    @Option(help: ValueHelp.limit) var limit: String?
    @Option(help: "Slices that the pool is split into, or auto.") var slices: String?
    @Option(help: "memory, journal or replicated.") var durability: String?
    @Option(help: "Shares of regions: a=60,b=40.") var regions: String?

    var flags: [(String, String?)] {
        [
            ("opens", opens), ("closes", closes), ("limit", limit), ("slices", slices),
            ("durability", durability), ("regions", regions),
        ]
    }
}

struct RainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rain", abstract: "Red packet rains.",
        subcommands: [Create.self] + Operate<Rains>.commands + [RainVerify.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a rain.")
        @Argument var id: String
        @Option(help: "The total: whole fen, or yuan such as ¥1,000.00 or 1000元.") var amount:
            String
        @Option(help: "The number of packets.") var count: String
        @Option(help: "spread, luck or equal.") var kind: String?
        @Option(help: "The smallest amount of a packet.") var min: String?
        @Option(help: "The largest amount of a packet.") var max: String?
        @Option(help: "64 hexadecimal digits; random by default.") var seed: String?
        @Option(help: "The wallet that pays for it, such as merchant:7.") var from: String?
        @OptionGroup var pool: PoolOptions
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let flags: [(String, String?)] = [
                ("id", id), ("amount", amount), ("count", count), ("kind", kind), ("min", min),
                ("max", max), ("seed", seed), ("from", from),
            ]
            try await PoolValues(flags: flags + pool.flags).send("POST", "/v1/rains", options)
        }
    }
}

struct StockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stock", abstract: "Stock of flash sales.",
        subcommands: [Create.self] + Operate<SKUs>.commands + [Refill.self, Withdraw.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a SKU.")
        @Argument var sku: String
        @Option(help: "The number of units.") var units: String
        @Option(help: "The price of one unit: whole fen, or yuan such as ¥199.00.") var price:
            String?
        @Option(help: "How long a reservation holds its units: 15m, or seconds.") var hold: String?
        @OptionGroup var pool: PoolOptions
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let flags: [(String, String?)] = [
                ("sku", sku), ("units", units), ("price", price), ("hold", hold),
            ]
            try await PoolValues(flags: flags + pool.flags).send("POST", "/v1/stock", options)
        }
    }

    struct Refill: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Add units to a SKU.")
        @Argument var sku: String
        @Argument(help: "The number of units to add.", transform: FlagValue.count64) var units:
            Int64
        @Option(help: "An id that you choose, so that a retry is not applied twice.") var request:
            String
        @OptionGroup var options: AdminOptions
        func run() async throws {
            let path = "/v1/stock/\(AdminClient.escaped(sku))/refill"
            options.done(
                try await options.client.require("POST", path, ["units": units], key: request))
        }
    }

    struct Withdraw: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Take unsold units out of a SKU.")
        @Argument var sku: String
        @Argument(help: "The most units to take out.", transform: FlagValue.count64) var units:
            Int64
        @Option(help: "An id that you choose, so that a retry is not applied twice.") var request:
            String
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let path = "/v1/stock/\(AdminClient.escaped(sku))/withdraw"
            options.show(
                try await options.client.require("POST", path, ["units": units], key: request))
        }
    }
}

struct OrderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "order", abstract: "Orders of flash sales.",
        subcommands: [Show.self, Pay.self, Extend.self, Refund.self])

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show an order.")
        @Argument var order: String
        @OptionGroup var options: AdminOptions
        func run() async throws {
            let path = "/v1/orders/\(AdminClient.escaped(order))"
            options.show(Self.readable(try await options.client.require("GET", path)))
        }

        /// Puts the list of due payments on one line. `--json` prints `text`, which is unchanged.
        private static func readable(_ answer: AdminClient.Answer) -> AdminClient.Answer {
            guard var fields = answer.body as? [String: Any],
                let due = fields["due"] as? [[String: Any]]
            else { return answer }
            let parts = due.map { "\($0["payment"] ?? "?") (\($0["fen"] ?? "?") fen)" }
            fields["due"] = parts.isEmpty ? "-" : parts.joined(separator: ", ")
            return AdminClient.Answer(status: answer.status, body: fields, text: answer.text)
        }
    }

    struct Pay: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Report a captured payment, or pay an order from the buyer's wallet.")
        @Argument var order: String
        @Argument(help: "The payment's id, which recognises a retry.") var payment: String
        @Option(
            help: "The amount, to check against the order: whole fen, or yuan such as ¥19.90.",
            transform: FlagValue.fen)
        var fen: Int64?
        @Option(help: "Pay from the buyer's wallet into this one, such as merchant:7.") var wallet:
            String?
        @OptionGroup var options: AdminOptions

        func run() async throws {
            var body: [String: Any] = ["payment": payment]
            body["fen"] = fen
            body["wallet"] = wallet
            let path = "/v1/orders/\(AdminClient.escaped(order))/pay"
            options.show(try await options.client.require("POST", path, body))
        }
    }

    struct Extend: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Lengthen the hold of an unpaid order.")
        @Argument var order: String
        @Argument(help: "The time to add: 5m, or seconds.", transform: FlagValue.seconds)
        var seconds: Int
        @Option(help: "An id that you choose, so that a retry is not applied twice.") var request:
            String
        @OptionGroup var options: AdminOptions

        func run() async throws {
            let body: [String: Any] = ["seconds": "\(seconds)s", "request": request]
            let path = "/v1/orders/\(AdminClient.escaped(order))/extend"
            options.show(try await options.client.require("POST", path, body))
        }
    }

    struct Refund: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Record a refund of a paid order, or settle a refund that is due.")
        @Argument var order: String
        @Argument(help: "The amount: whole fen, or yuan such as ¥19.90.", transform: FlagValue.fen)
        var fen: Int64
        @Option(help: "Recognises a retry.") var request: String
        @Option(help: "Units to put back on the shelf.", transform: FlagValue.count64) var restock:
            Int64 = 0
        @Option(help: "The payment to give back; by default, the one that bought the order.")
        var payment: String?
        @OptionGroup var options: AdminOptions
        func run() async throws {
            var body: [String: Any] = ["request": request, "fen": fen, "restock": restock]
            body["payment"] = payment
            let path = "/v1/orders/\(AdminClient.escaped(order))/refund"
            options.show(try await options.client.require("POST", path, body))
        }
    }
}
