import ArgumentParser
import CLILoad
import CLIShared
import CapacitySimulator
import Foundation
import ScenarioFiles
import Simulator
import Synchronization

/// Answers whether so many nodes are enough for so many users.
struct CapacityCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "capacity",
        abstract: "Simulate a scenario's users on the node's core, and check its SLO.",
        discussion: """
            Exit code 0: the SLO holds; 1: it does not; 2: the run failed its own consistency \
            checks; 65: bad file.
            An interrupted plan reports what it has, and exits with 128 plus the signal's number.
            Every request runs through the node's real core. Sockets, protocols, the journal, backups \
            and the store take the times that `simulate calibrate` measured.
            """)

    @Argument(help: "The scenario file (kind: capacity or room).") var scenario: String
    @Option(
        help: "The number of the show's viewers. Its pools are scaled with it.",
        transform: FlagValue.count) var viewers: Int?
    @Option(help: "The seed of the first replication. The default is the scenario's.")
    var seed: UInt64?
    @Option(help: "The number of runs, each with the next seed.") var replications: Int?
    @Option(help: "A file from `simulate calibrate` instead of the scenario's.")
    var calibration: String?
    @Flag(help: "Print one JSON document.") var json = false
    @Option(help: "Write the report as a page with charts and the nodes needed.") var html: String?
    @Flag(
        inversion: .prefixedNo,
        help: """
            Find how many nodes the load needs, also if some fail at the worst moment. --html does \
            this for no failure and for one, unless --no-plan is given.
            """)
    var plan: Bool?
    @Flag(
        inversion: .prefixedNo,
        help: "Run once more with slower or faster nodes, to answer holds, marginal or fails.")
    var range = true
    @Option(help: "With --plan: the most failed nodes to plan for.") var losses = 2
    @Option(help: "The event queue: ladder or heap. The digest is the same.") var queue = "ladder"

    func validate() throws {
        guard replications ?? 1 >= 1, replications ?? 1 <= 1_000 else {
            throw ValidationError("--replications: 1 to 1000")
        }
        guard (1...ShowScenario.mostViewers).contains(viewers ?? 1) else {
            throw ValidationError("--viewers: 1 to \(ShowScenario.mostViewers)")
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
        AllocatorTuning.simulation.apply()
        let root = try CapacityInput.root(scenario)
        if let room = try CapacityInput.room(root) { return try run(room) }
        let (wanted, named) = try CapacityInput.scenario(root, path: scenario, viewers: viewers)
        let calibration = try calibration.map(CapacityInput.calibration(at:)) ?? named
        let first = seed ?? wanted.seed
        let count = replications ?? wanted.replications
        let monitor =
            plan ?? (html != nil && wanted.hasSLO) ? PlanMonitor(replications: count) : nil
        let signals = monitor?.watchSignals(wanted) { [json, html] in
            try Self.output($0, asJSON: json, page: html)
        }
        defer { signals?.forEach { $0.cancel() } }
        let usesTwoCPUs = range && ProcessInfo.processInfo.activeProcessorCount > 1
        let queue = CapacityQueue(rawValue: queue) ?? .ladder
        let simulate: @Sendable (CapacityScenario, UInt64) -> CapacityResult = {
            $0.run(seed: $1, calibration: calibration, queue: queue) { monitor?.advance(by: $0) }
        }
        let planner = CapacityPlan(wanted, calibration: calibration, seed: first)
        let isOutgrown = monitor != nil && planner.isOutgrown
        let isBuiltIn = calibration == (try CapacityInput.builtInCalibration())
        func summary(_ simulated: CapacityScenario, _ results: [CapacityResult]) -> CapacityReport {
            var report = CapacityReport(
                simulated, file: scenario, calibration: calibration, results: results,
                isBuiltIn: isBuiltIn)
            if let path = self.calibration { report.replay += " --calibration \(path)" }
            if let viewers { report.replay += " --viewers \(viewers)" }
            if isOutgrown {
                report.standIn(for: wanted)
                report.replay += " --plan --losses \(plan == true ? losses : 1)"
            }
            return report
        }
        var results: [CapacityResult] = []
        var report: CapacityReport?
        if !isOutgrown {
            // Most scenarios hold, so a second CPU begins with the run that those need.
            let slower =
                usesTwoCPUs && wanted.hasSLO
                ? Self.begin {
                    CapacityRange.runSlower(wanted, calibration: calibration, seed: first)
                }
                : nil
            for number in 0..<count {
                let result = simulate(wanted, first &+ UInt64(number))
                results.append(result)
                report = summary(wanted, results)
                monitor?.keep(report)
                Console.note("seed \(result.seed): done, \(result.events) events")
            }
            if range, wanted.hasSLO {
                report?.range = CapacityRange(
                    wanted, CapacityJudgement(wanted, results), calibration: calibration,
                    seed: first,
                    slower: slower)
                monitor?.keep(report)
            }
        }
        if let monitor {
            let outcome = planner.search(
                losses: plan == true ? [0, 1, losses] : [0, 1], written: results.first,
                runner: { scenarios in
                    let done = Self.runAll(scenarios, inPairs: usesTwoCPUs) { simulate($0, first) }
                    if isOutgrown {
                        report = summary(scenarios[0], [done[0]])
                        monitor.keep(report)
                    }
                    return done
                }, progress: monitor.show)
            if isOutgrown, let (advised, result) = outcome.advised {
                report = summary(advised, [result])
            }
            report?.add(plan: outcome.needs, of: wanted)
            monitor.finish()
        }
        guard let report else { preconditionFailure("nothing was simulated") }
        try Self.output(report, asJSON: json, page: html)
        guard report.isClean else { throw Exit.contradiction }
        guard report.holds else { throw Exit.failed }
    }

    private static func output(_ report: CapacityReport, asJSON: Bool, page: String?) throws {
        // Printed first, so that a page that cannot be written does not waste the runs.
        Console.say(asJSON ? try Figures.json(report) : report.text)
        if let page { try CapacityInput.write(report.html, to: page) }
    }

    /// No more than two run at once, since each may take gigabytes.
    private static func runAll(
        _ scenarios: [CapacityScenario], inPairs: Bool,
        _ run: @escaping @Sendable (CapacityScenario) -> CapacityResult
    ) -> [CapacityResult] {
        guard inPairs, scenarios.count > 1 else { return scenarios.map(run) }
        let second = begin { run(scenarios[1]) }
        return [run(scenarios[0]), second()] + runAll(Array(scenarios[2...]), inPairs: true, run)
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
        guard viewers == nil, replications == nil, html == nil, calibration == nil, plan != true,
            queue == "ladder"
        else {
            throw ValidationError("a scenario of kind room takes only --seed and --json")
        }
        var room = room
        room.seed = seed ?? room.seed
        let result = room.run()
        Console.say(json ? try Figures.json(result) : result.text(room))
        guard result.isClean else { throw Exit.contradiction }
        guard result.holds(room) else { throw Exit.failed }
    }
}

extension Exit {
    /// The simulated system, or the simulator, contradicts itself.
    static let contradiction = ExitCode(2)
}
