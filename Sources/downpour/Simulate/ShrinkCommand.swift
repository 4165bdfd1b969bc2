import ArgumentParser
import CLIShared
import Foundation
import Simulator

/// A failure, smaller. Candidates run in a process of their own: some of them trap.
struct SimulateShrink: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shrink", abstract: "Reduce a failed run to a smaller one that still fails.")

    @Argument(help: "The bundle that the failed run wrote.") var bundle: String
    @Option(help: "Where to write the smaller bundle. The default is beside the original.")
    var output: String?
    @Option(help: "Stop after this many runs.", transform: FlagValue.count) var runs = 20_000
    @Option(help: "Stop after this many seconds.", transform: FlagValue.seconds) var seconds = 50

    func run() throws {
        let before = try SimulationFiles.bundle(self.bundle)
        // A worker that is gone is an error of the write to it.
        signal(SIGPIPE, SIG_IGN)
        guard let failure = try WorkerSession().failure(of: before) else {
            Console.note("\(self.bundle): the run passes, so there is nothing to shrink")
            throw Exit.badInput
        }
        let session = WorkerSession(mostEvents: Shrinker.mostEvents(failure))
        var shrinker = Shrinker(before, mostRuns: runs) { candidate in
            let found = try? session.failure(of: candidate)
            return found?.oracle == failure.oracle && found?.kind == failure.kind
        }
        let end = Date().addingTimeInterval(Double(seconds))
        shrinker.mayGoOn = { Date() < end }
        shrinker.progress = { left, runs in
            guard Console.isTerminal else { return }
            FileHandle.standardError.write(
                Data(
                    "\r\(runs) runs: \(left.plan.faults.count) faults, \(left.users.count) users "
                        .utf8))
        }
        shrinker.shrink()
        if Console.isTerminal { Console.note("") }
        var bundle = shrinker.bundle
        if failure.kind == .crash {
            bundle.failure = failure
        } else {
            bundle.take(bundle.run())
        }
        let path =
            output ?? self.bundle.replacingOccurrences(of: ".bundle.json", with: "")
            + ".small.bundle.json"
        try bundle.encoded().write(to: URL(fileURLWithPath: path))
        Console.say(
            "\(before.plan.faults.count) faults and \(before.users.count) users became "
                + "\(bundle.plan.faults.count) and \(bundle.users.count) in \(shrinker.runs) runs")
        for fault in bundle.plan.faults { Console.say("  \(fault)") }
        Console.say("\(bundle.failure ?? failure)")
        Console.say("replay: downpour simulate replay \(path)")
    }
}
