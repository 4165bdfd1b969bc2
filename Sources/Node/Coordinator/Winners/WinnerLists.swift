import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import Pools
import Procedures
import Rooms

/// One event loop's queries for rains' largest wins. Equal ones share a request to the rain's home.
package final class WinnerLists {
    struct Key: Hashable {
        let rain: Text64
        let count: Int
    }

    /// The length of the list that most callers want. All others share the longest.
    private static let shortCount = 10

    private unowned let coordinator: Coordinator
    private(set) lazy var reads = LoopReads<Key>(coordinator) { [unowned self] in
        askHome($0, then: $1)
    }
    /// The callers of a shared read get the same list, so it is encoded once.
    private var lastWritten: (wins: [Value], json: [UInt8])?
    private var largest = LargestWins()

    init(_ coordinator: Coordinator) { self.coordinator = coordinator }

    /// `RAIN.TOP`.
    ///
    /// - Parameter rejection: the error for a viewer whom the rain's rules keep out; otherwise nil.
    package func top(
        of rain: Text64, count: UInt64,
        rejection: @escaping (Eligibility) -> CoreAnswer? = { _ in nil },
        then: @escaping (CoreAnswer) -> Void
    ) {
        read(rain, count: Int(count)) { answer in
            guard let list = WinnerList(answer) else { return then(answer.ofRead) }
            then(rejection(list.readers) ?? .body(.array(Array(list.wins.prefix(Int(count))))))
        }
    }

    /// Replies with a `WinnerList` that may be longer than `count`, or with an error.
    func read(_ rain: Text64, count: Int, then: @escaping (CoreAnswer) -> Void) {
        let count = count <= Self.shortCount ? Self.shortCount : WinnerCommand.topLimit
        reads.ask(Key(rain: rain, count: count), isPaced: true, then: then)
    }

    private func askHome(_ key: Key, then: @escaping (CoreAnswer) -> Void) {
        let command = WinnerCommand.top.declared
        let given = ["id": key.rain.bytes, "count": Array(String(key.count).utf8)]
        let region = key.rain.bytes.withUnsafeBytes { HomeRegion(inID: $0) }
        // This loop reads for itself if a home would reject the id.
        guard coordinator.host.knownRegions.rejection(of: region) == nil,
            let arguments = try? CommandArguments(command.spec, named: given),
            case (var request, let payload)? = try? command.request(arguments, .unassigned)
        else { return coordinator.winnerScans.read(key.rain, count: key.count, then: then) }
        request.pool = .of(.rain, key.rain)
        coordinator.ask(request, .command(payload), then: then)
    }

    /// Has the store keep a winner's `info`, if the win may be among the rain's largest.
    package func name(
        after reply: Reply, _ body: Value?, of rain: PoolKey,
        winner: () -> (user: [UInt8], info: [UInt8])?
    ) {
        let reply = PrizeReply(body, reply.ticket)?.reply ?? reply
        guard reply.shape == .grab, reply.outcome == .granted || reply.mayBeNews,
            coordinator.settings.hasStore,
            largest.admit(reply.fen, id: UInt64(truncatingIfNeeded: reply.packet), of: rain),
            let (user, info) = winner(), !info.isEmpty
        else { return }
        let given = [
            "pool": Array(String(rain.rawValue).utf8), "user": user,
            "fen": Array(String(reply.fen).utf8), "info": info,
        ]
        coordinator.run(WinnerCommand.name.declared, given) { _ in }
    }

    /// Writes the result of a viewer's `rain.top`, in which `info` is JSON and not a string.
    package func writeForViewer(_ wins: [Value], to sink: inout ByteSink) {
        if let lastWritten, lastWritten.wins == wins {
            return lastWritten.json.withUnsafeBytes { sink.append($0) }
        }
        let start = sink.count
        sink.append("{\"top\":[")
        for case (let index, .map(let fields)) in wins.enumerated() {
            sink.append(index == 0 ? "{" : ",{")
            JSONWriter.append(fields: fields.filter { $0.key != "info" }, to: &sink)
            sink.append(",\"info\":")
            if case .text(let json)? = fields.first(where: { $0.key == "info" })?.value {
                sink.append(text: json)
            } else {
                sink.append("null")
            }
            sink.append("}")
        }
        sink.append("]}")
        lastWritten = (wins, Array(sink.bytes[start...]))
    }
}
