import NIOCore
import Synchronization

/// A cache in this copy's memory.
///
/// Values that are set or read enter the young generation. When that has half of the room, it
/// replaces the old one, which drops the values that have been unused for longest.
final class MemoryCache: Cache {
    private struct Entry {
        let value: ByteBuffer
        let expiry: ContinuousClock.Instant
    }

    private struct Generations {
        /// An estimate of an entry's memory besides its key and its value.
        static let overheadBytes = 256

        let maxYoungBytes: Int
        var youngBytes = 0
        var young: [String: Entry] = [:]
        var old: [String: Entry] = [:]

        mutating func insert(_ entry: Entry, for key: String) {
            old[key] = nil
            if let replaced = young.removeValue(forKey: key) { youngBytes -= size(key, replaced) }
            let bytes = size(key, entry)
            guard bytes <= maxYoungBytes else { return }
            if youngBytes + bytes > maxYoungBytes { (old, young, youngBytes) = (young, [:], 0) }
            young[key] = entry
            youngBytes += bytes
        }

        private func size(_ key: String, _ entry: Entry) -> Int {
            key.utf8.count + entry.value.storageCapacity + Self.overheadBytes
        }
    }

    private let generations: Mutex<Generations>

    init(maxBytes: Int) { generations = Mutex(Generations(maxYoungBytes: maxBytes / 2)) }

    func value(for key: String) -> ByteBuffer? {
        let now = ContinuousClock.now
        return generations.withLock {
            if let entry = $0.young[key] { return entry.expiry > now ? entry.value : nil }
            guard let entry = $0.old[key], entry.expiry > now else { return nil }
            $0.insert(entry, for: key)
            return entry.value
        }
    }

    func set(_ value: ByteBuffer, for key: String, lifetime: Duration) {
        let entry = Entry(value: value, expiry: .now + lifetime)
        generations.withLock { $0.insert(entry, for: key) }
    }
}
