import EdgeJournal
import EdgeServer
import Foundation

/// `order-floor.json`, which a restored or copied data directory keeps for good.
///
/// The history after the backup has issued order numbers that the restored shards do not know. A shard
/// therefore issues none below the floor. The file outlives the first start, because a shard may
/// first be served in a later one.
struct OrderFloor: Codable {
    private var version = 1
    private let floor: UInt64

    private static let name = "order-floor.json"
    /// A shard draws its first order number below this.
    private static let firstNumbersEnd: UInt64 = 1 << 38
    /// Room for a billion orders, or for the numbers that a few crashes skip.
    private static let margin: UInt64 = 1 << 30
    private static let spread: UInt64 = 1 << 32
    private static let most: UInt64 = (1 << 39) - 2 * spread

    /// - Parameter highest: the highest next order number of the restored shards.
    init(above highest: UInt64) {
        floor = min(max(highest, Self.firstNumbersEnd) + Self.margin, Self.most)
    }

    /// From the floor to where a shard below it continues. The end is random, so that two restores of
    /// one backup issue different numbers.
    func drawSkip() -> ClosedRange<UInt64> { floor...floor + .random(in: 0..<Self.spread) }

    /// - Returns: nil if the directory was never restored.
    static func read(in directory: JournalDirectory) throws -> OrderFloor? {
        let path = directory.path + "/" + name
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let data = try Data(contentsOf: URL(fileURLWithPath: path))
        guard let file = try? JSONDecoder().decode(Self.self, from: data), file.version == 1,
            file.floor <= most
        else {
            throw ClusterError(
                description: "\(path) cannot be read; remove it if every shard has been served "
                    + "since the restore, and otherwise restore again")
        }
        return file
    }

    func write(to directory: JournalDirectory) throws {
        try directory.replace(Self.name, with: Array(JSONEncoder().encode(self)))
    }
}
