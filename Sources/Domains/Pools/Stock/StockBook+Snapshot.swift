import EdgeMemory
import EdgeTypes
import EdgeWire

/// Why a snapshot was not loaded.
public enum StockSnapshotError: Error, Equatable {
    case truncated
    /// The bytes are not a snapshot of a stock book.
    case foreign
    /// Written by a later version of this program.
    case unsupportedVersion(UInt32)
    case damaged
    /// The snapshot is well-formed but breaks an invariant, which the text names.
    case inconsistent(String)
}

/// The snapshot format of a book, little-endian. It stores journaled state but no derived data.
///
///     magic version shard time  slices orders ledger (counts)
///     version 3: the next order's number, and `touchedFloor`
///     slice:   definition, number, control, credited held returned quarantined retired,
///              quarantines, credit and return numbers, last return, flags
///              version 3: the sequence and time of its last entry; if it is archived, also the
///              totals of its orders: units sold, fen paid, refunded and ordered
///              version 6: a flag, then the altered price and hold, and the former prices
///     version 6: the number of extensions; of each, its order's number, request and length
///     order:   user expires request slot quantity restocked state          (33 bytes)
///              version 3: its number                                       (41 bytes)
///              version 4: then, if the state has `userTextFlag`, the length and text of its user
///              with `lineFlag`, the user follows the order's place in its cart and the cart's length,
///              and with `dueFlag` what is due for it
///     ledger:  kind order fen restocked length id                          (16 bytes and the id)
///              version 5: a settlement ends with the length and id of its payment
///     hash of all bytes before
///
/// Version 6 adds altered prices and extended holds, version 5 adds settlements of refused
/// payments, and version 4 adds orders of text users. Each is written only if the book has such
/// records. Version 2 is only read. No version stores archived orders, and a ledger record names its
/// order by the index among the stored orders.
enum StockSnapshot {
    static let magic: UInt32 = 0x4253_5044  // "DPSB"
    static let version: UInt32 = 3
    static let textUsersVersion: UInt32 = 4
    static let settlementsVersion: UInt32 = 5
    static let correctionsVersion: UInt32 = 6
    static let userTextFlag: UInt8 = 0x80
    static let lineFlag: UInt8 = 0x40
    static let dueFlag: UInt8 = 0x20
    /// The format without archived slices, last-entry times and order numbers.
    static let plainVersion: UInt32 = 2
    static let salt: UInt64 = 0x7374_6f63_6b73
    static let sealedFlag: UInt8 = 1
    static let quarantinedFlag: UInt8 = 2
    static let finalReturnFlag: UInt8 = 4
    static let archivedFlag: UInt8 = 8
    static let drainsFlag: UInt8 = 16
    static let withholdsFlag: UInt8 = 32
    static let givesBackFlag: UInt8 = 64
    static let madeFreeFlag: UInt8 = 128
    /// The size of a ledger record without its id.
    static let ledgerBytes = 16

    /// The size of an order without its user's text.
    static let orderBytes = 41
}

extension StockBook {
    /// True if a slice's price or hold was altered, or an open order was extended. O(slices).
    public var hasCorrections: Bool {
        !extensions.isEmpty || (0..<slices.count).contains { slices[$0].hasOffer }
    }

    /// Appends the part of the snapshot that precedes the orders. O(slices).
    func writeHead(slots: [Int], into sink: inout ByteSink) {
        sink.append(integer: StockSnapshot.magic)
        var version = hasTextUsers ? StockSnapshot.textUsersVersion : StockSnapshot.version
        if hasSettlements { version = StockSnapshot.settlementsVersion }
        let hasCorrections = hasCorrections
        if hasCorrections { version = StockSnapshot.correctionsVersion }
        sink.append(integer: version)
        sink.append(integer: shard)
        sink.append(integer: timeMs)
        sink.append(integer: UInt32(slots.count))
        sink.append(integer: UInt32(orders.count - archivedCount))
        sink.append(integer: UInt32(ledger.count - archivedLedger))
        sink.append(integer: nextNumber)
        sink.append(integer: snapshotFloor)
        for slot in slots {
            write(slice: slot, into: &sink)
            if hasCorrections { writeOffer(of: slot, into: &sink) }
        }
        if hasCorrections { writeExtensions(into: &sink) }
    }

