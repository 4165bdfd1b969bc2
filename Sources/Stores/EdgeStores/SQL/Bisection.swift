import EdgeTypes

/// Searches many ranges for a time together, so that each step is one round trip.
package enum Bisection {
    /// A part of the range at `index`.
    package typealias Probe = (index: Int, keys: Range<Int64>)

    /// For each range, the key after its last row before a time, or else its first key.
    ///
    /// - Parameter firstRows: returns the first row of each probe.
    package static func firstKeys(
        in ranges: [Range<Int64>], atMs timeMs: UnixMs,
        firstRows: ([Probe]) throws -> [(key: Int64, timeMs: UnixMs)?]
    ) rethrows -> [Int64] {
        var ranges = ranges
        // The first step looks at the start of each range, which ends those without an older row.
        var probes: [Probe] = ranges.enumerated().filter { !$1.isEmpty }.map { ($0, $1) }
        while !probes.isEmpty {
            let rows = try firstRows(probes)
            precondition(rows.count == probes.count)
            probes = zip(probes, rows).compactMap { probe, row in
                var rest = ranges[probe.index].lowerBound..<probe.keys.lowerBound
                if let row, row.timeMs < timeMs, probe.keys.contains(row.key) {
                    rest = (row.key + 1)..<probe.keys.upperBound
                }
                ranges[probe.index] = rest
                return rest.isEmpty ? nil : (probe.index, rest.dropFirst(rest.count / 2))
            }
        }
        return ranges.map(\.lowerBound)
    }
}
