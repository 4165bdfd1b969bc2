import EdgeMemory
import EdgeTypes
import Pools
import RoomTypes
import Rooms

/// Announces a rain's prizes in the rooms of this event loop that it is attached to.
///
/// It is not durable. A room drops an announcement that a former primary has already made.
package final class PrizeAnnouncer {
    private final class Rain {
        var prizes: [Tier] = []
        var rooms: [RoomID] = []
        var granted: Int64 = 0
        var grewMs: Int64 = 0
        var needsLook = false
        var isLooking = false
        var announced: Set<UInt64> = []
    }

    /// Older wins are not announced. Rooms remember request ids for longer.
    private static let newsMs: Int64 = 120_000
    /// How long a win waits for its winner's name, which reaches the store later.
    private static let nameMs: Int64 = 1_000
    private static let pauseMs: Int64 = 500

    private unowned let coordinator: Coordinator
    private var rains: [Text64: Rain] = [:]

    init(_ coordinator: Coordinator) { self.coordinator = coordinator }

    /// Takes the `INFO` of an attached pool.
    package func observe(_ pool: PoolName, _ info: Value, watchedBy: () -> [RoomID]) {
        let (name, totals) = (Text64(pool.id), WinnerTotals(info))
        guard let tiers = totals.tiers, coordinator.settings.hasStore else { return }
        let rooms = watchedBy()
        let rain = rains[name] ?? Rain()
        guard !rooms.isEmpty, totals.granted != rain.granted else { return }
        (rain.prizes, rain.rooms) = (Tier.list(tiers) ?? [], rooms)
        (rain.granted, rain.grewMs, rain.needsLook) = (totals.granted, coordinator.uptimeMs, true)
        if rains.updateValue(rain, forKey: name) == nil { follow(name, rain) }
    }

    private func follow(_ name: Text64, _ rain: Rain) {
        guard !coordinator.isHalted, coordinator.uptimeMs - rain.grewMs < Self.newsMs else {
            return rains[name] = nil
        }
        coordinator.wait(ms: Self.pauseMs) { [self] in follow(name, rain) }
        guard rain.needsLook, !rain.isLooking else { return }
        (rain.needsLook, rain.isLooking) = (false, true)
        coordinator.winners.read(name, count: WinnerCommand.topLimit) { [self] result in
            rain.isLooking = false
            guard let list = WinnerList(result) else { return rain.needsLook = true }
            if !list.isCurrent { rain.needsLook = true }
            for win in list.decoded where rain.prizes.contains(where: { $0.fen == win.fen }) {
                announce(win, name, rain)
            }
        }
    }

    private func announce(_ win: RainWin, _ name: Text64, _ rain: Rain) {
        let ageMs = coordinator.host.wallMs - win.timeMs
        guard ageMs < Self.newsMs, let user = RoomUser(Array(win.user.utf8)) else { return }
        guard win.info != nil || ageMs >= Self.nameMs else { return rain.needsLook = true }
        let request = Hash64.keyed(UInt64(win.packet), salt: PoolKey.of(.rain, name).rawValue)
        for room in rain.rooms where rain.announced.insert(room.requestKey(request)).inserted {
            let call = RoomCall.win(
                room, request: request, rain: name.description, user: user,
                info: Array((win.info ?? "").utf8), fen: win.fen, packet: win.packet,
                prize: win.prize)
            coordinator.ask(call) {
                guard case .error = $0 else { return }
                rain.announced.remove(room.requestKey(request))
                rain.needsLook = true
            }
        }
    }
}
