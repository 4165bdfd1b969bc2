import Logging
import NodeBasics

extension ServerLoop {
    /// Counts what this loop's connections buffer. If that exceeds the loop's share of
    /// `ServerLimits.bufferedBytes`, closes those that hold most until a quarter of it is free.
    /// Back ends are spared while they hold at most half of the share together.
    ///
    /// - Complexity: O(connections), and a sort if the budget is exceeded.
    final func enforceBufferBudget() {
        var total = 0
        for connection in table { total += connection?.bufferedBytes ?? 0 }
        let share = limits.bufferedBytes / max(1, peers.count)
        if total > share {
            let holders = table.compactMap { $0 }.map { (connection: $0, bytes: $0.bufferedBytes) }
            var ofBackEnds = holders.reduce(0) {
                $0 + ($1.connection is RESPConnection ? $1.bytes : 0)
            }
            var closed = 0
            for holder in holders.sorted(by: { $0.bytes > $1.bytes }) {
                guard total > share - share / 4 else { break }
                if holder.connection is RESPConnection {
                    guard ofBackEnds > share / 2 else { continue }
                    ofBackEnds -= holder.bytes
                }
                total -= holder.bytes
                closed += 1
                holder.connection.closeNow()
            }
            statistics.shed &+= UInt64(closed)
            if shared.shedLog.admits(nowMs: nowMs) {
                shared.settings.log?.warning(
                    "client buffers exceed --max-buffered-bytes; closing the connections that hold most",
                    metadata: ["limit": "\(limits.bufferedBytes)", "connections": "\(closed)"])
            }
        }
        statistics.bufferedBytes = total
    }
}
