import EdgeMemory
import EdgeTypes
import EdgeWire
import ViewerProtocol

/// The methods of `rpc`. An error's code is an HTTP status.
extension RoomHub {
    mutating func rpc(
        _ command: ClientCommand, _ slot: Int, _ context: inout RoomContext
    ) throws(ReplyError) {
        if let text = throttle(slot, context) { throw .http(429, text) }
        guard let user = self[slot].identity?.user else {
            throw .http(401, "guests cannot call methods; connect with a token")
        }
        guard let data = JSONSlice(validating: command.data), data.isObject else {
            throw .http(400, "data must be a JSON object")
        }
        let method = command.method
        if var request = try Self.poolRequest(method, data) {
            request.region = self[slot].identity?.region ?? 0
            context.effects.poolCalls.append(
                .init(slot: UInt32(slot), commandID: command.id, request: request, user: user))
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
            call(request, .viewer(self[slot].ref, commandID: command.id, .rpc), &context)
        }
    }

    private func roomCall(
        _ method: WireText, _ data: JSONSlice, _ user: RoomUser, _ slot: Int,
        _ context: inout RoomContext
    ) throws(ReplyError) -> RoomCall {
        if method.equals("room.members") {
            let cursor = data["cursor"]?.text?.isEmpty == true ? 0 : try Self.number(data, "cursor")
            let count = try Self.number(data, "count", 1...UInt64(RoomLimits.pageEntries)) ?? 100
            return .visit(
                try room(in: data, slot), .members(cursor: cursor ?? 0, count: UInt32(count)))
        }
        guard method.equals("dm.send") else {
            throw .http(
                404,
                "no such method; there are rain.grab, stock.reserve, order.cancel, room.like, "
                    + "room.members and dm.send")
        }
        guard let recipient = data["to"]?.idBytes.flatMap(RoomUser.init) else {
            throw .http(400, "to must name a user: \(UserName.rule)")
        }
        guard let text = Self.chatText(data) else { throw .http(400, Self.textRule) }
        return .direct(
            from: user, to: recipient, request: try Self.requestHash(data),
            text: try Self.filtered(text, &context))
    }

    private func room(in data: JSONSlice, _ slot: Int) throws(ReplyError) -> RoomID {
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
    private static func requestHash(_ data: JSONSlice) throws(ReplyError) -> UInt64 {
        guard let key = data["key"] else { return 0 }
        let hash = key.text?.withBytes { RequestID.hash($0) }
        guard let hash else { throw .http(400, "key must be a string of \(RequestID.rule)") }
        return hash
    }

    private static func number(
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
