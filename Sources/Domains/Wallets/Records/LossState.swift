import EdgeMachine
import EdgeMemory
import EdgeTypes

/// What a shard's wallets know about losses of their log. A record replaces all of it.
struct LossState: Equatable, Sendable {
    /// True while debits wait for an operator.
    var isSuspended = false
    /// Entries of this period, by the shard's time, may be lost. Nil once the books are repaired.
    var period: ClosedRange<UnixMs>?
    /// Reports about logs that ended before this sequence have been dealt with.
    var reportedBelow: Int64 = 0
    /// The sequence of the last loss or correction. A plan holds only while it stays the same.
    var version: Int64 = 0

    /// Differs after each loss. `version` alone does not: a log that lost its end may reuse a sequence.
    var fingerprint: UInt64 {
        Hash64.keyed(UInt64(bitPattern: version), salt: UInt64(bitPattern: period?.upperBound ?? 0))
            >> 2
    }
}

extension LossState: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            isSuspended: reader.flag(), reportedBelow: reader.integer(), version: reader.integer())
        guard reader.flag() else { return }
        let sinceMs = reader.integer()
        period = sinceMs...reader.integer(in: sinceMs...(1 << 62))
    }

    func write(to fields: inout FieldWriter) {
        fields.put(flag: isSuspended)
        fields.put(reportedBelow)
        fields.put(version)
        fields.put(flag: period != nil)
        guard let period else { return }
        fields.put(period.lowerBound)
        fields.put(period.upperBound)
    }
}
