import EdgeMachine
import EdgeTypes
import RoomTypes

/// What a listener asks of a giver's shard: the arguments of `WalletCommand.giftPay`.
public struct GiftPayment: Sendable {
    public let giver: WalletName
    public let room: RoomID
    public let gift: Text64
    public let count: UInt64
    /// Empty if the caller gave none.
    public let request: ArraySlice<UInt8>
    public let actor: Text64
    /// The price that the caller saw, as written: a back end may give it in yuan.
    public var price: ArraySlice<UInt8>?
    public var deadline = CallDeadline()
    /// Without a host, the room counts as closed, and the shard only recognises a retry.
    public var host: GiftHost?

    /// The actor of a phone's call.
    public static let viewer: Text64 = "viewer"

    public init(
        giver: WalletName, room: RoomID, gift: Text64, count: UInt64, request: ArraySlice<UInt8>,
        actor: Text64
    ) {
        (self.giver, self.room, self.gift) = (giver, room, gift)
        (self.count, self.request, self.actor) = (count, request, actor)
    }

    /// In the places that the command's spec has. The shard checks them.
    public var arguments: CommandArguments {
        var given = CommandArguments(for: WalletCommand.giftPay.declared, capacity: 256)
        given.put(giver, at: 0)
        given.put(room.name, at: 1)
        gift.withBytes { given.put($0, at: 2) }
        if !request.isEmpty { request.withUnsafeBytes { given.put($0, at: 3) } }
        given.put(count, at: 4)
        if let host {
            host.user.bytes.withUnsafeBytes { given.put($0, at: 5) }
            given.put(UInt64(host.openedMs), at: 6)
            if let region = host.walletRegion { given.put(region.description, at: 7) }
            if host.isCrowded { given.put(1, at: 9) }
        }
        price?.withUnsafeBytes { given.put($0, at: 8) }
        if deadline.ms > 0 { given.put(UInt64(deadline.ms), at: 10) }
        given.attribute(to: actor)
        return given
    }
}
