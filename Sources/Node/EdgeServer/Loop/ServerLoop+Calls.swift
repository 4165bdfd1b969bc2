import Coordinator
import EdgeJournal
import EdgeMachine
public import EdgeTypes
public import NIOCore
import Procedures
import Rooms

/// What other threads ask of a loop.
extension ServerLoop {
    /// Runs work of the coordinator on this loop, and waits for its one result.
    package final func coordinate<Result: Sendable>(
        _ work: @escaping @Sendable (Coordinator, _ done: @escaping (Result) -> Void) -> Void
    ) async -> Result {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in work(coordinator) { continuation.resume(returning: $0) } }
        }
    }

    /// Sends a request to the core that owns its subject. Its ticket is set here.
    public final func ask(_ request: Request, payload: Payload?) async -> CoreAnswer {
        await coordinate { $0.ask(request, payload, then: $1) }
    }

    package final func ask(_ command: DeclaredCommand, _ given: CommandArguments) async
        -> CoreAnswer
    {
        await coordinate { $0.run(command, given, then: $1) }
    }

    package final func ask(_ call: RoomCall) async -> CoreAnswer {
        await coordinate { $0.ask(call, then: $1) }
    }

    package final func reply(to procedure: some Procedure) async -> CoreAnswer {
        await coordinate { $0.run(procedure, then: $1) }
    }

    public final func readStatistics() -> EventLoopFuture<LoopStatistics> {
        eventLoop.submit { [unowned self] in
            var statistics = telemetry.statistics
            statistics.connections = connections.count
            statistics.admission = turns.statistics()
            statistics.shedReads &+= coordinator.shedReads
            return statistics
        }
    }

    package final func readDurations() -> EventLoopFuture<CommandDurations> {
        eventLoop.submit { [unowned self] in telemetry.durations }
    }

    package final func readAcknowledgementTimes() -> EventLoopFuture<LatencyHistogram> {
        eventLoop.submit { [unowned self] in telemetry.acknowledgements.times }
    }
}
