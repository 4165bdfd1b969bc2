import EdgeMachine
import EdgeTypes
import NIOCore
import Procedures

extension ServerLoop {
    /// The most shards that one page of a listing asks.
    private static let shardsPerPage = 1_024

    /// Runs a domain's command without a connection. From any thread.
    package final func ask(
        _ command: DeclaredCommand, _ arguments: CommandArguments
    ) async -> CoreAnswer {
        do throws(ArgumentError) {
            if command.isListing { return try await page(command, arguments) }
            if command.inListener != nil {
                return await withCheckedContinuation { continuation in
                    eventLoop.execute { [self] in
                        run(command, arguments) { continuation.resume(returning: $0) }
                    }
                }
            }
            let (request, payload) = try command.request(arguments, .unassigned)
            return await ask(request, payload: .command(payload))
        } catch {
            return .error(.badArgument, error.description)
        }
    }

    /// Replies to a connection with a page of a listing.
    final func list(_ command: DeclaredCommand, _ arguments: CommandArguments, for ticket: Ticket) {
        Task { [self] in
            let page = await ask(command, arguments)
            eventLoop.execute { [self] in finish(ticket, page) }
        }
    }

    /// Asks one shard after the other until the page is full. A cursor is a shard's number in its high
    /// 32 bits, and a position in that shard in its low ones.
    private final func page(
        _ command: DeclaredCommand, _ arguments: CommandArguments
    ) async throws(ArgumentError) -> CoreAnswer {
        let shards = UInt64(shared.settings.profile.shards)
        let count = Int(arguments.number("count") ?? 100)
        var cursor = arguments.number("cursor") ?? 0
        guard (cursor >> 32) < shards else {
            throw ArgumentError("CURSOR \(cursor) is not from this listing; begin with 0")
        }
        var names: [Value] = []
        for _ in 0..<Self.shardsPerPage where names.count < count && (cursor >> 32) < shards {
            let shard = cursor >> 32
            let part = Command.Page(
                position: UInt32(truncatingIfNeeded: cursor), count: count - names.count)
            let (request, payload) = try command.request(
                arguments, .unassigned, shard: ShardID(shard), page: part)
            let answer = await ask(request, payload: .command(payload))
            guard case .body(.array(let fields)) = answer, case .array(let more)? = fields.last
            else { return answer }
            names += more
            cursor = (shard + 1) << 32
            if case .integer(let position)? = fields.first {
                cursor = (shard << 32) | UInt64(UInt32(truncatingIfNeeded: position))
            }
        }
        return .body(
            .array([.text((cursor >> 32) < shards ? String(cursor) : "0"), .array(names)]))
    }
}
