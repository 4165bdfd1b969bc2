import CLILoad
import CLIShared
import EdgeAdmin
import EdgeTypes
import Foundation
import Pools

/// A script with many accounts against people, in a plain sale and in a sale by draw.
///
/// The script asks the moment that a sale opens. People need a fraction of a second to react.
struct DemoContest {
    /// How the units of one sale were won.
    struct Sale {
        let script: Int
        let people: Int
        /// The units that the cluster counts as reserved.
        let reserved: Int

        var document: [String: Any] { ["script": script, "people": people] }
    }

    let firstCome: Sale
    let byDraw: Sale

    private static let units = 50
    private static let scriptAccounts = 60
    private static let people = 600
    /// People's times to react are spread evenly around 380 ms.
    private static let reactionMs = 200..<560
    private static let drawSeconds = 2
    /// Above the ids of the crowd and of the trial.
    private static let firstUser = 200_000_000

    static func play(on cluster: DemoCluster) async throws -> DemoContest {
        Console.note("a script plays against \(people) people, without and with a draw …")
        let addresses = cluster.respAddresses
        let driver = try LoadDriver(
            connectingTo: LoadTarget(resp: LoadTarget.addresses(addresses)),
            count: cluster.connections)
        return DemoContest(
            firstCome: try await sell("demo-first-come", byDraw: false, driver, cluster),
            byDraw: try await sell("demo-draw", byDraw: true, driver, cluster))
    }

    private static func sell(
        _ sku: String, byDraw: Bool, _ driver: LoadDriver, _ cluster: DemoCluster
    ) async throws -> Sale {
        let admin = cluster.nodes[0].client
        var sale: CommandBody = ["sku": sku, "units": units, "price": DemoCommand.price]
        if byDraw { sale["draw"] = drawSeconds }
        try await admin.retrying(AdminAPI.pool(.stockCreate), sale)
        let drawn = ContinuousClock.now + .seconds(drawSeconds)
        // The script's accounts come first.
        let commands = (0..<(scriptAccounts + people)).map {
            "STOCK.RESERVE \(sku) \(firstUser + $0) 1 tap"
        }
        let taps = CommandList(commands) { place in
            guard place >= scriptAccounts else { return 0 }
            let ms = reactionMs.lowerBound + (place - scriptAccounts) * reactionMs.count / people
            return UInt64(ms) * 1_000_000
        }
        driver.run(taps, bounds: .patient)
        var replies = taps.replies
        // A winner's same request gives the order. Until the draw it is only entered again.
        while replies.contains(where: { $0?.outcome == .entered }) {
            try await Task.sleep(until: max(drawn, .now) + .milliseconds(100))
            replies = driver.send(commands, bounds: .patient)
        }
        let wins = replies.map { $0?.outcome == .reserved || $0?.outcome == .repeat }
        let info = try await admin.retrying(AdminAPI.pool(.stockInfo).at(sku))
        return Sale(
            script: wins[..<scriptAccounts].count { $0 },
            people: wins[scriptAccounts...].count { $0 },
            reserved: Int(info.integer("pending") ?? -1))
    }

    var checks: [(name: String, holds: Bool)] {
        let holds = [firstCome, byDraw].allSatisfy {
            $0.script + $0.people == Self.units && $0.reserved == Self.units
        }
        return [("each unit of the script's contest had one winner", holds)]
    }

    var document: [String: Any] {
        [
            "units": Self.units, "scriptAccounts": Self.scriptAccounts, "people": Self.people,
            "firstCome": firstCome.document, "draw": byDraw.document,
        ]
    }

    var lines: [String] {
        let share = 100 * Self.scriptAccounts / (Self.scriptAccounts + Self.people)
        let rows = [("first come, first served", firstCome), ("DRAW \(Self.drawSeconds)", byDraw)]
            .map { [$0, "\($1.script)", "\($1.people)"] }
        return [
            "",
            "A script with \(Self.scriptAccounts) accounts (\(share) % of all) against "
                + "\(Self.people) people, for \(Self.units) units",
        ] + Figures.table([["won by", "the script", "people"]] + rows)
    }
}
