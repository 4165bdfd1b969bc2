import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Rooms
import Testing
import ViewerProtocol

/// A core with its journal and its rooms, driven by the commands of back ends and by viewers.
final class RoomNode {
    let log = DomainCore(shards: 4)
    /// What becomes of records; while it is `pending`, their signals wait.
    var commits = Signal.State.committed
    private var rooms = RoomNode.makeRooms(boot: 1)
    private var results: [RoomResult] = []
    private var lines: [String] = []
    private var boots: UInt64 = 1
    private var slots: UInt32 = 0

    private static func makeRooms(boot: UInt64) -> RoomCore {
        var settings = RoomSettings()
        settings.pingIntervalMs = 3_600_000
        return RoomCore(
            place: RoomPlace(node: 0, core: 0, cores: 1, shards: 4, boot: boot), settings: settings)
    }

    /// The reply's items or values; `["OK"]`; or the error's code.
    @discardableResult
    func ask(_ line: String, turns: Int = 12) throws -> [Value] {
        let words = line.split(separator: " ").map { Array($0.utf8) }
        let command = try #require(
            RoomCommand.allCases.first { Array($0.spec.name.utf8) == words[0] })
        let arguments = try CommandArguments(command.spec, words: Array(words.dropFirst()))
        try rooms.submit(command.call(arguments, settings: RoomSettings()), token: 0, now: log.now)
        for _ in 0..<turns where results.isEmpty { turn() }
        guard let (shape, error, body) = results.popLast()?.reply(isForHTTP: false) else {
            return []
        }
        return shape == .body ? body?.parts ?? [] : [.text(shape == .ok ? "OK" : "\(error)")]
    }

    func unacknowledged(_ user: String) throws -> Value? { try ask("user.info \(user)").last }

    func items(of domain: String) -> Int? {
        log.node.domainCounters.first { $0.name == domain }?.items
    }

    /// Connects a viewer, sends its commands, and returns what any viewer has read by then.
    func visit(as user: String, _ commands: String = "") -> [String] {
        rooms.open(slot: slots, format: .json, mayNameUser: true, now: log.now)
        let frame = #"{"id":1,"connect":{"data":{"user":"\#(user)"}}}"# + commands
        slots += 1
        return send(frame)
    }

    /// Sends commands as the last viewer, and returns what any viewer has read by then.
    func send(_ frame: String) -> [String] {
        Array(frame.utf8).withUnsafeBytes { rooms.receive($0, slot: slots - 1, now: log.now) }
        return read(afterMs: 500)
    }

    func read(afterMs: Int64) -> [String] {
        pass(ms: afterMs, strideMs: 20)
        defer { lines = [] }
        return lines
    }

    func pass(ms: Int64, strideMs: Int64) {
        for _ in 0..<(ms / strideMs) {
            log.pass(ms: strideMs, strideMs: strideMs)
            turn()
        }
    }

    func restart(fromSnapshots: Bool) throws {
        boots += 1
        rooms = Self.makeRooms(boot: boots)
        slots = 0
        (log.messages, log.signals) = ([], [])
        try log.restart(fromSnapshots: fromSnapshots)
    }

    func turn() {
        if commits != .pending {
            for var signal in log.signals {
                if signal.state == .pending { signal.state = commits }
                rooms.signalled(signal)
            }
            log.signals = []
        }
        var effects = RoomEffects()
        rooms.run(now: log.now) { _ in ShardLeader(node: 0, epoch: 0, isLeased: true) }
        rooms.takeEffects(into: &effects)
        results += effects.results.map(\.result)
        for output in effects.outputs {
            var bytes: [UInt8] = []
            if case .message(_, let range) = output {
                bytes = Array(effects.encoder.sink.bytes[range])
            }
            if case .fanOut(let payload, _, _) = output { bytes = payload }
            lines += bytes.split(separator: 0x0a).map { String(decoding: $0, as: UTF8.self) }
        }
        let (calls, messages) = (effects.logCalls, log.messages)
        log.messages = []
        log.step { ($0.localCalls, $0.frames) = (calls, messages) }
    }
}
