import EdgeMachine
import EdgeTypes
import JSON
import RoomTypes

/// Sends the messages of inboxes to the users who are connected, again and again until they are
/// acknowledged. It runs at the primary of the users' shards, and holds only soft state.
///
/// A new message goes out at once. When a user connects, or a message is overdue, the inbox is read
/// page by page, and what has left memory is fetched from the store.
struct InboxCourier {
    /// A connected user whose inbox may have messages.
    private struct Errand {
        /// Names the read that is under way; 0 if none is.
        var token: UInt64 = 0
        /// The `seq` after which the next read begins.
        var cursor: Int64 = 0
        /// False while the read is only for connections that have missed something.
        var isResend = false
        /// True if a connection has missed something since the read began.
        var readsAgain = false
        /// True if the next read is a resend. Otherwise it continues or repeats the last one.
        var isWaiting = true
        var waitMs = RoomTimes.resendMs.lowerBound
        var dueMs = Int64.max
    }

    /// Time for a socket to take a page, and time before a read that has failed is repeated.
    private static let pageMs: Int64 = 20
    private static let retryMs: Int64 = 1_000

    private var errands = SlotMap<RoomUser, Errand>()
    private var due = DueQueue<RoomUser>()

    var nextDueMs: Int64 { due.nextDueMs }

    /// A connection of the user is new, or has missed messages.
    mutating func catchUp(_ user: RoomUser, _ context: inout RoomContext) {
        let slot = errands.slot(of: user) { Errand() }
        guard errands[slot].isWaiting else { return errands[slot].readsAgain = true }
        (errands[slot].cursor, errands[slot].isResend) = (0, false)
        read(slot, &context)
    }

    mutating func arrived(
        _ message: InboxMessage, for recipients: [(user: RoomUser, after: Int64)],
        _ directory: UserDirectory, _ context: inout RoomContext
    ) {
        context.counters.inboxMessages += UInt64(recipients.count)
        var items: [InboxDelivery.Item] = []
        for (user, after) in recipients where directory.isConnected(user, context.place) {
            if items.isEmpty { items = [Self.item(message)] }
            let delivery = InboxDelivery(
                after: after, last: message.seq, items: items, isResend: false)
            _ = directory.perform(.deliver(delivery), for: user, &context)
            let slot = errands.slot(of: user) { Errand() }
            errands[slot].waitMs = RoomTimes.resendMs.lowerBound
            let dueMs = context.nowMs + errands[slot].waitMs
            if errands[slot].isWaiting, dueMs < errands[slot].dueMs { schedule(slot, atMs: dueMs) }
        }
    }

    mutating func acknowledged(_ user: RoomUser, isEmpty: Bool, nowMs: Int64) {
        guard let slot = errands.slot(of: user) else { return }
        guard !isEmpty else { return errands.remove(at: slot) }
        errands[slot].waitMs = RoomTimes.resendMs.lowerBound
        if errands[slot].isWaiting { schedule(slot, atMs: nowMs + errands[slot].waitMs) }
    }

    mutating func runDue(_ directory: UserDirectory, _ context: inout RoomContext) {
        while let user = due.pop(nowMs: context.nowMs) {
            guard let slot = errands.slot(of: user), errands[slot].dueMs <= context.nowMs else {
                continue
            }
            guard directory.isConnected(user, context.place) else {
                errands.remove(at: slot)
                continue
            }
            if errands[slot].isWaiting {
                (errands[slot].cursor, errands[slot].isResend) = (0, true)
                errands[slot].waitMs = min(2 * errands[slot].waitMs, RoomTimes.resendMs.upperBound)
            }
            read(slot, &context)
        }
    }

    // MARK: Reads

    private mutating func read(_ slot: Int, _ context: inout RoomContext) {
        let (user, token) = (errands.key(at: slot), context.random())
        (errands[slot].token, errands[slot].isWaiting) = (token, false)
        schedule(slot, atMs: context.nowMs + RoomTimes.resendMs.lowerBound)
        context.ask(.read(user, after: errands[slot].cursor, token: token), of: user)
    }

    mutating func failed(_ user: RoomUser, token: UInt64, nowMs: Int64) {
        if let slot = slot(of: user, token: token) { schedule(slot, atMs: nowMs + Self.retryMs) }
    }

    private func slot(of user: RoomUser, token: UInt64) -> Int? {
        errands.slot(of: user).flatMap { errands[$0].token == token ? $0 : nil }
    }

    private mutating func schedule(_ slot: Int, atMs: Int64) {
        errands[slot].dueMs = atMs
        due.push(errands.key(at: slot), dueMs: atMs)
    }

