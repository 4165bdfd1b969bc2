import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation
import StrictYAML

/// Creates many pools from one file.
package struct PoolApply: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Create the rains and SKUs of a YAML file. Repeating it changes nothing.",
        discussion: """
            rains:
              - {id: spring, amount: 10000 CNY, count: 500, opens: +5m, title: Spring, attach: gala}
            stock:
              - {sku: phone, units: 1000, price: 2999.00 CNY, hold: 15m}
            """)
    @Argument var file: String
    @Flag(
        help:
            "Create nothing: check the file, compare it with existing pools, and show its values."
    ) var dryRun = false
    @OptionGroup var options: AdminOptions

    package init() {}

    private typealias Pool = PoolFile.Pool

    package func run() async throws {
        let pools: [Pool]
        do {
            pools = try PoolFile.read(file)
        } catch {
            Console.note("downpour pool apply: \(error)")
            throw Exit.badInput
        }
        // All of them, before anything is created.
        let outcomes = try await check(pools)
        for pool in pools where !dryRun {
            _ = try await options.client.require(pool.creation, pool.values.body)
            await LayoutWarnings.warnOfSlices(
                created: pool.values.body, isRain: pool.family == "rains", options.client)
        }
        try show(pools, outcomes)
    }

    /// What becomes of each pool: `created` or `unchanged`, as a node says.
    private func check(_ pools: [Pool]) async throws -> [String] {
        var outcomes: [String] = []
        var problem: ExitCode?
        for pool in pools {
            var body = pool.values.body
            body["dryRun"] = true
            let answer = try await options.client.send(pool.creation, body)
            guard answer.status == 400 || answer.status == 409 else {
                outcomes.append(try options.client.checked(answer).string("outcome") ?? "")
                continue
            }
            Console.note(
                "downpour pool apply: \(file):\(pool.line): \(pool.family) \(pool.name): "
                    + (answer.string("detail") ?? ""))
            if problem != Exit.badInput {
                problem = answer.status == 400 ? Exit.badInput : Exit.failed
            }
        }
        if let problem { throw problem }
        return outcomes
    }

    private func show(_ pools: [Pool], _ outcomes: [String]) throws {
        guard options.json else {
            for (pool, outcome) in zip(pools, outcomes) {
                let words = dryRun && outcome == "created" ? "would be created" : outcome
                Console.say("\(pool.family) \(pool.name): \(words)")
                let summary = "  " + pool.values.summary
                if dryRun { Console.say(summary) } else { Console.note(summary) }
            }
            return
        }
        let rows = zip(pools, outcomes).map { pool, outcome in
            ["family": pool.family, "name": pool.name, "outcome": outcome]
        }
        let document: [String: Any] = ["dryRun": dryRun, "pools": rows]
        let data = try JSONSerialization.data(withJSONObject: document, options: .sortedKeys)
        Console.say(String(decoding: data, as: UTF8.self))
    }
}
