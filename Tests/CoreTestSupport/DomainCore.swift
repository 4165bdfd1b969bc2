import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

/// One core with its journal, driven by commands as a client writes them.
final class DomainCore {
    static let startMs: UnixMs = 1_800_000_000_000

    var node: EdgeNode
    private(set) var configuration: NodeConfiguration
    var now = Instant(wallMs: DomainCore.startMs, monotonicNs: 1_000_000_000)
    var journal: [(header: EntryHeader, entry: Entry)] = []
    /// By the number that `send` gave. An error is its code as text.
    private(set) var replies: [UInt32: Value] = [:]
    /// The same replies, as a listener gets them.
    private(set) var answers: [UInt32: CoreAnswer] = [:]
    /// Messages that have left and were not delivered.
    var messages: [ShardMessage] = []
    var signals: [Signal] = []
    /// Gets the replies in place of `replies` and `answers`.
    var onReply: ((Reply, Value?) -> Void)?
    var isStorageFull = false
    var isBusy = false
    /// What the next step is given: at first the layout of a node with one event loop.
    var nextLayout: ClusterLayout?
    private(set) var sent: UInt32 = 0

    init(
        shards: Int = 1, domains: [Domain]? = nil,
        configure: (inout NodeConfiguration) -> Void = { _ in }
    ) {
        _ = stopRecordingBacktraces
        var configuration = NodeConfiguration(shards: shards)
        configuration.domains = domains ?? configuration.domains
        configure(&configuration)
        self.configuration = configuration
        node = EdgeNode(configuration)
        nextLayout = ownLayout
        node.setBans()
    }

    private var ownLayout: ClusterLayout {
        ClusterLayout(
            members: Array(repeating: [0], count: configuration.shards), loops: [1], regions: nil)
    }

    /// The reply to a command that does not wait.
    func ask(_ line: String, page: Command.Page? = nil) throws -> Value {
        let number = try send(line, page: page)
        return try #require(replies[number])
    }

    /// A `~` stands for a space inside a word.
    func send(_ line: String, page: Command.Page? = nil) throws -> UInt32 {
        let words = line.split(separator: " ").map {
            $0.split(separator: "~").joined(separator: " ")
        }
        let commands = configuration.domains.flatMap(\.commands)
        let command = try #require(commands.first { $0.spec.name == words[0] })
        let arguments = try CommandArguments(
            command.spec, words: words.dropFirst().map { Array($0.utf8) })
        sent += 1
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: sent)
        let (request, payload) =
            try page.map { try command.request(arguments, ticket, shard: 0, page: $0) }
            ?? command.request(arguments, ticket)
        step { $0.append(request, command: payload) }
        return sent
    }

    /// Sends a request to the pools.
    func send(_ request: Request, _ payload: Payload? = nil) -> UInt32 {
        sent += 1
        var request = request
        request.ticket = Ticket(core: 0, generation: 0, connection: 0, position: sent)
        step {
            if let payload {
                $0.append(request, payload: payload)
            } else {
                $0.requests.append(request)
            }
        }
        return sent
    }

    /// Lets time pass in steps of at most `strideMs`.
    func pass(ms: Int64, strideMs: Int64 = 100) {
        for done in stride(from: 0, to: ms, by: Int(strideMs)) {
            now.wallMs += min(strideMs, ms - done)
            now.monotonicNs += UInt64(min(strideMs, ms - done)) * 1_000_000
            step { _ in }
        }
    }

    func step(_ fill: (inout RequestBatch) -> Void) {
        var batch = RequestBatch(capacity: 4)
        var effects = EffectBuffer(capacity: 4)
        (batch.storageIsFull, batch.layout) = (isStorageFull, nextLayout.take())
        batch.isBusy = isBusy
        fill(&batch)
        node.step(batch, now: now, into: &effects)
        take(effects)
    }

    /// A new process, `downMs` later, from the journal or from snapshots.
    func restart(fromSnapshots: Bool, downMs: Int64 = 0, mayHaveLost: [ShardID] = []) throws {
        var fresh = EdgeNode(configuration)
        if fromSnapshots {
            for shard in node.shardIDs {
                var snapshot = node.beginSnapshot(of: shard)
                while !node.continueSnapshot(&snapshot, bytes: 100) {}
                try fresh.loadSnapshot(shard, snapshot.content.bytes)
            }
        } else {
            for (header, entry) in journal { try fresh.replay(entry, header) }
        }
        now = Instant(wallMs: now.wallMs + downMs, monotonicNs: 5_000_000)
        var effects = EffectBuffer(capacity: 4)
        for shard in mayHaveLost { fresh.mayHaveLost(shard) }
        fresh.finishRecovery(cleanStop: false, now: now, into: &effects)
        fresh.setBans()
        node = fresh
        nextLayout = ownLayout
        take(effects)
    }

    /// See `NodeConfiguration.givesOrdersOwnBooks`.
    func restart(givingOrdersOwnBooks: Bool) throws {
        configuration.givesOrdersOwnBooks = givingOrdersOwnBooks
        try restart(fromSnapshots: false)
    }

    var records: [DomainRecord] {
        journal.compactMap { if case .record(let record) = $0.entry { record } else { nil } }
    }

    /// What the outboxes have logged of their own numbers.
    var progress: [OutboxProgress] { records.flatMap { OutboxProgress.all(in: $0) ?? [] } }

    private func take(_ effects: borrowing EffectBuffer) {
        var offset = 0
        while let frame = try? JournalFrame.parse(effects.journal.bytes, at: offset),
            let entry = try? frame.entry()
        {
            journal.append((frame.header, entry))
            offset += frame.length
        }
        precondition(offset == effects.journal.count)
        for index in 0..<effects.replies.count {
            let reply = effects.replies[index]
            let body = reply.body < 0 ? nil : effects.bodies[Int(reply.body)]
            if let onReply {
                onReply(reply, body)
                continue
            }
            answers[reply.ticket.position] = CoreAnswer(reply, body)
            replies[reply.ticket.position] =
                switch reply.shape {
                case .error: .text("\(reply.error)")
                case .body, .archived: effects.bodies[Int(reply.body)]
                case .ok: .text("ok")
                case .outcome: .text(reply.outcome.text)
                case .grab: .integer(reply.fen)
                case .reserve: .integer(Int64(bitPattern: reply.order.rawValue))
                }
        }
        signals += effects.signals
        messages += effects.frames.map(\.frame)
    }
}

extension Value {
    /// The items of an array, or the values of a map.
    var parts: [Value] {
        switch self {
        case .array(let items): items
        case .map(let fields): fields.map(\.value)
        default: []
        }
    }
}
