import ArgumentParser
import CapacitySimulator
import Foundation
import Simulator
import Synchronization

/// Answers whether so many nodes are enough for so many users.
struct CapacityCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "capacity",
        abstract: "Replay a scenario's users against the node core; does its SLO hold?",
        discussion: """
            Exit 0: the SLO holds; 1: it does not; 2: the run contradicts itself; 65: bad file.
            Every request runs through the node's real core. Sockets, protocols, the journal, backups \
            and the store take the times that `simulate calibrate` measured.
            """)

    @Argument(help: "The scenario file (kind: capacity or room).") var scenario: String
    @Option(help: "The first replication's seed; the file's otherwise.") var seed: UInt64?
    @Option(help: "Replications, each with the next seed.") var replications: Int?
    @Option(help: "A file from `simulate calibrate` instead of the scenario's.")
    var calibration: String?
    @Flag(help: "Print one JSON document.") var json = false
    @Option(help: "Write the report as a page with charts and the nodes needed.") var html: String?
    @Flag(
        inversion: .prefixedNo,
        help: """
            Find the nodes needed for the load, and what losing some at the worst moment does. \
            --html does so for none and one lost, unless --no-plan is given.
            """)
    var plan: Bool?
    @Flag(
        inversion: .prefixedNo,
        help: "Run once more with slower or faster nodes, to answer holds, marginal or fails.")
    var range = true
    @Option(help: "With --plan: nodes lost at most.") var losses = 2
    @Option(help: "The event queue: ladder or heap. The digest is the same.") var queue = "ladder"

    func validate() throws {
        guard replications ?? 1 >= 1, replications ?? 1 <= 1_000 else {
            throw ValidationError("--replications: 1 to 1000")
        }
        guard losses >= 1, losses <= 1_000 else { throw ValidationError("--losses: 1 to 1000") }
        guard CapacityQueue(rawValue: queue) != nil else {
            throw ValidationError("--queue: ladder or heap")
        }
        func file(_ path: String) -> URL { URL(fileURLWithPath: path).resolvingSymlinksInPath() }
        if let html, [scenario, calibration].contains(where: { $0.map(file) == file(html) }) {
            throw ValidationError("--html: \(html) is an input; name another file")
        }
    }

    func run() throws {
        HugePages.use()
        let root = try CapacityInput.root(scenario)
        if let room = try CapacityInput.room(root) { return try run(room) }
        let (wanted, named) = try CapacityInput.scenario(root, path: scenario)
        let calibration = try calibration.map(CapacityInput.calibration(at:)) ?? named
        let first = seed ?? wanted.seed
        // Most scenarios hold, so a second CPU begins with the run that those need.
        let slower =
            range && wanted.hasSLO && ProcessInfo.processInfo.activeProcessorCount > 1
            ? Self.begin { CapacityRange.runSlower(wanted, calibration: calibration, seed: first) }
            : nil
        var results: [CapacityResult] = []
        for number in 0..<(replications ?? wanted.replications) {
            let result = wanted.run(
                seed: first &+ UInt64(number), calibration: calibration,
                queue: CapacityQueue(rawValue: queue) ?? .ladder)
            results.append(result)
            Console.note("seed \(result.seed): done, \(result.events) events")
        }
        var needs: [CapacityPlan.Need]?
        if plan ?? (html != nil && wanted.hasSLO) {
            let planner = CapacityPlan(wanted, calibration: calibration, seed: first)
            needs = planner.needs(
                losses: plan == true ? [0, 1, losses] : [0, 1], progress: Console.note)
        }
        let builtIn = try CapacityInput.builtInCalibration()
        var report = CapacityReport(
            wanted, file: scenario, calibration: calibration, results: results, plan: needs,
            isBuiltIn: calibration == builtIn)
        if range, wanted.hasSLO {
            report.range = CapacityRange(
                wanted, CapacityJudgement(wanted, results), calibration: calibration, seed: first,
                slower: slower)
        }
        if let path = self.calibration { report.replay += " --calibration \(path)" }
        // Printed first, so that a page that cannot be written does not waste the runs.
        Console.say(json ? try CapacityInput.json(report) : report.text)
        if let html { try CapacityInput.write(report.html, to: html) }
        guard report.isClean else { throw Exit.contradiction }
        guard report.holds else { throw Exit.failed }
    }

    /// Starts a run on another thread, and returns a function that waits for its result.
    private static func begin(_ run: @escaping @Sendable () -> CapacityResult)
        -> () -> CapacityResult
    {
        let queue = DispatchQueue(label: "capacity")
        let result = Mutex<CapacityResult?>(nil)
        queue.async { result.withLock { $0 = run() } }
        return { queue.sync { result.withLock { $0 } } ?? run() }
    }

    private func run(_ room: RoomCapacityScenario) throws {
        guard replications == nil, html == nil, calibration == nil, plan != true, queue == "ladder"
        else {
            throw ValidationError("a scenario of kind room takes only --seed and --json")
        }
        var room = room
        room.seed = seed ?? room.seed
        let result = room.run()
        Console.say(json ? try CapacityInput.json(result) : result.text(room))
        guard result.isClean else { throw Exit.contradiction }
        guard result.holds(room) else { throw Exit.failed }
    }
}

extension Exit {
    /// The simulated system, or the simulator, contradicts itself.
    static let contradiction = ExitCode(2)
}
