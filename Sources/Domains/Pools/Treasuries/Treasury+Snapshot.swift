import EdgeMemory
import EdgeTypes

/// Encodes and decodes a treasury, little-endian. The caller stores the definition, the control and
/// the seat separately.
extension Treasury {
    /// In the byte of flags: the events follow it.
    private static let eventsFlag: UInt8 = 4
    /// In the byte of flags: the doubtful units follow the events.
    private static let doubtFlag: UInt8 = 8
    /// In the byte of flags: the shows that have paused the pool follow the doubtful units.
    private static let showsFlag: UInt8 = 16
    private var hasCorrectionLog: Bool { !corrections.isEmpty || pendingUnits > 0 }
    /// In the count of operators' requests: the corrections and the pending units follow them.
    private static let correctionLogFlag: UInt32 = 1 << 31

    public func write(into sink: inout ByteSink) {
        sink.append(integer: createdMs)
        sink.append(integer: funded)
        sink.append(integer: returned)
        let flags = UInt8((isClosed ? 1 : 0) | (owesTotals ? 2 : 0))
        let doubt = doubtfulUnits > 0 ? Self.doubtFlag : 0
        let paused = shows.rooms.isEmpty ? 0 : Self.showsFlag
        sink.append(integer: flags | doubt | paused | (events.isEmpty ? 0 : Self.eventsFlag))
        if !events.isEmpty { sink.append(integer: UInt32(events.count)) }
        for event in events {
            sink.append(integer: event.head)
            sink.append(integer: event.timeMs)
        }
        if doubtfulUnits > 0 { sink.append(integer: doubtfulUnits) }
        if paused != 0 { shows.write(into: &sink) }
        for part in parts {
            sink.append(integer: part.soldOut.epoch)
            sink.append(integer: part.soldOut.generation)
            sink.append(integer: part.soldOut.written)
            RainSlice.write(Array(part.unallotted.all), into: &sink)
        }
        sink.append(
            integer: UInt32(operatorRequests.count)
                | (hasCorrectionLog ? Self.correctionLogFlag : 0))
        for request in operatorRequests {
            sink.append(integer: request.hash)
            sink.append(integer: request.value)
        }
        if hasCorrectionLog {
            corrections.write(into: &sink)
            sink.append(integer: pendingUnits)
        }
        for link in links {
            sink.append(integer: link.allotmentNumber)
            sink.append(integer: link.returnNumber)
            sink.append(integer: link.leased)
            sink.append(integer: UInt8(link.isFinal ? 1 : 0))
            sink.append(integer: UInt32(link.inFlight.count))
            for transfer in link.inFlight {
                sink.append(integer: transfer.number)
                RainSlice.write(transfer.ranges, into: &sink)
            }
        }
        guard isBranch else { return }
        sink.append(integer: uplink.creditNumber)
        sink.append(integer: uplink.returnNumber)
        RainSlice.write(uplink.lastReturn?.ranges ?? [], into: &sink)
    }

