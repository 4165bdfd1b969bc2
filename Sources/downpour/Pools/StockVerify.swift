import ArgumentParser
import CLIShared
import EdgeAdmin
import EdgeServer
import EdgeTypes
import Foundation
import Pools

/// Recomputes the ranks of a closed sale's draw from its revealed seed.
package struct StockVerify: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check the winners of a closed sale's draw against its revealed seed.")

    @Argument var id: String
    @OptionGroup var entrant: EntrantOption
    @OptionGroup var options: AdminOptions

    package init() {}

    package func run() async throws {
        let info = try await options.client.require(AdminAPI.pool(.stockInfo).at(id))
        guard info.integer("draw") != nil else {
            Console.note("downpour: SKU \(id) has no draw, so there is nothing to verify")
            throw Exit.failed
        }
        guard let seed = info.string("seed").flatMap(Bits256.init(hex:)) else {
            Console.note(
                "downpour: SKU \(id) is not closed, so its seed is still secret; "
                    + (info.string("state") == "closing" ? "" : "close it, and ")
                    + "wait for its unpaid orders to end")
            throw Exit.tryLater
        }
        let draw = try await DrawCheck.settled { try await check(info, seed: seed) }
        var problem = draw.problem
        if info.string("commitment") != PoolSeed.commitment(to: seed).hex {
            problem = "the seed does not match the commitment"
        }
        if options.json {
            var document = draw.fields
            document["holds"] = problem == nil
            document["problem"] = problem as Any? ?? NSNull()
            let data = try JSONSerialization.data(withJSONObject: document)
            Console.say(String(decoding: data, as: UTF8.self))
        } else if let problem {
            Console.say("\(id): verification failed: \(problem)")
        } else {
            Console.say("\(id): verified: the seed matches its commitment, and \(draw.summary)")
        }
        for line in draw.notes where !options.json { Console.say(line) }
        if problem != nil { throw Exit.failed }
    }

    private func check(_ info: Answer<RawReply>, seed: Bits256) async throws
        -> DrawCheck
    {
        var draw = try await DrawCheck(
            DrawnPool("stock", id), info, seed: seed, user: entrant.name, options.client)
        var orders: [UserName: Int] = [:]
        let exportedMs = try await options.client.forEachRow(
            of: AdminAPI.stockOrders.at(id), "orders"
        ) { row in
            guard let text = row.string("user"), let user = UserName(text) else { return }
            orders[user, default: 0] += 1
        }
        let mayBeExported = info.integer("created") ?? 0 < exportedMs ?? 0
        draw.compare(
            with: orders, noun: mayBeExported ? "order outside the ledger's export files" : "order")
        return draw
    }
}
