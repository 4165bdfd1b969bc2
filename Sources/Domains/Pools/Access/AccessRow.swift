import EdgeMachine
import EdgeTypes

/// Stands for a user in the list of revocations and bans. It is stored, so it must never change.
public struct AccessKey: Hashable, Sendable {
    /// The records of the user contain these bits.
    public let bits: Int64

    init(bits: Int64) { self.bits = bits }

    public init(number: UserID) {
        bits = Int64(bitPattern: SipHash(k0: 0x6163_6365_7373, k1: 1)(number))
    }

    public init(text: borrowing UserText) {
        bits = Int64(bitPattern: SipHash(k0: 0x6163_6365_7373, k1: 2)(text))
    }

    public init(_ user: UserName) {
        switch user {
        case .number(let number): self.init(number: number)
        case .text(let text): self.init(text: text)
        }
    }
}

/// One user's revocation and ban.
struct AccessRow: NamedRow {
    static let never: UnixMs = 1 << 61

    /// The bits of the `AccessKey`.
    let name: Int64
    /// Grows with each change of any row.
    var version: Int64 = 0
    /// Tokens that were issued before this time are revoked, and all have expired by `keptUntilMs`.
    var revokedMs: UnixMs = 0
    var keptUntilMs: UnixMs = 0
    var bannedMs: UnixMs = 0
    var bannedUntilMs: UnixMs = 0
    /// Only a ban keeps the user's id, for the listing.
    var id: [UInt8] = []

    var endMs: UnixMs { max(keptUntilMs, bannedUntilMs) }
    var encodedBytes: Int { 50 + id.count }

    func write(to writer: inout FieldWriter) {
        for number in [name, version, revokedMs, keptUntilMs, bannedMs, bannedUntilMs] {
            writer.put(number)
        }
        writer.put(blob: id)
    }
}

extension AccessRow {
    init(reading reader: inout FieldReader) {
        self.init(
            name: Int64(bitPattern: reader.bits()), version: reader.integer(),
            revokedMs: reader.integer(),
            keptUntilMs: reader.integer(), bannedMs: reader.integer(),
            bannedUntilMs: reader.integer(), id: reader.blob())
    }
}

/// Slots of a table, in the order of their rows' versions.
struct VersionIndex: Sendable {
    /// The slot of a removed entry is −1.
    private var entries: [(version: Int64, slot: Int)] = []
    private var removed = 0

    /// - Precondition: the version is above all earlier ones.
    mutating func append(_ version: Int64, slot: Int) { entries.append((version, slot)) }

    /// - Precondition: the version was appended. Amortised O(log rows).
    mutating func remove(_ version: Int64) {
        entries[position(after: version) - 1].slot = -1
        removed += 1
        guard 2 * removed > entries.count else { return }
        entries.removeAll { $0.slot < 0 }
        removed = 0
    }

    func slots(after version: Int64, limit: Int) -> [Int] {
        var slots: [Int] = []
        for entry in entries[position(after: version)...] where entry.slot >= 0 {
            if slots.count == limit { break }
            slots.append(entry.slot)
        }
        return slots
    }

    private func position(after version: Int64) -> Int {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) >> 1
            if entries[middle].version <= version { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
