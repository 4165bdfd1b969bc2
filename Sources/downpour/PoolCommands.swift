import ArgumentParser
import Foundation

/// `a=60,b=40`.
func regions(_ text: String?) throws -> [String: Int64]? {
    guard let text else { return nil }
    var shares: [String: Int64] = [:]
    for part in text.split(separator: ",") {
        let pair = part.split(separator: "=")
        guard pair.count == 2, let weight = Int64(pair[1]) else {
            throw ValidationError("--regions takes NAME=WEIGHT,…")
        }
        shares[String(pair[0])] = weight
    }
    return shares
}

/// What rains and SKUs have in common when they are created.
struct PoolOptions: ParsableArguments {
    @Option(help: "Unix milliseconds; nobody is served before.") var opens: Int64?
    @Option(help: "Unix milliseconds; nobody is served from then on.") var closes: Int64?
    @Option(help: "Most packets or units a user may take.") var limit: Int64?
    @Option(help: "Slices the pool is split into.") var slices: Int64?
    @Option(help: "memory, journal or replicated.") var durability: String?
    @Option(help: "Shares of regions: a=60,b=40.") var regions: String?

    func fill(_ body: inout [String: Any]) throws {
        body["opens"] = opens
        body["closes"] = closes
        body["limit"] = limit
        body["slices"] = slices
        body["durability"] = durability
        body["regions"] = try downpour.regions(regions)
    }
}

struct RainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rain", abstract: "Red packet rains.",
        subcommands: [Create.self] + Operate<Rains>.commands + [RainVerify.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a rain.")
        @Argument var id: String
        @Option(help: "The total, in fen.") var amount: Int64
        @Option(help: "Packets.") var count: Int64
        @Option(help: "spread, luck or equal.") var kind: String?
        @Option(help: "Least fen of a packet.") var min: Int64?
        @Option(help: "Most fen of a packet.") var max: Int64?
        @Option(help: "64 hexadecimal digits; otherwise drawn.") var seed: String?
        @OptionGroup var pool: PoolOptions
        @OptionGroup var options: AdminOptions

        func run() async throws {
            var body: [String: Any] = ["id": id, "amount": amount, "count": count]
            body["kind"] = kind
            body["min"] = min
            body["max"] = max
            body["seed"] = seed
            try pool.fill(&body)
            options.done(try await options.client.require("POST", "/v1/rains", body))
        }
    }
}

struct StockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stock", abstract: "Stock of flash sales.",
        subcommands: [Create.self] + Operate<SKUs>.commands + [Refill.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a SKU.")
        @Argument var sku: String
        @Option(help: "Units.") var units: Int64
        @Option(help: "Price of one unit, in fen.") var price: Int64?
        @Option(help: "Seconds that a reservation holds its units.") var hold: Int64?
        @OptionGroup var pool: PoolOptions
        @OptionGroup var options: AdminOptions

        func run() async throws {
            var body: [String: Any] = ["sku": sku, "units": units]
            body["price"] = price
            body["hold"] = hold
            try pool.fill(&body)
            options.done(try await options.client.require("POST", "/v1/stock", body))
        }
    }

    struct Refill: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Put units in.")
        @Argument var sku: String
        @Argument var units: Int64
        @Option(help: "Recognises a retry.") var request: String
        @OptionGroup var options: AdminOptions
        func run() async throws {
            let path = "/v1/stock/\(AdminClient.escaped(sku))/refill"
            options.done(
                try await options.client.require("POST", path, ["units": units], key: request))
        }
    }
}

struct OrderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "order", abstract: "Orders of flash sales.",
        subcommands: [Show.self, Refund.self])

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

    struct Refund: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Record a refund of a paid order, or settle a refund that is due.")
        @Argument var order: String
        @Argument(help: "Fen to give back.") var fen: Int64
        @Option(help: "Recognises a retry.") var request: String
        @Option(help: "Units to put back on the shelf.") var restock: Int64 = 0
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
