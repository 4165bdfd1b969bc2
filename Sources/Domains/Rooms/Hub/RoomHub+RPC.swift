import EdgeMemory
import EdgeTypes
import EdgeWire
import JSON
import RoomTypes
import ViewerProtocol

/// The methods of `rpc`. An error's code is an HTTP status.
extension RoomHub {
    mutating func rpc(
        _ command: ClientCommand, _ slot: Int, _ context: inout RoomContext
    ) throws(ReplyError) {
        let (method, data) = (command.method, JSONSlice(validating: command.data))
        if !acknowledgesDelivery(method, slot), let text = throttle(slot, context) {
            throw .http(429, text)
        }
        guard let user = self[slot].identity?.user else {
            throw .http(401, "guests cannot call methods; connect with a token")
        }
        guard let data, data.isObject else { throw .http(400, "data must be a JSON object") }
        if var request = try Self.poolRequest(method, data) {
            request.region = self[slot].identity?.region ?? 0
            context.effects.poolCalls.append(
                .init(
                    slot: UInt32(slot), commandID: command.id, task: .request(request), user: user))
        } else if let call = try moneyCall(method, data, slot) {
            context.effects.poolCalls.append(
                .init(slot: UInt32(slot), commandID: command.id, task: .money(call), user: user))
        } else if method.equals("room.like") {
            let room = try room(in: data, slot)
            guard subscription(room, of: slot) != nil else {
                throw .http(403, "subscribe to room \(room.name) before you like it")
            }
            let count = try Self.number(data, "count", 1...100) ?? 1
            context.send(.like(room, count: UInt32(count)), to: context.roster(of: room))
            self[slot].write(&context) { $0.rpcResult(id: command.id, JSONObject.make { _ in }) }
        } else {
            let request = try roomCall(method, data, user, slot, &context)
            call(
                request,
                .viewer(self[slot].ref, commandID: command.id, .rpc, sinceNs: context.nowNs),
                &context)
        }
    }

    /// Each message that a connection is sent allows one `inbox.ack` beyond its rate of calls.
    private mutating func acknowledgesDelivery(_ method: WireText, _ slot: Int) -> Bool {
        guard self[slot].owedAcknowledgements > 0, method.equals("inbox.ack") else { return false }
        self[slot].owedAcknowledgements -= 1
        return true
    }

    private func roomCall(
        _ method: WireText, _ data: JSONSlice, _ user: RoomUser, _ slot: Int,
        _ context: inout RoomContext
    ) throws(ReplyError) -> RoomCall {
        if method.equals("dm.send") {
            let recipient = try Self.user(data, "to")
            guard let text = Self.chatText(data) else { throw .http(400, Self.textRule) }
            return .direct(
                from: user, to: recipient, request: try Self.requestHash(data),
                text: try Self.filtered(text, &context))
        }
        if let task = try Self.inboxTask(method, data) { return .inbox(user, task) }
        if method.equals("room.members") || method.equals("room.list") {
            let cursor = data["cursor"]?.text?.isEmpty == true ? 0 : try Self.number(data, "cursor")
            let count = try Self.number(data, "count", 1...UInt64(RoomLimits.pageEntries)) ?? 100
            if method.equals("room.list") {
                return .list(cursor: cursor ?? 0, count: UInt32(count), knownVersion: 0)
            }
            let task = RosterTask.members(cursor: cursor ?? 0, count: UInt32(count))
            return .asViewer(user, .visit(try room(in: data, slot), task))
        }
        if method.equals("room.messages") {
            let range = try Self.range(data, digits: ChatRecord.idDigits)
            return .asViewer(user, .messages(try room(in: data, slot), range))
        }
        guard let edit = try Self.edit(method, data), let identity = self[slot].identity else {
            throw .http(
                404,
                "no such method; there are rain.grab, stock.reserve, order.cancel, room.like, "
                    + "room.members, room.list, room.messages, room.mute, room.ban, room.unban, "
                    + "room.delete, room.slow, dm.send, dm.history, dm.block, dm.unblock, "
                    + "inbox.ack, follow, unfollow, wallet.info, gift.list, gift.send, gift.top and "
                    + "rain.send")
        }
        let room = try room(in: data, slot)
        return .edit(room, edit, by: identity.participant(in: room))
    }

    private static func inboxTask(
        _ method: WireText, _ data: JSONSlice
    ) throws(ReplyError) -> InboxTask? {
        if method.equals("inbox.ack") {
            return .acknowledge(seq: Int64(try required(data, "seq", 0...UInt64(Int64.max))))
        }
        if method.equals("follow") || method.equals("unfollow") {
            return .follow(host: try user(data, "host"), isOn: method.equals("follow"))
        }
        if method.equals("dm.block") || method.equals("dm.unblock") {
            return .block(try user(data, "user"), isOn: method.equals("dm.block"))
        }
        guard method.equals("dm.history") else { return nil }
        return .history(
            with: try user(data, "with"), try range(data, digits: InboxMessage.idDigits), found: nil
        )
    }