    /// Takes a page from the log.
    mutating func take(_ page: InboxPage, _ directory: UserDirectory, _ context: inout RoomContext)
    {
        guard slot(of: page.user, token: page.token) != nil else { return }
        let page = Self.inOrderOfIDs(page)
        let stored = page.messages.filter { $0.content == .stored }
        guard let first = stored.first, let last = stored.last else {
            return send(page, directory, &context)
        }
        var query = RowQuery(
            InboxDomain.messages,
            where: [
                ("recipient", .equal, Projection.Cell(utf8: page.user.bytes)),
                ("id", .atLeast, .text(first.id)),
            ], order: "id", isDescending: false, limit: page.messages.count)
        query.joined = InboxDomain.details
        query.seen = (last.shard, UInt64(last.seq))
        if !context.read(query, for: .inbox(page)) {
            failed(page.user, token: page.token, nowMs: context.nowMs)
        }
    }

    /// The store is read by id, and ids go back when a shard's time is set back. A page ends there.
    private static func inOrderOfIDs(_ page: InboxPage) -> InboxPage {
        var (page, latestMs) = (page, UnixMs.min)
        for index in page.messages.indices where page.messages[index].content == .stored {
            guard page.messages[index].timeMs >= latestMs else {
                (page.messages, page.hasMore) = (Array(page.messages[..<index]), true)
                break
            }
            latestMs = page.messages[index].timeMs
        }
        return page
    }

    /// Completes a page with the store's rows. A message that the store has lost is passed over.
    mutating func take(
        _ reply: StoreReply, for page: InboxPage, _ directory: UserDirectory,
        _ context: inout RoomContext
    ) {
        guard case .rows(let rows) = reply else {
            return failed(page.user, token: page.token, nowMs: context.nowMs)
        }
        var page = page
        var bytes = 0
        // The store also has the messages that a full inbox dropped, so its rows can end early.
        let lastID = rows.count < page.messages.count ? nil : rows.last?[1].text
        for index in page.messages.indices where page.messages[index].content == .stored {
            let isCovered = index == 0 || lastID.map { page.messages[index].id <= $0 } != false
            guard isCovered, bytes < RoomLimits.batchBytes * 2 else {
                (page.messages, page.hasMore) = (Array(page.messages[..<index]), true)
                break
            }
            guard let row = rows.first(where: { $0[2].number == page.messages[index].seq }) else {
                continue
            }
            let body = row[5].utf8
            page.messages[index].details = MessageDetails(row, at: 7)
            bytes += body.count + page.messages[index].details.encodedBytes
            page.messages[index].content =
                RoomUser(row[4].utf8).map { .direct(from: $0, text: body) } ?? .notice(json: body)
        }
        send(page, directory, &context)
    }

    private mutating func send(
        _ page: InboxPage, _ directory: UserDirectory, _ context: inout RoomContext
    ) {
        guard let slot = slot(of: page.user, token: page.token) else { return }
        errands[slot].token = 0
        if let last = page.messages.last {
            let delivery = InboxDelivery(
                after: page.after, last: last.seq,
                items: page.messages.filter { $0.content != .stored }.map(Self.item),
                isResend: errands[slot].isResend)
            if delivery.isResend { context.counters.inboxResends += UInt64(delivery.items.count) }
            _ = directory.perform(.deliver(delivery), for: page.user, &context)
            errands[slot].cursor = last.seq
        } else if page.after == 0 {
            return errands.remove(at: slot)
        }
        if !page.hasMore, errands[slot].readsAgain {
            (errands[slot].cursor, errands[slot].isResend, errands[slot].readsAgain) = (
                0, false, false
            )
        } else {
            errands[slot].isWaiting = !page.hasMore
        }
        let waitMs = errands[slot].isWaiting ? errands[slot].waitMs : Self.pageMs
        schedule(slot, atMs: context.nowMs + waitMs)
    }

    private static func item(_ message: InboxMessage) -> InboxDelivery.Item {
        let json = JSONObject.make {
            switch message.content {
            case .direct(let sender, let text):
                $0.add("type", "dm")
                $0.add("id", message.id)
                $0.add("from", text: sender.bytes)
                $0.add("text", text: text)
                $0.add(message.details)
                $0.add("at", message.timeMs)
            case .notice(let json):
                $0.add("type", "notice")
                $0.add("id", message.id)
                $0.add("data", json: json)
            case .live(let room, let host):
                $0.add("type", "live")
                $0.add("id", message.id)
                $0.add("room", room.name)
                $0.add("host", text: host.bytes)
            case .stored: preconditionFailure("it has not been read from the store")
            }
            $0.add("seq", message.seq)
        }
        return InboxDelivery.Item(seq: message.seq, json: json)
    }
}
