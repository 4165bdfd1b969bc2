import EdgeTypes
import RoomTypes

/// The chat that the review has refused after its delivery, until its deletions go to the log.
///
/// Each deletion that viewers are told of is an event, which they must not miss. So a flood of spam
/// must not become a flood of events.
struct Retractions {
    /// The least time between two batches.
    private static let gatherMs: Int64 = 250
    /// Keeps an event that names a batch's messages below 4 KiB.
    private static let batchIDs = 200

    private var waiting: [(room: RoomID, id: String, wasSeen: Bool)] = []
    private var dueMs: Int64 = 0

    var nextDueMs: Int64 { waiting.isEmpty ? .max : dueMs }

    mutating func add(_ held: HeldChat) {
        waiting.append((held.chat.room, held.chat.id, !held.isSampledOut))
    }

    mutating func runDue(_ context: inout RoomContext) {
        guard nextDueMs <= context.nowMs else { return }
        dueMs = context.nowMs + Self.gatherMs
        let byRoom = Dictionary(grouping: waiting, by: \.room)
        waiting = []
        for (room, refused) in byRoom.sorted(by: { $0.key.name < $1.key.name }) {
            for start in stride(from: 0, to: refused.count, by: Self.batchIDs) {
                let batch = refused[start...].prefix(Self.batchIDs)
                Self.delete(
                    seen: batch.filter(\.wasSeen).map(\.id),
                    unseen: batch.filter { !$0.wasSeen }.map(\.id), in: room, &context)
            }
        }
    }

    private static func delete(
        seen: [String], unseen: [String], in room: RoomID, _ context: inout RoomContext
    ) {
        let edit = RoomEdit.retract(seen: seen, unseen: unseen, isOneEvent: seen.count > 1)
        // No hub waits for the result of these calls.
        let caller = Caller(node: context.place.node, core: context.place.core, id: 0)
        context.send(.call(caller, .edit(room, edit, by: nil)), to: context.home(of: room))
    }
}
