import ArgumentParser
import EdgeServer
import EdgeTypes
import Foundation
import Pools

/// Recomputes the ranks of a closed sale's draw from its revealed seed.
struct StockVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check the winners of a closed sale's draw against its revealed seed.")

    @Argument var id: String
    @OptionGroup var options: AdminOptions

    /// The store may still be taking the draw's rows while they are read page by page.
    private static let attempts = 3

    func run() async throws {
        let path = "/v1/stock/\(AdminClient.escaped(id))"
        let info = try await options.client.require("GET", path)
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
        var draw = try await DrawCheck(path, seed: seed, options.client)
        for _ in 1..<Self.attempts where draw.problem != nil || draw.entries == 0 {
            try await Task.sleep(for: .milliseconds(500))
            draw = try await DrawCheck(path, seed: seed, options.client)
        }
        var problem = draw.problem
        if info.string("commitment") != PoolSeed.commitment(to: seed).hex {
            problem = "the seed does not match the commitment"
        }
        // Orders are listed by user and home region, and entries do not name the region.
        if problem == nil, info.integer("slices") == 1 {
            problem = try await winnerWithoutOrder(draw, path)
        }
        if options.json {
            let document: [String: Any] = [
                "holds": problem == nil, "entries": draw.entries, "winners": draw.winners,
                "problem": problem as Any? ?? NSNull(),
            ]
            let data = try JSONSerialization.data(withJSONObject: document)
            Console.say(String(decoding: data, as: UTF8.self))
        } else if let problem {
            Console.say("\(id): verification failed: \(problem)")
        } else {
            Console.say("\(id): verified: the seed matches its commitment, and \(draw.summary)")
        }
        if problem != nil { throw Exit.failed }
    }

    private func winnerWithoutOrder(_ draw: DrawCheck, _ path: String) async throws -> String? {

        for (user, wins) in draw.wins.sorted(by: { $0.key < $1.key }) {
            let page = try await options.client.require(
                "GET", path + "/claims?user=\(AdminClient.escaped(user))")
            let orders = page.body as? [Any] ?? []
            if orders.count < wins { return "user \(user.debugDescription) won, but has no order" }
        }
        return nil
    }
}
