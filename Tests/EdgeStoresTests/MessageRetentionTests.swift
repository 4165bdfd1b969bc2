import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import StoreRetention
import Testing

@Suite("Deleting old messages")
struct MessageRetentionTests {
    private let nowMs: UnixMs = 1_800_000_000_000
    private let dayMs: Int64 = 86_400_000
    private let scratch: Scratch

    /// The store has one message of each of these ages in days: 31, 1, and a year in the future.
    init() throws {
        scratch = try Scratch()
        _ = try SQLStore(path: scratch.file())
        for days in [-31, -1, 365] as [Int64] {
            try tamper(
                scratch.file(),
                "INSERT INTO room_messages VALUES ('a', 'm\(days)', 'u', 'hi', \(nowMs + days * dayMs))"
            )
        }
    }

    /// - Returns: how many messages are left.
    private func prune(onDay day: Int64?) throws -> Int64 {
        try MessageRetention.prune(.sqlite(path: scratch.file()), retentionMs: 30 * dayMs) { _ in
            day.map { nowMs + $0 * dayMs }
        }
        return try number(scratch.file(), "SELECT count(*) FROM room_messages")
    }

    @Test("Nothing is deleted while the node does not trust its clock")
    func probation() throws {
        #expect(try prune(onDay: nil) == 3)
        #expect(try prune(onDay: 0) == 2)
    }

    @Test("The rows of a draw stay until its pool has left the store")
    func draws() throws {
        for key in [1, 2] as [Int64] {
            let timeMs = nowMs - (100 - key) * dayMs
            try tamper(
                scratch.file(), "INSERT INTO draw_salts VALUES (\(key), 1, 0, 'a', \(timeMs))")
        }
        let row = "2, 'rain', 'r'" + String(repeating: ", 0", count: 17)
        try tamper(scratch.file(), "INSERT INTO pools VALUES (\(row))")
        _ = try prune(onDay: 0)
        #expect(try number(scratch.file(), "SELECT sum(pool_key) FROM draw_salts") == 2)
        try tamper(scratch.file(), "DELETE FROM pools")
        _ = try prune(onDay: 0)
        #expect(try number(scratch.file(), "SELECT count(*) FROM draw_salts") == 0)
    }

    @Test("A message from the future is kept for the retention from when it is found")
    func future() throws {
        #expect(try [0, 28].map { try prune(onDay: $0) } == [2, 2])
        #expect(try prune(onDay: 30) == 0)
    }

    @Test("A clock that is behind deletes no recent message, neither then nor after its correction")
    func behind() throws {
        #expect(try prune(onDay: -400) == 3)
        #expect(try prune(onDay: 0) >= 1)
        #expect(
            try number(scratch.file(), "SELECT count(*) FROM room_messages WHERE id = 'm-1'") == 1)
    }
}
