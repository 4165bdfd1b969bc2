import CLIShared
import CapacitySimulator
import Foundation
import Synchronization

/// Prints a plan's progress, and the report so far if a signal ends the process.
final class PlanMonitor: Sendable {
    private struct State {
        var line = "the scenario as written"
        var report: CapacityReport?
        var needs: [CapacityPlan.Need] = []
        var percent = 0
        var runsLeft: Double
        /// Runs, and parts of runs.
        var runsDone = 0.0
        var printed = ContinuousClock.now
        var isFinished = false
    }

    private let state: Mutex<State>
    private let start = ContinuousClock.now

    /// Until the search has begun, it is taken to need ten runs.
    init(replications: Int) { state = Mutex(State(runsLeft: Double(replications + 10))) }

    /// Handles signals for as long as the caller holds the result.
    ///
    /// - Parameter output: prints or writes a report.
    func watchSignals(
        _ scenario: CapacityScenario, output: @escaping @Sendable (CapacityReport) throws -> Void
    ) -> [any DispatchSourceSignal] {
        // A plan under `nohup` outlives its terminal.
        let ignoresHangUp = signal(SIGHUP, SIG_IGN) != nil
        return EndSignals.handle { [self] number in
            if number == SIGHUP, ignoresHangUp { return }
            state.withLock { state in
                if state.isFinished { return }
                if var report = state.report {
                    report.add(plan: state.needs, of: scenario, isInterrupted: true)
                    // `output` has printed its own error.
                    try? output(report)
                } else {
                    Console.note("downpour: interrupted before the first run had ended")
                }
                _exit(128 + number)
            }
        }
    }

    func keep(_ report: CapacityReport?) { state.withLock { $0.report = report } }

    /// The caller prints the complete report from here on.
    func finish() { state.withLock { $0.isFinished = true } }

    func show(_ progress: CapacityPlan.Progress) {
        state.withLock {
            ($0.line, $0.needs) = (progress.line, progress.needs)
            $0.runsLeft = Double(progress.runsLeft)
            print(&$0)
        }
    }

    /// Counts a further part of a run. Any thread may call it.
    func advance(by part: Double) {
        state.withLock {
            $0.runsDone += part
            $0.runsLeft = max(0, $0.runsLeft - part)
            if $0.printed.duration(to: .now) > .seconds(10) { print(&$0) }
        }
    }

    private func print(_ state: inout State) {
        guard state.runsDone > 0 else { return }
        state.printed = .now
        let seconds = start.duration(to: .now) / .seconds(1) * state.runsLeft / state.runsDone
        let time = seconds < 120 ? "\(Int(seconds) + 1) s" : "\(Int(seconds / 60 + 0.5)) min"
        // The estimate of the runs can grow, and the percentage then waits for it.
        state.percent = max(
            state.percent, Int(100 * state.runsDone / (state.runsDone + state.runsLeft)))
        Console.note("\(state.line) (\(state.percent) % of the plan, about \(time) left)")
    }
}
