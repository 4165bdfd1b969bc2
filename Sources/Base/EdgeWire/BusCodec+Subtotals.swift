import EdgeTypes

extension BusCodec {
    static func write(_ subtotal: Subtotal, to sink: inout some JournalFieldSink) {
        sink.integer(subtotal.pool.rawValue)
        sink.integer(subtotal.inquiry)
        for slices in [subtotal.unvisited, subtotal.counted] {
            sink.integer(UInt32(slices.count))
            for slice in slices { sink.integer(slice) }
        }
        write(subtotal.totals, to: &sink)
        sink.integer(subtotal.archivedSlices)
        sink.integer(UInt8(subtotal.draw == nil ? 0 : 1))
        if let draw = subtotal.draw { write(draw, to: &sink) }
    }

    static func readSubtotal(_ reader: inout JournalFieldReader) -> Subtotal {
        var subtotal = Subtotal(
            pool: JournalCodec.readPool(&reader), inquiry: reader.integer(),
            unvisited: readSlices(&reader))
        subtotal.counted = readSlices(&reader)
        subtotal.totals = readTotals(&reader)
        subtotal.archivedSlices = reader.integer()
        if subtotal.archivedSlices > subtotal.counted.count { reader.fail() }
        if reader.flag() { subtotal.draw = readDrawStanding(&reader) }
        return subtotal
    }

    private static func readSlices(_ reader: inout JournalFieldReader) -> [UInt32] {
        let count = Int(reader.integer(UInt32.self))
        if count > Limits.slices { reader.fail() }
        var slices: [UInt32] = []
        while slices.count < count, reader.isIntact { slices.append(reader.integer()) }
        return slices
    }
}
