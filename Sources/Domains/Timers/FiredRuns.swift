import EdgeMachine
import EdgeTypes

/// The times for which a cron timer has fired, as runs of consecutive ones. An outage begins a new run.
///
/// After its shard's time was set back, a timer fires for the times between the runs, and leaves out
/// those that it has fired for while the clock was ahead.
struct FiredRuns: Sendable {
    /// The run that ends earliest makes room for a new one.
    private static let limit = 4

    private var runs: [ClosedRange<UnixMs>] = []

    init() {}

    init(_ run: ClosedRange<UnixMs>) { runs = [run] }

    var isEmpty: Bool { runs.isEmpty }

    func run(containing timeMs: UnixMs) -> ClosedRange<UnixMs>? {
        runs.first { $0.contains(timeMs) }
    }

    /// - Parameter previousMs: the last firing, if `timeMs` is the schedule's next time after it.
    mutating func add(_ timeMs: UnixMs, following previousMs: UnixMs?) {
        if let index = runs.firstIndex(where: { $0.upperBound == previousMs }) {
            runs[index] = runs[index].lowerBound...max(timeMs, runs[index].upperBound)
            return
        }
        runs.sort { $0.upperBound < $1.upperBound }
        if runs.count == Self.limit { runs.removeFirst() }
        runs.append(timeMs...timeMs)
    }

    /// Takes nothing if it is empty.
    var encodedBytes: Int { isEmpty ? 0 : 1 + 16 * runs.count }

    func write(to writer: inout FieldWriter) {
        guard !isEmpty else { return }
        writer.put(byte: UInt8(runs.count))
        for run in runs {
            writer.put(run.lowerBound)
            writer.put(run.upperBound)
        }
    }

    init(reading reader: inout FieldReader) {
        let count = Int(reader.byte())
        guard (1...Self.limit).contains(count) else {
            reader.fail()
            return
        }
        for _ in 0..<count {
            let firstMs = reader.integer()
            runs.append(firstMs...reader.integer(in: firstMs...(1 << 62)))
        }
    }
}
