import ArgumentParser
import CLIShared
import EdgeTypes
import Foundation
import NodeRuntime
import Simulator

/// The built-in bugs, and whether the oracles see them.
struct SimulateMutants: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "List the built-in bugs, or check that the simulator catches each.",
        discussion: """
            A list of recorded seeds has a line for each mutant: its name, the scenario (- for the \
            default), the first seed that catches the mutant, and the oracle that failed. Mutants \
            marked with * are only in the patched build that Tests/mutants makes; other builds \
            leave them out.
            """)

    @Option(help: "Check that each seed in this list fails with its mutant, and passes without it.")
    var check: String?
    @Option(help: "Find the first seed that catches each mutant, and write the list to this file.")
    var record: String?
    @Option(help: "A scenario to try instead of the built-in one. Several are tried in order.")
    var scenario: [String] = []
    @Option(help: "Check or record only this mutant; may be repeated.") var only: [String] = []
    @Option(help: "The most seeds to try for each mutant.", transform: FlagValue.unsigned)
    var seeds: UInt64 = 2_000
    @Option(help: "The number of parallel processes.")
    var jobs = ProcessInfo.processInfo.activeProcessorCount
    @Flag(help: "Print one JSON document.") var json = false

    func run() throws {
        if let record { return try find(record) }
        if let check { return try verify(check) }
        let mutants = Mutant.allCases.filter { $0 != .none }
        if json {
            return Console.say(
                JSONText.of(
                    .map([
                        .init(
                            "mutants",
                            .array(
                                mutants.map { mutant in
                                    .map([
                                        .init("name", .text(mutant.rawValue)),
                                        .init("bug", .text(mutant.summary)),
                                        .init("playable", .boolean(Self.isPlayable(mutant))),
                                    ])
                                }))
                    ])))
        }
        let width = 2 + (mutants.map(\.rawValue.count).max() ?? 0)
        for mutant in mutants {
            let name = mutant.rawValue.padding(toLength: width, withPad: " ", startingAt: 0)
            Console.say("\(name)\(mutant.summary)\(Self.isPlayable(mutant) ? "" : " *")")
        }
        if !mutants.allSatisfy(Self.isPlayable) {
            Console.say("* only in the patched build that Tests/mutants makes")
        }
        Console.say("\(mutants.count) mutants")
    }

    private static func isPlayable(_ mutant: Mutant) -> Bool {
        PatchedMutant.obstacle(to: mutant) == nil
    }

    /// The mutants to check or record. Says which ones this build leaves out.
    private func chosen() throws -> Set<Mutant> {
        guard only.isEmpty else { return Set(try only.map(WorldOptions.mutant)) }
        let absent = Mutant.allCases.filter { !Self.isPlayable($0) }
        if !absent.isEmpty {
            Console.say(
                "\(absent.count) mutants are not run, because only the patched build that "
                    + "Tests/mutants makes has them: "
                    + absent.map(\.rawValue).joined(separator: ", "))
        }
        return Set(Mutant.allCases.filter { $0 != .none && Self.isPlayable($0) })
    }

    private func find(_ path: String) throws {
        let chosen = try chosen()
        let before = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
        var text = ""
        var missed: [String] = []
        for mutant in Mutant.allCases where mutant != .none {
            if chosen.contains(mutant) {
                if let line = try catching(mutant) {
                    Console.say(line)
                    text += line + "\n"
                    continue
                }
                missed.append(mutant.rawValue)
                Console.say("\(mutant.rawValue): not caught within \(seeds) seeds")
            }
            for line in before.split(separator: "\n") where line.hasPrefix("\(mutant.rawValue) ") {
                text += "\(line)\n"
            }
        }
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        if !missed.isEmpty { throw Exit.failed }
    }

    /// The first seed that catches a mutant, as a line of the list.
    private func catching(_ mutant: Mutant) throws -> String? {
        for path in scenario.isEmpty ? [nil] : scenario.map(Optional.some) {
            let outcome = try Swarm(
                scenarioPath: path, first: 1, seeds: seeds, jobs: 1, mutant: mutant
            ).run()
            guard let result = outcome.failures.first, let failure = result.failure else {
                continue
            }
            try requirePass(Clean(scenario: path, seed: result.seed))
            let oracle = Self.joined(failure.oracle)
            return "\(mutant.rawValue) \(Self.name(of: path)) \(result.seed) \(oracle)"
        }
        return nil
    }

    private static func joined(_ oracle: String) -> String {
        oracle.split(separator: " ").joined(separator: "-")
    }

    private static func name(of path: String?) -> String {
        path.map { URL(fileURLWithPath: $0).deletingPathExtension().lastPathComponent } ?? "-"
    }

    private struct Clean: Hashable {
        var scenario: String?
        var seed: UInt64
    }

    /// Throws if the seed fails without a mutant: it would then prove nothing about one.
    private func requirePass(_ run: Clean) throws {
        let outcome = try Swarm(
            scenarioPath: run.scenario, first: run.seed, seeds: 1, jobs: 1, mutant: .none
        ).run()
        guard let failure = outcome.failures.first?.failure else { return }
        Console.say("seed \(run.seed) fails without a mutant: \(failure)")
        throw SimulatedExit.of(failure.kind)
    }

    private func verify(_ path: String) throws {
        guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
            Console.note("\(path) cannot be read")
            throw Exit.badInput
        }
        let chosen = try chosen()
        var caught = 0
        var clean: Set<Clean> = []
        var missed: [String] = []
        var leftToTests = 0
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            if let mutant = words.first.flatMap(Mutant.init), !chosen.contains(mutant) { continue }
            if words.count == 4, words[1] == "unit", Mutant(rawValue: words[0]) != nil {
                Console.say("\(words[0]) has no known seed; the unit test \(words[3]) catches it")
                leftToTests += 1
                continue
            }
            let file = scenario.first { Self.name(of: $0) == words.dropFirst().first }
            guard words.count >= 3, let mutant = Mutant(rawValue: words[0]),
                let seed = UInt64(words[2]), file != nil || words[1] == "-"
            else {
                Console.note(
                    "\(path): expected a mutant, one of the given scenarios and a seed: \(line)")
                throw Exit.badInput
            }
            clean.insert(Clean(scenario: file, seed: seed))
            let outcome = try Swarm(
                scenarioPath: file, first: seed, seeds: 1, jobs: 1, mutant: mutant
            ).run()
            let oracle = outcome.failures.first?.failure?.oracle
            if let oracle, words.count < 4 || words[3] == Self.joined(oracle) {
                caught += 1
            } else {
                missed.append(mutant.rawValue)
            }
        }
        let all = chosen.count - leftToTests
        for name in missed {
            Console.say("\(name) is not caught by its recorded seed and oracle")
        }
        for run in clean { try requirePass(run) }
        Console.say("\(caught) of \(all) mutants are caught by their recorded seeds")
        if caught < all { throw Exit.failed }
    }
}
