import EdgeMemory
import EdgeTypes
import RoomTypes

/// Which nodes hold each user's connections, for the shards that one event loop leads. Direct
/// messages and notices go to those nodes and to no others.
struct UserDirectory {
    private struct Holding {
        var node: UInt16
        var connections: UInt32
    }

    /// One node's registration in one shard.
    private struct Lease {
        var origin: Origin
        var digest: UInt64 = 0
        var expiresMs: Int64 = 0
    }

    private struct Shard {
        var users = SlotMap<RoomUser, [Holding]>()
        var leases: [Lease] = []

        /// Renews the node's lease and returns its index. A new process replaces the old one.
        mutating func renew(_ origin: Origin, nowMs: Int64) -> Int {
            var index = leases.firstIndex { $0.origin.node == origin.node }
            if let known = index, leases[known].origin != origin {
                drop(known)
                index = nil
            }
            if index == nil { leases.append(Lease(origin: origin)) }
            let lease = index ?? leases.count - 1
            leases[lease].expiresMs = nowMs + RoomTimes.leaseMs
            return lease
        }

        /// Forgets a node and its users. O(users of the shard).
        mutating func drop(_ lease: Int) {
            let node = leases.remove(at: lease).origin.node
            for slot in users.slots where users.isUsed(slot) {
                users[slot].removeAll { $0.node == node }
                if users[slot].isEmpty { users.remove(at: slot) }
            }
        }

        /// - Returns: true if the user has more connections than before.
        mutating func set(_ user: RoomUser, connections: UInt32, lease: Int) -> Bool {
            let node = leases[lease].origin.node
            let slot = users.slot(of: user) { [] }
            let before = users[slot].first { $0.node == node }?.connections ?? 0
            leases[lease].digest ^=
                LocalUsers.digest(user, connections: Int(before))
                ^ LocalUsers.digest(user, connections: Int(connections))
            users[slot].removeAll { $0.node == node }
            if connections > 0 { users[slot].append(Holding(node: node, connections: connections)) }
            if users[slot].isEmpty { users.remove(at: slot) }
            return connections > before
        }
    }

    private var shards = SlotMap<ShardID, Shard>()
    private var directRates: UserBuckets

    /// The direct messages that this loop's users have sent, until they have a verdict.
    var review: ChatReview<DirectMessage>?
    var barred = BarredSenders()

    init(_ settings: RoomSettings) {
        review = settings.review.map(ChatReview.ofDirectMessages)
        directRates = UserBuckets(settings.directRate, users: RoomLimits.ratedUsers)
    }

    var isEmpty: Bool { shards.isEmpty && barred.count == 0 }

    // MARK: Registrations

    /// - Returns: true if the user has a new connection.
    mutating func set(
        _ user: RoomUser, connections: UInt32, at origin: Origin, admit: Caller?,
        _ context: inout RoomContext
    ) -> Bool {
        let shard = shards.slot(of: user.shard(of: context.place.shards)) { Shard() }
        let lease = shards[shard].renew(origin, nowMs: context.nowMs)
        let isMore = shards[shard].set(user, connections: connections, lease: lease)
        if let admit {
            context.reply(.connections(Self.total(holdings(of: user, context.place))), to: admit)
        }
        return isMore || admit != nil
    }

    mutating func check(
        digest: UInt64, of id: ShardID, at origin: Origin, _ context: inout RoomContext
    ) {
        let shard = shards.slot(of: id) { Shard() }
        let lease = shards[shard].renew(origin, nowMs: context.nowMs)
        guard shards[shard].leases[lease].digest != digest else { return }
        shards[shard].drop(lease)
        context.send(.resendUsers(id), to: .node(origin.node, key: id))
    }

    mutating func housekeep(nowMs: Int64) {
        barred.housekeep(nowMs: nowMs)
        for slot in shards.slots where shards.isUsed(slot) {
            while let lease = shards[slot].leases.firstIndex(where: { $0.expiresMs <= nowMs }) {
                shards[slot].drop(lease)
            }
            if shards[slot].leases.isEmpty { shards.remove(at: slot) }
        }
    }

    /// Forgets the shards that this node has stopped leading.
    mutating func forget(_ lost: Set<ShardID>) {
        for slot in shards.slots where shards.isUsed(slot) && lost.contains(shards.key(at: slot)) {
            shards.remove(at: slot)
        }
    }

    // MARK: Calls

    /// Applies the sender's rate limit, and passes the message to the recipient's directory.
    mutating func direct(
        from sender: RoomUser, to recipient: RoomUser, request: UInt64, text: [UInt8],
        _ details: MessageDetails,
        _ caller: Caller, _ context: inout RoomContext
    ) {
        let waitMs = directRates.take(sender.key, nowMs: context.nowMs)
        guard waitMs == 0 else {
            return context.reply(
                .failure(.throttled, "too many direct messages; wait \(waitMs) ms"), to: caller)
        }
        let message = DirectMessage(
            sender: sender, recipient: recipient, request: request, text: text, details: details,
            shieldedRooms: barred.rooms(barring: sender))
        guard review != nil else { return message.deliver(caller, &context) }
        review?.hold(message, caller, &context)
    }

    func isConnected(_ user: RoomUser, _ place: RoomPlace) -> Bool {
        !holdings(of: user, place).isEmpty
    }

    /// - Returns: the number of the user's connections.
    func perform(_ action: UserAction, for user: RoomUser, _ context: inout RoomContext) -> UInt32 {
        let holdings = holdings(of: user, context.place)
        for holding in holdings {
            context.send(.toUser(user, action), to: context.connections(of: user, on: holding.node))
        }
        return Self.total(holdings)
    }

    func info(_ user: RoomUser, unacknowledged: Int, _ place: RoomPlace) -> RoomResult {
        let holdings = holdings(of: user, place)
        return .userInfo(
            connections: Self.total(holdings), nodes: UInt32(holdings.count),
            unacknowledged: UInt32(unacknowledged))
    }

    private func holdings(of user: RoomUser, _ place: RoomPlace) -> [Holding] {
        guard let shard = shards.slot(of: user.shard(of: place.shards)),
            let slot = shards[shard].users.slot(of: user)
        else { return [] }
        return shards[shard].users[slot]
    }

    private static func total(_ holdings: [Holding]) -> UInt32 {
        holdings.reduce(0) { $0 &+ $1.connections }
    }
}
