import EdgeTypes

/// What a gift must know of a live room.
public struct GiftHost: Hashable, Sendable {
    public let user: RoomUser
    public let walletRegion: HomeRegion?
    public let openedMs: UnixMs
    /// See `RoomBeat.crowdedGiftsPerSecond`.
    public let isCrowded: Bool

    public init(user: RoomUser, walletRegion: HomeRegion?, openedMs: UnixMs, isCrowded: Bool) {
        (self.user, self.walletRegion) = (user, walletRegion)
        (self.openedMs, self.isCrowded) = (openedMs, isCrowded)
    }

    /// `[host, [wallet-region,] opened-ms [, "crowded"]]`, as `GIFT.HOST` replies.
    public var value: Value {
        var fields: [Value] = []
        fields.reserveCapacity(4)
        fields.append(.text(user.description))
        if let walletRegion { fields.append(.text(walletRegion.description)) }
        fields.append(.integer(openedMs))
        if isCrowded { fields.append(.text("crowded")) }
        return .array(fields)
    }

    /// Reads a `value`. Nil for any other reply, such as that of a room that is not live.
    public init?(_ value: Value) {
        guard case .array(let all) = value, case .text(let name)? = all.first,
            let user = RoomUser(Array(name.utf8))
        else { return nil }
        var (fields, region) = (all.dropFirst(), HomeRegion?.none)
        if case .text(let text)? = fields.first {
            guard let named = HomeRegion(text.utf8) else { return nil }
            (region, fields) = (named, fields.dropFirst())
        }
        guard case .integer(let openedMs)? = fields.first, openedMs >= 0 else { return nil }
        self.init(user: user, walletRegion: region, openedMs: openedMs, isCrowded: fields.count > 1)
    }
}
