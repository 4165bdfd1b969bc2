import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import ViewerProtocol

/// Equal reads share one. Bans, mutes and roles are then applied for each reader.
extension RoomHub {
    mutating func share(
        _ call: RoomCall, as key: CrowdReads.Key, _ purpose: PendingCalls.Purpose,
        _ context: inout RoomContext
    ) {
        let hasRoom =
            purpose.isForPhones
            ? calls.hasRoom(for: .low) && reads.readerCount < RoomLimits.readersPerCore
            : calls.hasRoom(for: .normal)
        guard hasRoom else {
            context.counters.shedCalls += 1
            return finish(purpose, .busy, &context)
        }
        let caller = calls.add(purpose, timeoutMs: RoomTimes.callMs, context)
        reads.add(.init(callID: caller.id, call: call), to: key, isPaced: purpose.isForPhones)
        beginRead(key, &context)
    }

    /// These reads are not paced as others are, so a gift in a quiet room does not wait.
    mutating func findHost(
        of room: RoomID, for viewer: RoomUser?, _ purpose: PendingCalls.Purpose,
        _ context: inout RoomContext
    ) {
        var key = CrowdReads.Key.room(room, .host)
        if viewer == nil {
            if reads.giftRow.room != room { endGiftRow(&context) }
            reads.giftRow.room = room
            key = .backEnd(room, row: reads.giftRow.number)
        }
        // After `tryAgain`, each of these gifts would ask the home alone.
        guard reads.userCount(of: key) < RoomLimits.readersPerCore, calls.hasRoom(for: .normal)
        else {
            let text = CrowdLimit.shed(&context)
            return finish(purpose, .failure(.throttled, text), &context)
        }
        share(.query(room, .host(viewer: viewer)), as: key, purpose, &context)
    }

    mutating func endGiftRow(_ context: inout RoomContext) {
        if let key = reads.giftRow.end(nowMs: context.nowMs) { sendRead(key, &context) }
    }

    mutating func beginDueReads(_ context: inout RoomContext) {
        if !reads.giftRow.waits(nowMs: context.nowMs) { endGiftRow(&context) }
        while let key = reads.nextDue(nowNs: context.nowNs) { beginRead(key, &context) }
    }

    private mutating func beginRead(_ key: CrowdReads.Key, _ context: inout RoomContext) {
        if case .backEnd = key { return }
        if case .room(let room, let read) = key, postpone(read, in: room, context) { return }
        sendRead(key, &context)
    }

    mutating func sendRead(_ key: CrowdReads.Key, _ context: inout RoomContext) {
        guard let users = reads.begin(key, nowNs: context.nowNs) else { return }
        switch key {
        case .list(let page):
            let known = list[page]
            send(
                .list(cursor: page.cursor, count: page.count, knownVersion: known?.version ?? 0),
                .listPage(page, known: known), timeoutMs: RoomTimes.listMs, &context)
        case .room(let room, let read):
            send(
                .query(room, .shared(read, users: users)), .read(key),
                timeoutMs: read == .host ? RoomTimes.hostReadMs : RoomTimes.callMs, &context)
        case .backEnd(let room, _):
            send(
                .query(room, .shared(.host, users: users)), .read(key),
                timeoutMs: RoomTimes.hostReadMs, &context)
        case .home(let room, let read): send(read.call(in: room), .read(key), &context)
        }
    }

    mutating func finishRead(
        _ key: CrowdReads.Key, _ result: RoomResult, _ context: inout RoomContext
    ) {
        for reader in reads.finish(key, result.asJSON) { reply(to: reader, result, &context) }
        if case .backEnd(_, let row) = key, reads.giftRow.finishRead(of: row) {
            endGiftRow(&context)
        }
        beginRead(key, &context)
    }

    mutating func finishList(
        _ key: ListCache.Key, known: LivePage?, _ result: RoomResult, _ context: inout RoomContext
    ) {
        var page = known
        if case .list(let changed) = result, changed.rooms != nil {
            context.counters.listRefreshes += 1
            list.keep(changed, for: key)
            page = changed
        }
        let result = page.map { RoomResult.list(Self.withoutBannedHosts($0, &context)) }
        finishRead(.list(key), result ?? .noLeader, &context)
    }

    /// A room's home ends the show of a banned host, but an unused room has no home. So those rooms
    /// are left out of the live list, and are called.
    private static func withoutBannedHosts(_ page: LivePage, _ context: inout RoomContext)
        -> LivePage
    {
        var page = page
        let isBanned = context.isBanned
        let ended = (page.rooms ?? []).filter { isBanned($0.broadcast.host) }.map(\.room)
        guard !ended.isEmpty else { return page }
        page.rooms?.removeAll { ended.contains($0.room) }
        let nobody = Caller(node: context.place.node, core: context.place.core, id: 0)
        for room in ended { context.send(.call(nobody, .info(room)), to: context.home(of: room)) }
        return page
    }

    /// Writes one slice of the replies, so that a large result for a crowd does not stall the loop.
    mutating func replyToReaders(givesWay: Bool, _ context: inout RoomContext) {
        let divisor = givesWay ? 16 : 1
        let endBytes = context.effects.encoder.sink.count + RoomLimits.replySliceBytes / divisor
        for _ in 0..<(RoomLimits.replySliceReaders / divisor) {
            guard context.effects.encoder.sink.count < endBytes,
                let (reader, result) = reads.popReady()
            else { return }
            reply(to: reader, result, &context)
        }
    }

    private mutating func reply(
        to reader: CrowdReads.Reader, _ result: RoomResult, _ context: inout RoomContext
    ) {
        guard let purpose = calls.take(reader.callID) else { return }
        let call = reader.call
        guard case .shared(let sanctions, let common) = result else {
            return finish(purpose, result, &context)
        }
        if let user = call.reader, sanctions.isBanned(user) {
            guard case .query(let room, .host) = call else {
                return finish(purpose, .banned, &context)
            }
            return finish(purpose, .failure(.noPermission, GiftHost.bannedText(room)), &context)
        }
        switch (call, common) {
        case (.query(_, .view(let viewer)), .summary(let room)):
            let data = room.json(
                for: viewer, mutedUntilMs: sanctions.muteEndMs(of: viewer.user),
                nowMs: context.wallMs)
            finish(purpose, .json(data), &context)
        case (.query(_, .roster(let user, _)), .summary(let room)):
            guard room.isHost(user) else { return finish(purpose, .privateRoster, &context) }
            send(call, purpose, &context)
        default: finish(purpose, common, &context)
        }
    }
}
