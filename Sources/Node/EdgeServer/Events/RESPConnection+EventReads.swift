import Coordinator
import EdgeMachine
import EdgeTypes
import EventRuntime
import NIOCore

/// Ends the `EVENTS.READ` of a client that hangs up, so that the read leases no more events.
extension RESPConnection {
    /// Runs a read that has a `WAIT`. Call it before the command is counted as sent.
    func readEvents(from feed: EventFeed, _ arguments: CommandArguments) {
        let (ticket, wait) = (ticket, EventWait())
        eventReads.append((ticket.position, wait))
        feed.run(.read, arguments, wait, on: loop.eventLoop) { [self] reply in
            eventReads.removeAll { $0.position == ticket.position }
            // The read may also have run out of time.
            guard context != nil, ticket.position &- nextOut < outstanding else {
                return feed.giveBack(reply, of: arguments.text("group") ?? "")
            }
            loop.coordinator.reply(reply.answer, to: ticket)
        }
    }

    func abandonEventReads() {
        for read in eventReads { loop.shared.settings.events?.service.end(read.wait) }
    }
}
