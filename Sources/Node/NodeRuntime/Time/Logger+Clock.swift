import EdgeCluster
import Logging

extension Logger {
    func note(_ event: ClockEvent) {
        switch event {
        case .becameWrong(let problem, let offsetMs):
            error(
                "\(Self.text(problem))",
                metadata: ["problem": "\(problem.rawValue)", "offset_ms": "\(offsetMs)"])
        case .becameRight: info("the clock is right again")
        case .stepped(let stepMs, let source):
            warning(
                "this node's time has stepped",
                metadata: ["step_ms": "\(stepMs)", "source": "\(source.rawValue)"])
        }
    }

    private static func text(_ problem: ClockStatus.Problem) -> String {
        switch problem {
        case .wrongClock:
            "the clock is wrong: witnesses contradict it, so this node does not use it; check NTP"
        case .disagreement:
            "the clock disagrees with a witness, and no majority decides; see `downpour clock show`"
        case .pendingStep:
            "the clock has stepped forwards, and this node follows in 10 minutes; correct the "
                + "clock, or run `downpour clock accept` if it is right"
        case .logAhead:
            "the clock is behind this node's log; correct the clock, or run `downpour clock "
                + "accept` if it is right"
        }
    }
}
