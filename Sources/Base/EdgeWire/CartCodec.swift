import EdgeMemory
public import EdgeTypes

extension CartItem {
    /// Reads `tea=2,cup=1`.
    public static func list(_ text: UnsafeRawBufferPointer) throws(RESPRefusal) -> [CartItem] {
        let parts = text.split(
            separator: UInt8(ascii: ","), maxSplits: Limits.cartLines,
            omittingEmptySubsequences: false)
        guard parts.count <= Limits.cartLines else {
            throw .argument("a cart has at most \(Limits.cartLines) lines")
        }
        var items: [CartItem] = []
        items.reserveCapacity(parts.count)
        for part in parts {
            guard let sign = part.firstIndex(of: UInt8(ascii: "=")),
                let sku = Text64(UnsafeRawBufferPointer(rebasing: text[part.startIndex..<sign])),
                PoolDraft.isID(sku),
                let quantity = UInt32(String(decoding: part[(sign + 1)...], as: UTF8.self)),
                (1...Limits.unitsPerOrder).contains(quantity)
            else {
                throw .argument(
                    "'\(String(decoding: part.prefix(80), as: UTF8.self))' is not sku=qty with a "
                        + "qty from 1 to \(Limits.unitsPerOrder); write for example tea=2,cup=1")
            }
            let item = CartItem(sku: sku, pool: .of(.stock, sku), quantity: quantity)
            guard !items.contains(where: { $0.pool == item.pool }) else {
                throw .argument("the cart has SKU '\(sku)' twice; add up its quantities")
            }
            items.append(item)
        }
        return items
    }

    /// Reads the amounts of `DUE 5000,9900`.
    public static func amounts(_ text: UnsafeRawBufferPointer) throws(RESPRefusal) -> [Fen] {
        var (amounts, leftFen) = ([Fen](), Limits.amountFen)
        for part in text.split(
            separator: UInt8(ascii: ","), maxSplits: Limits.cartLines,
            omittingEmptySubsequences: false)
        {
            guard let fen = Fen(String(decoding: part, as: UTF8.self)), (0...leftFen).contains(fen)
            else {
                throw .argument(
                    "DUE takes whole fen for each line, such as 5000,9900, and at most "
                        + "\(Limits.amountFen) in all; not "
                        + "'\(String(decoding: part.prefix(80), as: UTF8.self))'")
            }
            amounts.append(fen)
            leftFen -= fen
        }
        return amounts
    }
}

/// The forms of a reservation's options. Each begins with its number among the payloads.
extension BusCodec {
    enum OptionsForm: UInt8 {
        case note = 31
        /// Since protocol 26, a price and a cart's items precede the note.
        case priced = 50
        /// Since protocol 27, `DUE`, `REPLACES` and `TAGS` follow the items, each behind a flag.
        case full = 52

        init(_ options: ReserveOptions) {
            if options.hasDue || options.replaces != nil || options.tags != nil {
                self = .full
            } else {
                self = options.priceFen == nil && options.items.isEmpty ? .note : .priced
            }
        }
    }

    /// Writes what a reservation's options have besides their note.
    static func write(_ options: ReserveOptions, to sink: inout some JournalFieldSink) {
        let form = OptionsForm(options)
        sink.integer(form.rawValue)
        guard form != .note else { return }
        sink.integer(options.priceFen ?? -1)
        sink.integer(UInt8(options.items.count))
        for item in options.items {
            sink.text(item.sku)
            sink.integer(item.quantity)
        }
        guard form == .full else { return }
        sink.integer(UInt8(options.hasDue ? 1 : 0))
        for item in options.items where options.hasDue { sink.integer(item.dueFen ?? 0) }
        sink.integer(UInt8(options.replaces == nil ? 0 : 1))
        if let cart = options.replaces { sink.integer(cart.rawValue) }
        sink.integer(UInt8(options.tags == nil ? 0 : 1))
        guard let tags = options.tags else { return }
        sink.integer(UInt8(tags.count))
        for index in 0..<tags.count { sink.integer(tags[index]) }
    }

    static func readOptions(_ form: OptionsForm, _ reader: inout JournalFieldReader) -> Payload? {
        let priceFen: Fen = form == .note ? -1 : reader.integer()
        var items: [CartItem] = []
        for _ in 0..<(form == .note ? 0 : reader.integer(UInt8.self)) {
            let sku = reader.text()
            let item = CartItem(sku: sku, pool: .of(.stock, sku), quantity: reader.integer())
            guard !items.contains(where: { $0.pool == item.pool }) else { return nil }
            items.append(item)
        }
        if form == .full, reader.flag() {
            if items.isEmpty { return nil }
            for line in items.indices {
                let fen = reader.integer(Fen.self)
                guard (0...Limits.amountFen).contains(fen) else { return nil }
                items[line].dueFen = fen
            }
        }
        let replaces = form == .full && reader.flag() ? OrderID(rawValue: reader.integer()) : nil
        var tags: UserTags?
        if form == .full, reader.flag() {
            let count = Int(reader.integer(UInt8.self))
            guard count <= UserTags.capacity else { return nil }
            tags = UserTags()
            for _ in 0..<count { tags?.append(hash: reader.integer()) }
        }
        guard priceFen >= -1, items.count <= Limits.cartLines,
            let noted = JournalCodec.readNoted(&reader),
            let options = ReserveOptions(
                note: noted.note, priceFen: priceFen < 0 ? nil : priceFen, items: items,
                replaces: replaces, tags: tags), OptionsForm(options) == form
        else { return nil }
        return .options(options, noted.user, noted.trace)
    }
}