    private func write(slice slot: Int, into sink: inout ByteSink) {
        let slice = slices[slot]
        Self.write(definition(slot: slot), into: &sink)
        sink.append(integer: slice.slice)
        sink.append(integer: slice.version)
        sink.append(integer: slice.opensMs)
        sink.append(integer: slice.closesMs)
        sink.append(integer: slice.limit)
        sink.append(integer: UInt8(slice.isPaused ? 1 : 0))
        sink.append(integer: UInt8(slice.isClosing ? 1 : 0))
        if definition(slot: slot).keepsEveryEntry {
            sink.append(integer: slice.drawClock.shiftMs)
            sink.append(integer: slice.drawClock.pausedAtMs)
            sink.append(integer: UInt8(slice.drawClock.wasStopped ? 1 : 0))
        }
        sink.append(integer: slice.credited)
        sink.append(integer: slice.held)
        sink.append(integer: slice.returned)
        sink.append(integer: slice.quarantined)
        sink.append(integer: slice.retired)
        sink.append(integer: slice.quarantines)
        sink.append(integer: slice.creditNumber)
        sink.append(integer: slice.returnNumber)
        sink.append(integer: slice.lastReturnUnits)
        var flags: UInt8 = 0
        if slice.isSealed { flags |= StockSnapshot.sealedFlag }
        if slice.isQuarantined { flags |= StockSnapshot.quarantinedFlag }
        if slice.lastReturnWasFinal { flags |= StockSnapshot.finalReturnFlag }
        if slice.drains { flags |= StockSnapshot.drainsFlag }
        if slice.givesBack { flags |= StockSnapshot.givesBackFlag }
        if slice.withholds { flags |= StockSnapshot.withholdsFlag }
        if slice.wasMadeFree { flags |= StockSnapshot.madeFreeFlag }
        if slice.isArchived {
            flags |= StockSnapshot.archivedFlag
        }
        sink.append(integer: flags)
        sink.append(integer: slice.touchedAt)
        sink.append(integer: slice.touchedMs)
        guard flags & StockSnapshot.archivedFlag != 0 else { return }
        sink.append(integer: slice.sold)
        sink.append(integer: slice.paidFen)
        sink.append(integer: slice.refundedFen)
        sink.append(integer: slice.orderedFen)
    }

    private static func write(_ definition: PoolDefinition, into sink: inout ByteSink) {
        write(definition.name, into: &sink)
        sink.append(integer: definition.units)
        sink.append(integer: definition.amountFen)
        sink.append(integer: definition.minFen)
        sink.append(integer: definition.maxFen)
        sink.append(integer: definition.holdMs)
        sink.append(integer: definition.slices)
        sink.append(integer: RegionsByte(definition).rawValue)
        for region in definition.regions {
            write(region.name, into: &sink)
            sink.append(integer: region.weight)
        }
        for region in definition.sliceRegions { sink.append(integer: region) }
        write(definition.seed, into: &sink)
        let (tag, room) = (definition.eligibility.tag, definition.eligibility.room)
        var flags: UInt8 = definition.seedWasGiven ? 1 : 0
        if !tag.isEmpty { flags |= StockSnapshot.tagFlag }
        if !room.isEmpty { flags |= StockSnapshot.roomFlag }
        if definition.needsDraws { flags |= StockSnapshot.rulesFlag }
        if definition.layout != nil { flags |= StockSnapshot.layoutFlag }
        flags |= (definition.flaggedRegionRule.rawValue << StockSnapshot.regionRuleShift)
        sink.append(integer: flags)
        if !tag.isEmpty { write(Text64(tag), into: &sink) }
        if !room.isEmpty { write(Text64(room), into: &sink) }
        if definition.needsDraws { writeRules(of: definition, into: &sink) }
        if let layout = definition.layout { write(blob: layout.storedBytes, into: &sink) }
        write(definition.commitment, into: &sink)
        sink.append(integer: DurabilityByte(definition).rawValue)
        sink.append(integer: definition.initial.opensMs)
        sink.append(integer: definition.initial.closesMs)
        sink.append(integer: definition.initial.limit)
        if definition.hasOptionBlock { write(blob: OptionBlock.bytes(of: definition), into: &sink) }
    }

    private static func write(blob: [UInt8], into sink: inout ByteSink) {
        sink.append(integer: UInt16(blob.count))
        blob.withUnsafeBytes { sink.append($0) }
    }

