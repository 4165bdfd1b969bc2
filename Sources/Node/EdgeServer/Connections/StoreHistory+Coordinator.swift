import Coordinator
import EdgeTypes
import Rooms
import StoreQueries

extension StoreHistory: StoreState {
    package func winners(
        of rain: Text64, _ totals: WinnerTotals, count: Int, after last: StoredWinners?
    ) throws -> StoredWinners {
        var scan =
            last?.position as? WinnerScan ?? WinnerScan(rain: rain, limit: WinnerCommand.topLimit)
        scan.hasNamedPrizes = totals.tiers?.contains("=") ?? false
        scan.listed = count
        try scan.advance(createdMs: totals.createdMs, granted: totals.granted, in: self)
        var found = StoredWinners()
        found.wins = scan.wins?.map {
            RainWin(
                user: $0.user, fen: $0.fen, packet: $0.packet, timeMs: $0.timeMs, info: $0.info,
                prize: $0.prize)
        }
        (found.slices, found.claims) = (scan.stored.slices, scan.stored.claims)
        (found.isExported, found.position) = (scan.isExported, scan)
        return found
    }
}