    /// - Throws: if the bytes end early or hold values that are out of range for a treasury.
    public init(
        reading reader: inout SnapshotReader, _ definition: PoolDefinition, pool: PoolKey,
        seat: UInt32, control: PoolControl
    ) throws(SnapshotReader.Truncated) {
        self.init(definition, pool: pool, seat: seat, createdMs: try reader.integer())
        restore(control)
        let funded: Int64 = try reader.integer()
        let returned: Int64 = try reader.integer()
        let closed: UInt8 = try reader.integer()
        // Units of stock may have been withdrawn.
        guard funded >= (definition.kind == .stock ? 0 : self.funded),
            funded <= Limits.unitsPerPool, returned >= 0,
            returned <= funded
        else { throw SnapshotReader.Truncated() }
        restore(funded: funded, returned: returned, isClosed: closed & 1 != 0)
        owesTotals = closed & 2 != 0
        if closed & Self.eventsFlag != 0 { try restoreEvents(&reader) }
        if closed & Self.doubtFlag != 0 { doubtfulUnits = try reader.integer() }
        if closed & Self.showsFlag != 0 { shows = try PausingShows(reading: &reader) }
        guard (0...Limits.unitsPerPool).contains(doubtfulUnits) else {
            throw SnapshotReader.Truncated()
        }
        for part in parts.indices {
            let soldOut = SoldOut(
                part: UInt16(part), epoch: try reader.integer(), generation: try reader.integer(),
                written: try reader.integer())
            guard soldOut.left >= -1, soldOut.generation < .max else {
                throw SnapshotReader.Truncated()
            }
            restore(soldOut, try Self.ranges(&reader), part: part)
        }
        guard unallotted <= funded else { throw SnapshotReader.Truncated() }
        try restoreRequests(&reader)
        var links: [Link] = []
        for slice in 0..<definition.slices {
            let holder = has(slice) ? slice : Holder.branch(beside: slice)
            var link = Link()
            link.allotmentNumber = try reader.integer()
            link.returnNumber = try reader.integer()
            link.leased = try reader.integer()
            guard link.leased >= 0, link.leased <= funded, link.allotmentNumber < .max,
                link.returnNumber < .max
            else { throw SnapshotReader.Truncated() }
            let final: UInt8 = try reader.integer()
            link.isFinal = final != 0
            let count = try reader.count(limit: 1 << 20, itemBytes: 8)
            for _ in 0..<count {
                let number: UInt32 = try reader.integer()
                link.inFlight.append(
                    UnitTransfer(
                        pool: pool, slice: holder, number: number, final: false,
                        ranges: try Self.ranges(&reader)))
            }
            guard has(holder) || (!link.isFinal && count == 0) else {
                throw SnapshotReader.Truncated()
            }
            links.append(link)
        }
        restore(links)
        if isBranch { try restoreUplink(&reader) }
    }

    private mutating func restoreEvents(
        _ reader: inout SnapshotReader
    ) throws(SnapshotReader.Truncated) {
        for _ in 0..<(try reader.count(limit: PoolEvent.mostPerPool + 1, itemBytes: 16)) {
            let head: UInt64 = try reader.integer()
            guard let event = PoolEvent(head: head, timeMs: try reader.integer()) else {
                throw SnapshotReader.Truncated()
            }
            events.append(event)
        }
    }

    private mutating func restoreRequests(
        _ reader: inout SnapshotReader
    ) throws(SnapshotReader.Truncated) {
        let head: UInt32 = try reader.integer()
        let count = head & ~Self.correctionLogFlag
        guard count <= Limits.operatorRequestsPerPool else { throw SnapshotReader.Truncated() }
        for _ in 0..<count {
            let hash: UInt64 = try reader.integer()
            restore(OperatorRequest(hash: hash, value: try reader.integer()))
        }
        guard head != count else { return }
        corrections = try CorrectionLog(reading: &reader)
        pendingUnits = try reader.integer()
        guard definition.kind == .stock, !isBranch,
            (0...(control.takesWithdrawals ? Limits.unitsPerPool : 0)).contains(pendingUnits)
        else { throw SnapshotReader.Truncated() }
    }

    private mutating func restoreUplink(
        _ reader: inout SnapshotReader
    ) throws(SnapshotReader.Truncated) {
        uplink.creditNumber = try reader.integer()
        let last = UnitTransfer(
            pool: pool, slice: seat, number: try reader.integer(), final: isClosed,
            ranges: try Self.ranges(&reader))
        guard uplink.creditNumber < .max, last.number < .max,
            unallotted == parts[ownPart].unallotted.count, !parts.contains(where: \.soldOut.stands),
            !isClosed || holders.allSatisfy({ self[$0].isFinal })
        else { throw SnapshotReader.Truncated() }
        if last.number > 0 { uplink.lastReturn = last }
    }

    private static func ranges(
        _ reader: inout SnapshotReader
    ) throws(SnapshotReader.Truncated) -> [UnitRange] {
        let count = try reader.count(limit: 1 << 20, itemBytes: 16)
        var ranges: [UnitRange] = []
        for _ in 0..<count {
            let start: Int64 = try reader.integer()
            let units: Int64 = try reader.integer()
            guard start >= 0, start <= Limits.unitsPerPool, units >= 0,
                units <= Limits.unitsPerPool
            else { throw SnapshotReader.Truncated() }
            ranges.append(UnitRange(start: start, count: units))
        }
        return ranges
    }
}