    private static func edit(_ method: WireText, _ data: JSONSlice) throws(ReplyError) -> RoomEdit?
    {
        let seconds = 0...RoomLimits.sanctionSeconds
        if method.equals("room.mute") {
            return .mute(
                try user(data, "user"), seconds: UInt32(try required(data, "seconds", seconds)))
        }
        if method.equals("room.ban") {
            return .ban(
                try user(data, "user"), seconds: UInt32(try number(data, "seconds", seconds) ?? 0))
        }
        if method.equals("room.unban") { return .unban(try user(data, "user")) }
        if method.equals("room.slow") {
            return .set(slowMs: UInt32(try required(data, "ms", 0...RoomLimits.slowMs)), rate: nil)
        }
        guard method.equals("room.delete") else { return nil }
        guard
            let id = data["id"]?.text?.bytes.flatMap({ messageID($0, digits: ChatRecord.idDigits) })
        else { throw .http(400, "id must be the id of a chat message") }
        return .delete(id: id)
    }

    /// The text of a message's id; nil if it cannot be one.
    static func messageID(_ bytes: [UInt8], digits: Int) -> String? {
        let isHex = bytes.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
        return isHex && bytes.count == digits ? String(decoding: bytes, as: UTF8.self) : nil
    }

    private static func range(_ data: JSONSlice, digits: Int) throws(ReplyError) -> HistoryRange {
        let count = UInt32(try number(data, "count", 1...UInt64(RoomLimits.historyPage)) ?? 50)
        guard let before = data["before"], before.text?.isEmpty != true else {
            return HistoryRange(count: count)
        }
        guard let id = before.text?.bytes.flatMap({ messageID($0, digits: digits) }) else {
            throw .http(400, "before must be the id of a message of this history")
        }
        return HistoryRange(before: id, count: count)
    }

    private static func user(_ data: JSONSlice, _ field: StaticString) throws(ReplyError)
        -> RoomUser
    {
        guard let user = data[field]?.idBytes.flatMap(RoomUser.init) else {
            throw .http(400, "\(field) must name a user: \(UserName.rule)")
        }
        return user
    }

    static func required(
        _ data: JSONSlice, _ field: StaticString, _ range: ClosedRange<UInt64>
    ) throws(ReplyError) -> UInt64 {
        guard let number = try number(data, field, range) else {
            throw .http(400, "\(field) is required")
        }
        return number
    }

    func room(in data: JSONSlice, _ slot: Int) throws(ReplyError) -> RoomID {
        guard let room = data["room"]?.idBytes.flatMap({ RoomID($0) }) else {
            throw .http(400, "room must be 1 to 64 of A-Z a-z 0-9 . _ : -")
        }
        guard self[slot].identity?.mayEnter(room) ?? false else {
            throw .http(403, "the token's rooms claim does not list \(room.name)")
        }
        return room
    }

    // MARK: Rains and sales

    /// The same request that the HTTP listener would make; nil for other methods.
    private static func poolRequest(
        _ method: WireText, _ data: JSONSlice
    ) throws(ReplyError) -> Request? {
        var request = Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0), operation: .grab,
            ownOnly: true)
        if method.equals("rain.grab") {
            request.pool = try pool(.rain, data, "id")
            request.requestHash = try requestHash(data)
        } else if method.equals("stock.reserve") {
            request.operation = .reserve
            request.family = .stock
            request.pool = try pool(.stock, data, "sku")
            request.requestHash = try requestHash(data)
            guard request.requestHash != 0 else { throw .http(400, "key is required") }
            guard let quantity = try number(data, "qty", 1...UInt64(Limits.unitsPerOrder)) else {
                throw .http(400, "qty is required")
            }
            request.quantity = Int64(quantity)
        } else if method.equals("order.cancel") {
            request.operation = .orderCancel
            request.family = .stock
            guard let text = data["order"]?.text else { throw .http(400, "order is required") }
            guard let order = text.withBytes({ OrderID(text: $0) }) else {
                throw .http(404, "no such order: an order id has 13 letters and digits")
            }
            request.order = order
        } else {
            return nil
        }
        return request
    }

    private static func pool(
        _ family: PoolFamily, _ data: JSONSlice, _ field: StaticString
    ) throws(ReplyError) -> PoolKey {
        let key = data[field]?.text?.withBytes { bytes -> PoolKey? in
            guard let name = Text64(bytes), PoolDraft.isName(name) else { return nil }
            return PoolKey.of(family, bytes: bytes)
        }
        guard let key else {
            throw .http(400, "\(field) must be a string of 1 to 64 of A-Z a-z 0-9 . _ : -")
        }
        return key
    }

    /// The hash of `key`, as of an `Idempotency-Key`; 0 if there is none.
    static func requestHash(_ data: JSONSlice) throws(ReplyError) -> UInt64 {
        guard let key = data["key"] else { return 0 }
        let hash = key.text?.withBytes { RequestID.hash($0) }
        guard let hash else { throw .http(400, "key must be a string of \(RequestID.rule)") }
        return hash
    }

    static func number(
        _ data: JSONSlice, _ field: StaticString, _ range: ClosedRange<UInt64> = 0 ... .max
    ) throws(ReplyError) -> UInt64? {
        guard let value = data[field] else { return nil }
        guard let number = value.unsigned, range.contains(number) else {
            throw .http(
                400,
                "\(field) must be a whole number from \(range.lowerBound) to \(range.upperBound)"
            )
        }
        return number
    }
}

extension ReplyEncoder {
    mutating func rpcResult(id: UInt32, _ data: [UInt8]) {
        data.withUnsafeBytes { rpcResult(id: id, $0) }
    }
}
