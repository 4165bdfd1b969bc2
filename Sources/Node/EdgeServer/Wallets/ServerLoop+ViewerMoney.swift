import Authentication
import COpenSSL
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import RoomTypes
import Rooms
import Wallets

/// A viewer's rpcs about money.
extension ServerLoop {
    final func serve(
        _ call: MoneyCall, of user: RoomUser, in region: HomeRegion?, to ticket: Ticket
    ) {
        func reply(as command: DeclaredCommand) -> (CoreAnswer) -> Void {
            { [self] in deliver($0.named(as: command.spec.reply), to: ticket) }
        }
        func query(_ command: DeclaredCommand, _ given: [String: [UInt8]]) {
            run(command, given, then: reply(as: command))
        }
        if call.spends, !maySpend(fromRegionalWallet: region != nil) {
            return deliver(.error(.tryAgain, TokenFailure.noAccessList.rawValue), to: ticket)
        }
        switch call {
        case .wallet:
            query(
                WalletCommand.info.declared,
                ["wallet": WalletName.text(user: user.bytes, in: region)])
        case .catalogue:
            let nearby = knownRegions.rejection(of: region) == nil ? region : nil
            rooms.catalogue.ask(
                nearby, isPaced: true, then: reply(as: WalletCommand.giftList.declared))
        case .top(let room, let count):
            query(
                GiftCommand.top.declared,
                ["room": Array(room.name.utf8), "count": Array(String(count).utf8)])
        case .sendGift(let room, let gift, let count, let key, let priceFen, let host):
            send(
                GiftSend(
                    room: room, viewer: user, walletRegion: region, gift: gift, count: count,
                    key: key, priceFen: priceFen, host: host),
                then: reply(as: WalletCommand.giftSend.declared))
        case .winners(let rain, let count):
            winners.top(of: rain, count: count) { [self] in deliver($0, to: ticket) }
        case .sendRain(let room, let fen, let count, let key, let isForSubscribers):
            do {
                let procedure = try RainSend(
                    id: RainSend.id(viewer: user, key: key, digest: Self.sha256), room: room,
                    viewer: user, walletRegion: region, fen: fen, packets: count,
                    isForSubscribers: isForSubscribers,
                    waitMs: rainBuckets.take(user.key, nowMs: nowMs)
                ) {
                    PoolSeed.definition(of: $0, settings: shared.settings)
                        .mapError { ArgumentError($0.text) }
                }
                run(procedure) { [self] in deliver($0, to: ticket) }
            } catch {
                deliver(.error(.badArgument, error.description), to: ticket)
            }
        }
    }

    /// A banned host earns nothing, even before the room's home has ended the show.
    final func send(_ gift: GiftSend, then: @escaping (CoreAnswer) -> Void) {
        run(gift.withheld { [self] in isBanned($0) }, then: then)
    }

    static func sha256(_ input: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        // `SHA256()` would look its algorithm up by name on every call.
        var state = SHA256_CTX()
        SHA256_Init(&state)
        SHA256_Update(&state, input, input.count)
        SHA256_Final(&digest, &state)
        return digest
    }
}

extension MoneyCall {
    fileprivate var spends: Bool {
        switch self {
        case .sendGift, .sendRain: true
        case .wallet, .catalogue, .top, .winners: false
        }
    }
}
