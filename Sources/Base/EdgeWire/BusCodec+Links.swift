public import EdgeMemory
public import EdgeTypes

/// The messages with which nodes check their links.
///
///     probe   1 … 3 zero   8 zeros, any multiple of eight
///     links   1 … 3 zero   8 steady   9 sidelined   10 nodes (u16)   12 count (u16)
///             14 the unreached nodes (u16 each)
extension BusCodec {
    /// - Precondition: `padding` is a multiple of eight, and at most `BusLimits.attachedBytes`.
    public static func encodeProbe(padding: Int, into sink: inout ByteSink) {
        precondition(padding % 8 == 0)
        var filler = begin(.probe, 0, 0, fields: padding, into: &sink)
        for _ in 0..<(padding / 8) { filler.integer(UInt64(0)) }
    }

    public static func encode(_ report: LinkReport, into sink: inout ByteSink) {
        var filler = begin(.links, 0, 0, fields: 6 + 2 * report.unreached.count, into: &sink)
        filler.integer(UInt8(report.isSteady ? 1 : 0))
        filler.integer(UInt8(report.isSidelined ? 1 : 0))
        filler.integer(report.nodes)
        filler.integer(UInt16(report.unreached.count))
        for node in report.unreached { filler.integer(node) }
        filler.pad()
    }

    /// Reads a whole `probe` or `links` message; nil if it is malformed.
    static func readLinks(_ kind: BusKind, _ bytes: UnsafeRawBufferPointer) -> BusMessage? {
        guard bytes[1..<4].allSatisfy({ $0 == 0 }) else { return nil }
        if kind == .probe {
            let padding = bytes[BusFrame.headBytes...]
            return padding.allSatisfy { $0 == 0 } ? .probe(padding: padding.count) : nil
        }
        var reader = JournalFieldReader(bytes, offset: BusFrame.headBytes)
        let isSteady = reader.flag()
        let isSidelined = reader.flag()
        let nodes = reader.integer(UInt16.self)
        let count = reader.integer(UInt16.self)
        guard Int(nodes) <= Limits.nodes, count <= nodes else { return nil }
        var unreached: [UInt16] = []
        for _ in 0..<count {
            let node = reader.integer(UInt16.self)
            guard node < nodes else { return nil }
            if let before = unreached.last, before >= node { return nil }
            unreached.append(node)
        }
        guard reader.finish() else { return nil }
        return .links(
            LinkReport(
                nodes: nodes, unreached: unreached, isSteady: isSteady, isSidelined: isSidelined))
    }
}
