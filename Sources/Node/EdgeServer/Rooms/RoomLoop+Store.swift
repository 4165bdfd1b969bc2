import EdgeLedger
import EdgeMachine
import EdgeTypes
import NIOCore
import Rooms
import StoreQueries

/// History, and the messages of inboxes that have left memory. A read replica answers if there is one.
extension RoomLoop {
    /// A store that lacks an entry usually has it a moment later.
    private static let retries = 12
    private static let retryPause = TimeAmount.milliseconds(150)

    func read(_ query: RowQuery, id: UInt64, _ importance: Importance, retriesLeft: Int = retries) {
        guard let archive = loop.shared.settings.archive else {
            return storeReplied(id, .failed("this node has no store, so it keeps no history"))
        }
        let seen = query.seen.map { [EntryID.of(shard: $0.shard, sequence: $0.sequence)] } ?? []
        archive.read(seen: seen, importance: importance, { .rows(try $0.rows(query)) }) {
            [loop] found in
            loop.eventLoop.execute {
                if case .rows(let rows) = found { return loop.rooms.storeReplied(id, .rows(rows)) }
                guard retriesLeft > 0, !seen.isEmpty else {
                    let text = "the store is down, busy or behind; try again"
                    return loop.rooms.storeReplied(id, .failed(text))
                }
                loop.eventLoop.scheduleTask(in: Self.retryPause) {
                    loop.rooms.read(query, id: id, importance, retriesLeft: retriesLeft - 1)
                }
            }
        }
    }

    private func storeReplied(_ id: UInt64, _ reply: StoreReply) {
        core.storeReplied(id, reply, now: now)
        wake()
    }
}
