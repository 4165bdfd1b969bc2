/// A dictionary whose entries keep their slot while they exist, and are visited in slot order.
///
/// The order depends only on the sequence of inserts and removals, so it is the same in every
/// process. Lookup, insert and removal are O(1).
struct SlotMap<Key: Hashable, Value> {
    private var index: [Key: Int32] = [:]
    private var keys: [Key?] = []
    private var values: [Value?] = []
    private var free: [Int32] = []

    var count: Int { index.count }
    var isEmpty: Bool { index.isEmpty }
    /// Every slot, used or free.
    var slots: Range<Int> { keys.indices }

    func slot(of key: Key) -> Int? { index[key].map(Int.init) }

    func isUsed(_ slot: Int) -> Bool { slot < keys.count && keys[slot] != nil }

    /// - Precondition: the slot is in use.
    func key(at slot: Int) -> Key { keys[slot]! }

    /// - Precondition: the slot is in use.
    subscript(slot: Int) -> Value {
        _read {
            precondition(isUsed(slot))
            // Unwrapping would copy the whole value, even to read one field.
            // SAFETY: an optional begins with its value, and the array is kept until the read ends.
            let first = values.withUnsafeBufferPointer { $0.baseAddress! }
            defer { withExtendedLifetime(values) {} }
            yield UnsafeRawPointer(first + slot).assumingMemoryBound(to: Value.self).pointee
        }
        _modify { yield &values[slot]! }
    }

    /// The key's slot. A new key gets the value that `make` returns.
    mutating func slot(of key: Key, orInsert make: () -> Value) -> Int {
        if let known = slot(of: key) { return known }
        let slot = free.popLast().map(Int.init) ?? keys.count
        if slot == keys.count {
            keys.append(nil)
            values.append(nil)
        }
        keys[slot] = key
        values[slot] = make()
        index[key] = Int32(slot)
        return slot
    }

    /// - Precondition: the slot is in use.
    mutating func remove(at slot: Int) {
        index[key(at: slot)] = nil
        keys[slot] = nil
        values[slot] = nil
        free.append(Int32(slot))
    }
}
