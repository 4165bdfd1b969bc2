import EdgeMemory
import EdgeTypes

/// Where the book keeps the text of an order's user, 12 bytes.
@usableFromInline
struct UserTextRecord: BitwiseCopyable {
    /// The order's position in the log.
    var order: UInt32
    /// The text's first word in the book's `texts`.
    var text: UInt32
    var count: UInt8
}

/// The ids of text users, which `ORDER.INFO` shows. Orders of numeric users take no room here.
extension StockBook {
    /// True if an order that is not archived belongs to a text user. O(slices).
    public var hasTextUsers: Bool {
        (0..<slices.count).contains { slices[$0].hasTextUsers && !slices[$0].isArchived }
    }

    /// The user of an order; nil if there is no such order here. O(log orders of text users).
    public func userName(of order: OrderID) -> UserName? {
        position(order).map { userText($0).map(UserName.text) ?? .number(orders[$0].user) }
    }

    /// The text of the user of the order at a position; nil for a numeric user.
    func userText(_ position: Int) -> UserText? {
        guard orders[position].hasUserText else { return nil }
        var (low, high) = (0, userTexts.count)
        while low < high {
            let middle = (low + high) / 2
            if Int(userTexts[middle].order) < position { low = middle + 1 } else { high = middle }
        }
        let record = userTexts[low]
        precondition(Int(record.order) == position)
        let count = Int(record.count)
        var words = InlineArray<16, UInt64>(repeating: 0)
        for index in 0..<((count + 7) / 8) {
            words[index] = texts[Int(record.text) + index].littleEndian
        }
        // SAFETY: `words` holds 128 bytes, and no text is longer.
        return withUnsafeBytes(of: words) {
            UserText(UnsafeRawBufferPointer(rebasing: $0[..<count]))
        }
    }

    /// Records the text of the user of the order that was added last.
    @usableFromInline
    mutating func addUserText(_ text: UserText) {
        let position = orders.count - 1
        userTexts.append(
            UserTextRecord(
                order: UInt32(position), text: UInt32(texts.count), count: UInt8(text.count)))
        for index in 0..<text.wordCount { texts.append(text.word(index)) }
        orders[position].hasUserText = true
        let slot = Int(orders[position].slot)
        slices[slot].hasTextUsers = true
        slices[slot].idBytes += 1 + text.count
    }
}
