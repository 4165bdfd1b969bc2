import ArgumentParser
import CLILoad
import CLIShared
import EdgeTypes
import Foundation

/// The demo's users: a second process that drives nodes over real sockets and reports in JSON.
///
/// Open loop: when users come does not depend on how fast the nodes answer, and latency counts
/// from the moment a user meant to send.
package struct LoadWorker: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "load-worker", abstract: "Send the requests of the demo's users.",
        shouldDisplay: false)

    /// The line that says that the rain is half over.
    static let halfway = "halfway"

    @Option(help: "HOST:PORT of every node, with commas.") var resp: String
    @Option var rain: String
    @Option var sku: String
    @Option var users: Int
    @Option var buyers: Int
    @Option var price: Int64
    @Option var spreadMs: Double = 3_000
    @Option(help: "The share of users who arrive at the normal rate; the rest arrive faster.")
    var earlyShare = 1.0
    @Option var connections: Int = 50
    @Option(help: "The rain's packets, if they are fewer than the users.") var packets: Int?
    @Option var seed: UInt64 = 1
    @Option(
        help: "A file for each reply's time (monotonic, ns) and latency (µs), 64 bits each.")
    var answers: String?

    package init() {}

    /// Requests are sent again for a minute, so that they outlast a failover on a busy machine.
    private static let bounds = LoadDriver.Bounds(
        open: .max, attempts: 200, patienceNs: 60_000_000_000, spins: false)

    package func run() async throws {
        let crowd = Crowd(users: users, spreadMs: spreadMs, earlyShare: earlyShare, seed: seed)
        let driver = try LoadDriver(routingTo: resp, count: connections)
        let grabs = DemoRain(
            rain, crowd: crowd, keepsAnswers: answers != nil,
            middle: min(users, max(2, packets ?? users)) / 2
        ) { Console.say(Self.halfway) }
        driver.run(grabs, bounds: Self.bounds)
        let seconds = Double(LoadDriver.now() - grabs.startNs) / 1e9
        if let answers {
            let bytes = grabs.answers.withUnsafeBytes { Data($0) }
            try bytes.write(to: URL(fileURLWithPath: answers))
        }
        // A cluster that has stopped replying gets no sale.
        let sale = grabs.unanswered > 0 ? ["unanswered": grabs.unanswered] : sell(driver)
        var report = grabs.report
        report["sale"] = sale
        report["seconds"] = seconds
        report["connections"] = driver.lines.count
        let data = try JSONSerialization.data(withJSONObject: report, options: [.sortedKeys])
        Console.say(String(decoding: data, as: UTF8.self))
    }

    /// Every buyer reserves one unit. Of those who get one, seven in ten pay, one pays twice, one
    /// cancels, and one lets the hold run out.
    ///
    /// - Returns: the number of replies with each outcome.
    private func sell(_ driver: LoadDriver) -> [String: Int] {
        let reservations = driver.send(
            (0..<buyers).map { "STOCK.RESERVE \(sku) \($0) 1 r\($0)" },
            users: (0..<buyers).map { UserID($0) }, bounds: Self.bounds)
        var commands: [String] = []
        for (buyer, reply) in reservations.enumerated() {
            guard let reply, reply.outcome == .reserved || reply.outcome == .repeat else {
                continue
            }
            let order = reply.text
            switch Int(Crowd.draw(seed, UInt64(buyer), 7) * 10) {
            case 0: commands.append("ORDER.CANCEL \(order)")
            case 1: break
            case 2:
                commands.append("ORDER.PAY \(order) p\(buyer) \(price)")
                commands.append("ORDER.PAY \(order) q\(buyer) \(price)")
            default: commands.append("ORDER.PAY \(order) p\(buyer) \(price)")
            }
        }
        var outcomes: [String: Int] = [:]
        for reply in reservations + driver.send(commands, bounds: Self.bounds) {
            let word = reply?.isTemporary == false ? reply?.outcome?.word ?? "error" : "unanswered"
            outcomes[word, default: 0] += 1
        }
        return outcomes
    }
}
