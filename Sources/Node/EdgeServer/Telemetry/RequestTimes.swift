/// The command and the arrival time of each request of one connection, until its reply is released.
///
/// Neighbours with the same command and arrival form one run, so a pipelined request costs one
/// comparison, and a run one update of its histogram. A client that waits for each reply allocates
/// nothing. There are no more runs than unreleased replies, which the connection limits.
struct RequestTimes {
    private struct Run {
        var arrivalNs: UInt64
        /// The position after its last request.
        var end: UInt32
        var command: CommandLabel
    }

    /// A request with this command joins the last run without a call of `begin`.
    var joining = CommandLabel.unset
    /// When the input that is being decoded was read.
    private(set) var readNs: UInt64 = 0
    /// The last run. Its `end` is that of the run before it.
    private var last = Run(arrivalNs: 0, end: 0, command: .untimed)
    /// The runs before it; those before `head` are recorded.
    private var earlier: [Run] = []
    private var head = 0
    /// The position of the first request that is not recorded.
    private(set) var recorded: UInt32 = 0
    /// The last position for which the tracer has decided whether to trace it.
    var drawnFor = UInt32.max

    /// The command of the request that has begun last.
    var command: CommandLabel { last.command }

    @inline(__always)
    mutating func didRead(atNs nowNs: UInt64) {
        readNs = nowNs
        joining = .unset
    }

    /// Names the request at `position`. A later call for the same position replaces the name.
    mutating func begin(_ command: CommandLabel, at position: UInt32) {
        joining = command
        if command == last.command, readNs == last.arrivalNs { return }
        if position != recorded, position != last.end {
            earlier.append(Run(arrivalNs: last.arrivalNs, end: position, command: last.command))
        }
        last = Run(arrivalNs: readNs, end: position, command: command)
    }

    /// Records the requests before `position`, whose replies are released at `nowNs`.
    mutating func record(upTo position: UInt32, nowNs: UInt64, in durations: inout CommandDurations)
    {
        while recorded != position {
            var (run, count) = (last, position &- recorded)
            if head < earlier.count {
                run = earlier[head]
                count = min(count, run.end &- recorded)
                if recorded &+ count == run.end { head += 1 }
            }
            let durationNs = nowNs > run.arrivalNs ? nowNs - run.arrivalNs : 0
            durations.record(run.command, count: count, durationNs: durationNs)
            recorded &+= count
        }
        guard head > 0, head * 2 >= earlier.count else { return }
        if head == earlier.count, earlier.capacity > 256 {
            earlier = []
        } else {
            earlier.removeFirst(head)
        }
        head = 0
    }
}
