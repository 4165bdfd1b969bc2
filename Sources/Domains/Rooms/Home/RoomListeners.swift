import EdgeMemory
import RoomTypes

/// The nodes that listen to one room: their counts, and the items that they have not been sent yet.
///
/// After a move, the nodes find the new home one by one. So a new home keeps its first items, and
/// gives them to each node that comes from an earlier home.
struct RoomListeners {
    private struct Listener {
        var origin: Origin
        var version: UInt64 = 0
        var session: UInt64 = 0
        var members: UInt32 = 0
        var users: UInt32 = 0
        var likes: UInt64 = 0
        var expiresMs: Int64 = 0
        /// How many items of `unsent` it has had, and the offset after them.
        var sentItems: Int
        var sentOffset: UInt64
        /// The items for one viewer on this node, each with the number of public ones before it.
        var own: [PrivateItem] = []
        var ownBytes = 0
    }

    private struct PrivateItem {
        var place: Int
        var item: LaneItem
    }

    private let room: RoomID
    private let shard: UInt16
    /// Ordered by node. One without members stays until it expires, to outrank late interests.
    private var listeners: [Listener] = []
    /// While it is set, a flush leaves its items in `unsent`, which then begins at `offset`.
    private var kept: (offset: UInt64, bytes: Int, untilMs: Int64)?
    /// How many items of `unsent` every listener has had.
    private var flushedItems = 0
    /// The items for all viewers, the size of those since the last flush, and the position after them.
    private var unsent: [LaneItem] = []
    private var unsentBytes = 0
    private var position: StreamPosition
    private(set) var members: UInt64 = 0
    private(set) var users: UInt64 = 0
    private(set) var likes: UInt64 = 0
    private let passing = PassedByAddress()

    init(_ room: RoomID, shard: UInt16, at position: StreamPosition, nowMs: Int64) {
        (self.room, self.shard, self.position) = (room, shard, position)
        kept = (position.offset, 0, nowMs + RoomTimes.keptItemsMs)
    }

    var count: Int { listeners.count }

    /// The nodes that have members, in order.
    var nodes: [UInt16] { listeners.filter { $0.members > 0 }.map(\.origin.node) }

    /// True if the node has members. O(log nodes).
    func contains(_ node: UInt16) -> Bool { find(node).map { listeners[$0].members > 0 } ?? false }

    private func find(_ node: UInt16) -> Int? {
        let index = place(of: node)
        return index < listeners.count && listeners[index].origin.node == node ? index : nil
    }

    private func place(of node: UInt16) -> Int {
        var (low, high) = (0, listeners.count)
        while low < high {
            let middle = (low + high) / 2
            if listeners[middle].origin.node < node { low = middle + 1 } else { high = middle }
        }
        return low
    }

    // MARK: Counts

    /// Takes a node's counts. Afterwards the node has been sent every event, as its status promises.
    ///
    /// - Returns: false if a later interest of that node has been seen.
    mutating func register(_ interest: Interest, _ context: inout RoomContext) -> Bool {
        // A new home learns the likes from the nodes.
        likes = max(likes, interest.knownLikes)
        let index = place(of: interest.origin.node)
        let fresh = Listener(
            origin: interest.origin, sentItems: unsent.count, sentOffset: position.offset)
        let isNew = find(interest.origin.node) == nil
        if isNew { listeners.insert(fresh, at: index) }
        let isSameProcess = listeners[index].origin == interest.origin
        guard !isSameProcess || listeners[index].version < interest.version else { return false }
        members = members - UInt64(listeners[index].members) + UInt64(interest.members)
        users = users - UInt64(listeners[index].users) + UInt64(interest.users)
        if !isSameProcess || listeners[index].session != interest.session {
            listeners[index] = fresh
            listeners[index].likes = interest.confirmedLikes
        }
        if listeners[index].sentOffset != position.offset { flush(index, &context) }
        likes &+= interest.likes - min(listeners[index].likes, interest.likes)
        listeners[index].version = interest.version
        listeners[index].session = interest.session
        listeners[index].members = interest.members
        listeners[index].users = interest.users
        listeners[index].likes = interest.likes
        listeners[index].expiresMs = context.nowMs + RoomTimes.leaseMs
        // A relay that no home has served has no position, and its viewers have missed nothing.
        if isNew, let kept, interest.wanted.first?.epoch == position.epoch {
            listeners[index].sentItems = 0
            listeners[index].sentOffset = kept.offset
            flush(index, &context)
        }
        return true
    }

    /// Drops the nodes that stopped renewing.
    mutating func expire(nowMs: Int64) {
        if kept != nil { dropFlushed(nowMs: nowMs) }
        for index in listeners.indices.reversed() where listeners[index].expiresMs <= nowMs {
            let gone = listeners.remove(at: index)
            members -= UInt64(gone.members)
            users -= UInt64(gone.users)
        }
    }

    // MARK: Batches

    /// Adds an item. A batch that it fills leaves at once.
    mutating func add(_ item: LaneItem, _ context: inout RoomContext) {
        guard item.lane == .senderOnly else {
            unsent.append(item)
            unsentBytes += item.size
            if item.lane == .event { position.offset += 1 }
            if unsentBytes >= RoomLimits.batchBytes { flush(&context) }
            return
        }
        guard let sender = item.sender, let index = find(sender.node) else { return }
        listeners[index].own.append(PrivateItem(place: unsent.count, item: item))
        listeners[index].ownBytes += item.size
        if listeners[index].ownBytes >= RoomLimits.privateBatchBytes { flush(index, &context) }
    }

    /// Sends one batch to each node that has members.
    mutating func flush(_ context: inout RoomContext) {
        for index in listeners.indices { flush(index, &context) }
        kept?.bytes += unsentBytes
        (flushedItems, unsentBytes) = (unsent.count, 0)
        dropFlushed(nowMs: context.nowMs)
    }

    private mutating func dropFlushed(nowMs: Int64) {
        if let kept, nowMs < kept.untilMs, kept.bytes < RoomLimits.keptItemBytes { return }
        let count = flushedItems
        for index in listeners.indices {
            precondition(listeners[index].sentItems >= count, "a node lacks a flushed item")
            listeners[index].sentItems -= count
            for own in listeners[index].own.indices { listeners[index].own[own].place -= count }
        }
        unsent = Array(unsent[count...])
        (kept, flushedItems) = (nil, 0)
    }

    private mutating func flush(_ index: Int, _ context: inout RoomContext) {
        let listener = listeners[index]
        listeners[index].sentItems = unsent.count
        listeners[index].sentOffset = position.offset
        listeners[index].own = []
        listeners[index].ownBytes = 0
        let items = items(for: listener)
        guard listener.members > 0, !items.isEmpty else { return }
        let batch = RoomBatch(
            room: room, start: StreamPosition(epoch: position.epoch, offset: listener.sentOffset),
            items: items, interest: listener.version)
        context.send(.batch(batch), to: .node(listener.origin.node, key: shard))
    }

    private func items(for listener: Listener) -> [LaneItem] {
        guard listener.sentItems > 0 || !listener.own.isEmpty else { return unsent }
        var (items, next) = ([LaneItem](), listener.sentItems)
        items.reserveCapacity(unsent.count - next + listener.own.count)
        for own in listener.own {
            if next < own.place { items += unsent[next..<own.place] }
            items.append(own.item)
            next = own.place
        }
        items += unsent[next...]
        return items
    }
}