    private static func writeRules(of definition: PoolDefinition, into sink: inout ByteSink) {
        for text in [definition.eligibility.excludedTag, definition.group?.name ?? ""] {
            sink.append(integer: UInt8(text.isEmpty ? 0 : 1))
            if !text.isEmpty { write(Text64(text), into: &sink) }
        }
        if let group = definition.group { sink.append(integer: group.generation) }
        sink.append(integer: definition.draw?.formatTag ?? 0)
        if let draw = definition.draw {
            for number in [draw.roundMs, draw.rounds, draw.createdMs] {
                sink.append(integer: number)
            }
        }
        sink.append(integer: UInt8(definition.userSecret == nil ? 0 : 1))
        if let secret = definition.userSecret { write(secret, into: &sink) }
    }

    private static func write(_ bits: Bits256, into sink: inout ByteSink) {
        sink.append(integer: bits.words.0)
        sink.append(integer: bits.words.1)
        sink.append(integer: bits.words.2)
        sink.append(integer: bits.words.3)
    }

    private static func write(_ text: Text64, into sink: inout ByteSink) {
        sink.append(integer: text.count)
        for index in 0..<Int(text.count) { sink.append(integer: text.byte(index)) }
    }

    func write(
        order position: Int, slot: UInt32, _ status: OrderStatus, expiresMs: UnixMs,
        into sink: inout ByteSink
    ) {
        let record = orders[position]
        let region = sink.extend(by: StockSnapshot.orderBytes)
        region.storeBytes(of: record.user.littleEndian, toByteOffset: 0, as: UInt64.self)
        region.storeBytes(of: expiresMs.littleEndian, toByteOffset: 8, as: Int64.self)
        region.storeBytes(of: record.requestHash.littleEndian, toByteOffset: 16, as: UInt64.self)
        region.storeBytes(of: slot.littleEndian, toByteOffset: 24, as: UInt32.self)
        region.storeBytes(of: record.quantity.littleEndian, toByteOffset: 28, as: UInt16.self)
        region.storeBytes(of: status.restocked.littleEndian, toByteOffset: 30, as: UInt16.self)
        var state = status.state.rawValue | (record.hasUserText ? StockSnapshot.userTextFlag : 0)
        if record.lineCount > 0 { state |= StockSnapshot.lineFlag }
        if record.hasDue { state |= StockSnapshot.dueFlag }
        region.storeBytes(of: state, toByteOffset: 32, as: UInt8.self)
        region.storeBytes(of: number(position).littleEndian, toByteOffset: 33, as: UInt64.self)
        if let line = record.line {
            sink.append(integer: line.index)
            sink.append(integer: line.count)
            if let fen = dueFen(ofLine: position) { sink.append(integer: fen) }
        }
        guard let text = userText(position) else { return }
        sink.append(integer: UInt8(text.count))
        text.withBytes { sink.append($0) }
    }

    func write(_ record: LedgerRecord, ofOrder place: UInt32, into sink: inout ByteSink) {
        let restocked = record.kind == .refund ? record.restocked : 0
        let region = sink.extend(by: StockSnapshot.ledgerBytes + Int(record.textCount))
        region.storeBytes(of: record.kind.rawValue, toByteOffset: 0, as: UInt8.self)
        region.storeBytes(of: place.littleEndian, toByteOffset: 1, as: UInt32.self)
        region.storeBytes(of: record.amountFen.littleEndian, toByteOffset: 5, as: Int64.self)
        region.storeBytes(of: restocked.littleEndian, toByteOffset: 13, as: UInt16.self)
        region.storeBytes(of: record.textCount, toByteOffset: 15, as: UInt8.self)
        for index in 0..<Int(record.textCount) {
            let word = texts[Int(record.text) + (index >> 3)]
            region[StockSnapshot.ledgerBytes + index] =
                UInt8(truncatingIfNeeded: word >> (UInt64(index & 7) * 8))
        }
        if record.kind == .settlement { Self.write(text(ledger[Int(record.link)]), into: &sink) }
    }
}

extension StockSnapshot {
    /// Beside a definition's `seedWasGiven`: the texts of its `Eligibility` that follow.
    static let tagFlag: UInt8 = 2
    static let roomFlag: UInt8 = 4
    /// Its excluded tag, group, draw and `userSecret` follow those.
    static let rulesFlag: UInt8 = 8
    static let layoutFlag: UInt8 = 16
    /// The bits from this one on hold the `RegionRule`.
    static let regionRuleShift: UInt8 = 5
}
