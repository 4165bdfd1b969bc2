import Authentication
import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import RoomTypes
import Rooms
import Wallets

/// A viewer's rpcs about money.
extension ViewerConnection {
    /// Serves the call that is about to take the position `nextIn`.
    func serve(_ call: MoneyCall, of user: RoomUser, in region: HomeRegion?) {
        let (coordinator, ticket, settings) = (loop.coordinator, ticket, loop.shared.settings)
        func deliver(_ answer: CoreAnswer) { coordinator.reply(answer, to: ticket) }
        func reply(as command: DeclaredCommand) -> (CoreAnswer) -> Void {
            { deliver($0.named(as: command.spec.reply)) }
        }
        func query(_ command: DeclaredCommand, _ given: [String: [UInt8]]) {
            coordinator.run(command, given, then: reply(as: command))
        }
        if call.spends, !loop.access.maySpend(fromRegionalWallet: region != nil) {
            return deliver(.error(.tryAgain, TokenFailure.noAccessList.rawValue))
        }
        switch call {
        case .wallet:
            query(
                WalletCommand.info.declared,
                ["wallet": WalletName.text(user: user.bytes, in: region)])
        case .catalogue:
            let nearby = loop.knownRegions.rejection(of: region) == nil ? region : nil
            loop.rooms.catalogue.ask(
                nearby, isPaced: true, then: reply(as: WalletCommand.giftList.declared))
        case .sendGift(let room, let gift, let count, let key, let priceFen, let host, let deadline):
            do {
                let procedure = try GiftSend(
                    room: room, viewer: user, walletRegion: region, gift: gift, count: count,
                    key: key, priceFen: priceFen, host: host, deadline: deadline)
                coordinator.send(procedure, then: reply(as: WalletCommand.giftSend.declared))
            } catch {
                deliver(.error(.badArgument, error.description))
            }
        case .winners(let rain, let count):
            let slot = ticket.connection
            coordinator.winners.top(
                of: rain, count: count, rejection: { [self] in rejection(by: $0, slot: slot) },
                then: deliver)
        case .sendRain(let room, let fen, let count, let key, let isForSubscribers, let deadline):
            do {
                let procedure = try RainSend(
                    id: RainSend.id(viewer: user, key: key, digest: Digest.sha256), room: room,
                    viewer: user, walletRegion: region, fen: fen, packets: count,
                    isForSubscribers: isForSubscribers,
                    waitMs: loop.access.rainSenders.take(user.key, nowMs: loop.nowMs),
                    deadline: deadline
                ) {
                    PoolSeed.definition(of: $0, settings: settings)
                        .mapError { ArgumentError($0.text) }
                }
                coordinator.run(procedure, then: deliver)
            } catch {
                deliver(.error(.badArgument, error.description))
            }
        }
    }

    /// Nil if this viewer meets a rain's `REQUIRE` and `ROOM`, and so may see its winners.
    private func rejection(by needed: Eligibility, slot: UInt32) -> CoreAnswer? {
        guard needed.tag.isEmpty || pass?.tags.contains(needed.tag) == true else {
            return .error(.noPermission, "the token's tags claim lacks the tag of this rain")
        }
        guard let room = RoomID(needed.room.utf8),
            !loop.rooms.core.isSubscribed(slot: slot, to: room)
        else { return nil }
        return loop.rooms.core.isJoining(slot: slot)
            ? .error(.tryAgain, "a subscription is still pending")
            : .error(.noPermission, "subscribe to the room of this rain to see its winners")
    }
}

extension MoneyCall {
    fileprivate var spends: Bool {
        switch self {
        case .sendGift, .sendRain: true
        case .wallet, .catalogue, .winners: false
        }
    }
}
