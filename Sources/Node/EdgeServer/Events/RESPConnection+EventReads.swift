import Coordinator
import EdgeMachine
import EdgeTypes
import NIOCore

/// Ends the `EVENTS.READ` of a client that hangs up, so that the read leases no more events.
extension RESPConnection {
    /// Runs a read that has a `WAIT`. Call it before the command is counted as sent.
    func readEvents(from feed: EventFeed, _ arguments: CommandArguments) {
        let ticket = ticket
        let result = loop.eventLoop.makePromise(of: CoreAnswer.self)
        eventReads.append((ticket.position, Task { result.succeed(await feed.read(arguments)) }))
        result.futureResult.assumeIsolated().whenSuccess { [self] reply in
            eventReads.removeAll { $0.position == ticket.position }
            // The read may also have run out of time.
            guard context != nil, ticket.position &- nextOut < outstanding else {
                Task { await feed.giveBack(reply, of: arguments.text("group") ?? "") }
                return
            }
            loop.coordinator.reply(reply, to: ticket)
        }
    }

    func abandonEventReads() { for read in eventReads { read.task.cancel() } }
}
