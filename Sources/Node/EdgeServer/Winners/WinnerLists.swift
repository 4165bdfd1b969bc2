import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON
import Procedures
import Rooms

/// One event loop's queries for rains' largest wins. Equal ones share a request to the rain's home.
final class WinnerLists {
    struct Key: Hashable {
        let rain: Text64
        let count: Int
    }

    /// The length of the list that most callers want. All others share the longest.
    private static let shortCount = 10

    private unowned let loop: ServerLoop
    private(set) lazy var reads = LoopReads<Key>(loop) { [unowned self] in askHome($0, then: $1) }
    /// The callers of a shared read get the same list, so it is encoded once.
    private var lastWritten: (wins: [Value], json: [UInt8])?

    init(_ loop: ServerLoop) { self.loop = loop }

    /// `RAIN.TOP`.
    func top(of rain: Text64, count: UInt64, then: @escaping (CoreAnswer) -> Void) {
        read(rain, count: Int(count)) { answer in
            guard let list = WinnerList(answer) else { return then(answer.ofRead) }
            then(.body(.array(Array(list.wins.prefix(Int(count))))))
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
        // This loop reads for itself during an upgrade, and for an id that a home would reject.
        guard loop.spoken >= ProtocolVersion.sharedReads,
            loop.knownRegions.rejection(of: region) == nil,
            let arguments = try? CommandArguments(command.spec, named: given),
            case (var request, let payload)? = try? command.request(arguments, .unassigned)
        else { return loop.winnerScans.read(key.rain, count: key.count, then: then) }
        request.pool = .of(.rain, key.rain)
        loop.ask(request, payload: .command(payload), then: then)
    }

    /// Writes the result of a viewer's `rain.top`, in which `info` is JSON and not a string.
    func writeForViewer(_ wins: [Value], to sink: inout ByteSink) {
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
