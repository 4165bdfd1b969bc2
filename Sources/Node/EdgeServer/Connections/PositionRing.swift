/// What a protocol needs to encode a reply, by the position of its request.
///
/// An item stays until its reply is released, since a held reply may have to be encoded again.
struct PositionRing<Item> {
    /// Empty, or a power of two.
    private var items: [Item] = []

    /// - Precondition: `set` was called for the position, and it has not been released since.
    @inline(__always)
    subscript(position: UInt32) -> Item {
        get { items[Int(position) & (items.count - 1)] }
        set { items[Int(position) & (items.count - 1)] = newValue }
    }

    /// - Parameter oldest: the first position whose item is still needed.
    @inline(__always)
    mutating func set(_ item: Item, at position: UInt32, oldest: UInt32) {
        if Int(position &- oldest) >= items.count { grow(item, oldest, count: position &- oldest) }
        self[position] = item
    }

    private mutating func grow(_ filler: Item, _ oldest: UInt32, count: UInt32) {
        var size = max(4, items.count)
        while size <= Int(count) { size *= 2 }
        var larger = [Item](repeating: filler, count: size)
        for offset in 0..<UInt32(items.count) {
            larger[Int(oldest &+ offset) & (size - 1)] = self[oldest &+ offset]
        }
        items = larger
    }
}
