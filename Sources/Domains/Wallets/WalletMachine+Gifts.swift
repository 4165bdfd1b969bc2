import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// The catalogue, of which every shard has a copy, and paying for gifts.
extension WalletMachine {
    mutating func setGift(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let id = given.name("gift")
        let title = try given.text(at: 2, "NAME", mostBytes: WalletLimits.giftNameBytes)
        let known = gifts.find(id).map { gifts[$0] }
        let kept = given["name"] == nil ? known?.title : nil
        let gift = Gift(
            name: id, title: kept ?? (title.isEmpty ? id.bytes : title),
            priceFen: try given.fen(at: 1, "PRICE", in: 1...WalletLimits.giftPriceFen),
            share: given.number("share").map { Int64($0) } ?? known?.share ?? 5_000)
        guard known != nil || gifts.count < WalletLimits.gifts else {
            throw WalletError(.full, "the catalogue has \(WalletLimits.gifts) gifts; reuse an id")
        }
        try checkRoom(step)
        commit(.giftSet, gift, &step)
        step.reply(whenDelivered: Reply(ticket: command.ticket, shape: .ok))
    }

    var catalogue: Value {
        let sorted = gifts.slots.map { gifts[$0] }.sorted {
            ($0.priceFen, $0.name.description) < ($1.priceFen, $1.name.description)
        }
        return .array(
            sorted.map {
                .map([
                    .init("id", .text($0.name.description)),
                    .init("name", .text(String(decoding: $0.title, as: UTF8.self))),
                    .init("price", .integer($0.priceFen)), .init("share", .integer($0.share)),
                ])
            })
    }

    mutating func payGift(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let giver = try given.wallet(at: 0, "user")
        let (id, count) = (given.name(at: 2), given.number(at: 4) ?? 0)
        guard let room = given.read(at: 1, { RoomID($0) }), let user = RoomUser(giver.id) else {
            throw ArgumentError("a gift needs a room and a user")
        }
        let request = try given.request(
            at: 3, of: giver, isGift: true, values: Hash64.text(id, salt: room.requestKey(count)))
        func reply(_ outcome: String) {
            step.reply(command.ticket, items: .text(outcome), .integer(accounts.balance(of: giver)))
        }
        guard try earlier(request, giver) == nil else { return reply("repeat") }
        // A phone retries for minutes, and a back end perhaps after days.
        let attribution = Attribution(request, given)
        let isBackEnd = attribution.actor != GiftPayment.viewer
        if isBackEnd, try waitsForStore(command, request, payer: giver, &step) { return }
        if CallDeadline(ms: UnixMs(given.number(at: 10) ?? 0)).hasPassed(nowMs: step.nodeMs) {
            throw WalletError(.tryAgain, CallDeadline.expiredText)
        }
        guard let gift = gifts.find(id).map({ gifts[$0] }) else {
            throw WalletError(.noGift, "there is no gift \(id); see GIFT.LIST")
        }
        if given.read(at: 8, { $0.count }) != nil {
            let seenFen = try given.fen(at: 8, "PRICE")
            guard seenFen == gift.priceFen else {
                throw WalletError(
                    .mismatch,
                    "gift \(id) costs \(gift.priceFen) fen, not \(seenFen); nothing was paid")
            }
        }
        guard let hostUser = given.read(at: 5, { WalletName(.user, id: $0) }) else {
            return reply("closed")
        }
        guard let host = hostUser.at(given.read(at: 7, { HomeRegion($0) })) else {
            throw ArgumentError(WalletName.regionalRule)
        }
        step.sendsOnly(to: room.region, and: host.region)
        let fen = gift.priceFen * Fen(count)
        try checkDebt(of: giver)
        guard try mayDebit(fen, giver, balance: accounts.balance(of: giver), step) else {
            return reply("insufficient")
        }
        let note = GiftNote(
            room: room, openedMs: UnixMs(given.number(at: 6) ?? 0), user: user, gift: id,
            count: Int64(count), fen: fen)
        let paid = PaidGift(
            request: request, note: note, giver: giver, host: host,
            hostFen: fen.share(basisPoints: gift.share))
        precondition(paid.hostFen <= fen, "a host's share exceeds the gift")
        let itemsBefore = accounts.transit.count
        commit(
            isBackEnd ? .backEndGiftPaid : .giftPaid, paid, by: attribution, debiting: giver, &step)
        if given.number(at: 9) != nil {
            accounts.transit.postpone(
                itemsFrom: itemsBefore,
                untilMs: step.onBeat(step.monotonicMs + GiftNote.gatherMs(shards: step.shards)))
        }
        reply("sent")
    }

    mutating func applyGift(
        _ type: WalletRecordType, _ record: DomainRecord, _ step: inout ShardStep
    ) -> Bool {
        guard type == .giftSet else {
            guard let paid = PaidGift(record) else { return false }
            remember(paid.request, timeMs: step.timeMs, isBrief: type == .giftPaid)
            accounts.enter { paid.enter(in: &$0) }
            accounts.transit.add(paid.note)
            return true
        }
        guard let gift = Gift(record) else { return false }
        gifts.put(gift)
        guard record.origin == nil else { return true }
        let copy = type.record(gift)
        for shard in 0..<step.shards where shard != Int(step.shard) {
            step.send(copy, to: ShardID(shard))
        }
        return true
    }
}
