public import EdgeTypes
import RoomTypes

/// A room in the list of a day's shows. Viewers' own red packets are not counted.
public struct ShowDigest: Hashable, Sendable {
    /// The most shows in a list.
    public static let limit = 50

    public var room: String
    public var title: String
    public var isLive: Bool
    public var campaigns: Int64
    public var open: Int64
    public var paused: Int64
    /// The next opening that is planned; 0 if there is none.
    public var nextMs: UnixMs

    /// Shows with campaigns come first, and among them those that are on air or open soonest.
    public static func first(of shows: [ShowDigest]) -> [ShowDigest] {
        func rank(_ show: ShowDigest) -> (Int, Int, UnixMs, String) {
            let nextMs = show.nextMs == 0 ? UnixMs.max : show.nextMs
            return (show.campaigns > 0 ? 0 : 1, show.isLive ? 0 : 1, nextMs, show.room)
        }
        return Array(shows.sorted { rank($0) < rank($1) }.prefix(limit))
    }

    /// An item of the reply to `GiftCommand.shows`.
    var value: Value {
        .array(
            [.text(room), .text(title), .boolean(isLive)]
                + [campaigns, open, paused, nextMs].map(Value.integer))
    }
}

extension ShowDigest {
    /// Nil unless the room is live, has a paused pool, or has an opening on that day.
    init?(_ state: RoomState, on day: Range<UnixMs>) {
        guard state.broadcast != nil || !state.pools.isEmpty else { return nil }
        let pools = state.pools.filter { !$0.isViewers }
        let hasCampaign = pools.contains {
            $0.run.isPaused || day.contains(max($0.opensAtMs, $0.run.openedMs))
        }
        guard hasCampaign || state.isLive || day.contains(state.broadcast?.openedMs ?? -1) else {
            return nil
        }
        let running = pools.filter { !$0.run.isPaused }
        self.init(
            room: state.name.name, title: state.broadcast?.title ?? "", isLive: state.isLive,
            campaigns: Int64(pools.count), open: Int64(running.count { $0.state == .open }),
            paused: Int64(pools.count - running.count),
            nextMs: running.filter { $0.state == .early }.map(\.opensAtMs).min() ?? 0)
    }

    /// Reads an item of the reply to `GiftCommand.shows`.
    public init?(_ value: Value) {
        guard case .array(let parts) = value, parts.count == 7, case .text(let room) = parts[0],
            case .text(let title) = parts[1], case .integer(let campaigns) = parts[3],
            case .integer(let open) = parts[4], case .integer(let paused) = parts[5],
            case .integer(let nextMs) = parts[6]
        else { return nil }
        self.init(
            room: room, title: title, isLive: parts[2].isTrue, campaigns: campaigns,
            open: open, paused: paused, nextMs: nextMs)
    }
}
