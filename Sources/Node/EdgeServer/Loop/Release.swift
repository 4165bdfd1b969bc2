import EdgeTypes

/// When something may leave: once the journal's entries up to a position are safe, and with whom.
struct Release: Equatable {
    var position: UInt64
    /// See `CommitStream`.
    var stream: UInt8

    static let now = Release(position: 0, stream: CommitStream.disk)

    /// Whether it waits on one of `streams`: bits by their number.
    func isAmong(_ streams: UInt64) -> Bool {
        CommitStream.isAll(stream) || streams & 1 << UInt64(CommitStream.number(stream)) != 0
    }
}

/// Something that waits to leave.
struct Held<Item> {
    var needs: Release
    var item: Item
}

extension Array {
    /// Takes out what may leave, in order.
    mutating func take<Item>(where mayLeave: (Release) -> Bool) -> [Item]
    where Element == Held<Item> {
        var taken: [Item] = []
        var kept = 0
        for index in indices {
            if mayLeave(self[index].needs) {
                if taken.isEmpty { taken.reserveCapacity(Swift.min(count - index, 256)) }
                taken.append(self[index].item)
            } else {
                swapAt(kept, index)
                kept += 1
            }
        }
        removeLast(count - kept)
        return taken
    }
}
