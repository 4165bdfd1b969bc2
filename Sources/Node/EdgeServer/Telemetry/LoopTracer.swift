import EdgeBus
import EdgeMemory
import EdgeTypes
import Glibc
import NIOCore

/// Picks one event loop's traced requests, and makes their spans. It exists only while tracing is on.
///
/// The core knows nothing of traces. The tracer keeps the tickets of traced requests, and looks for
/// them among the forwards and replies of each step:
///
///     rain.grab           the connection's node, from arrival to release
///     └ forward           the same node, until the other one has replied
///       └ forwarded       the shard's primary
///         ├ commit        the reply waits for the disk or the backups
///         └ store         until the store has the entry
package final class LoopTracer {
    package typealias Sequences = [(shard: ShardID, sequence: UInt64)]

    /// Traces that begin here, and those that clients ask for. Clients are not trusted, so they have
    /// a rate of their own.
    private static let drawnRate = RateLimit(perSecond: 1_000, burst: 1_000)
    private static let continuedRate = RateLimit(perSecond: 100, burst: 100)
    /// No trace begins while the loop follows this many spans.
    private static let openLimit = 4_096
    /// A request that has not come back after this long is forgotten.
    private static let patienceNs: UInt64 = 60_000_000_000

    let ratio: Double
    private unowned let loop: ServerLoop
    private let exporter: TraceExporter
    /// The last entries of the shards that this loop serves; nil if the node has no store.
    private let sequences: (() -> Sequences)?

    /// The requests that this loop's core has yet to reply to or forward.
    private var stepping: [Ticket: (leg: TraceLeg, sinceNs: UInt64)] = [:]
    private var forwards: [Ticket: (span: TraceSpan, mayWrite: Bool)] = [:]
    /// Requests of other nodes.
    private var served: [Ticket: TraceSpan] = [:]
    private var notes: [ObjectIdentifier: (note: TraceNote, sinceNs: UInt64)] = [:]
    /// The commits of the last step, whose position is not known yet.
    private var unsubmitted: [(stream: UInt8, span: TraceSpan)] = []
    private var commits: [Held<TraceSpan>] = []

    private var drawn: TokenBucket
    private var continued: TokenBucket
    /// The requests to pass over before the next one is traced.
    private var gap: UInt64 = 0
    private let seed = UInt64.random(in: .min ... .max)
    private var draws = UInt64.random(in: .min ... .max)
    private var sweptNs: UInt64 = 0

    package init(_ loop: ServerLoop, _ exporter: TraceExporter, sequences: (() -> Sequences)?) {
        self.loop = loop
        self.exporter = exporter
        self.sequences = sequences
        ratio = exporter.ratio
        drawn = TokenBucket(Self.drawnRate, nowMs: loop.nowMs)
        continued = TokenBucket(Self.continuedRate, nowMs: loop.nowMs)
        if ratio > 0 { gap = nextGap() }
    }

    // MARK: Sampling

    private var hasRoom: Bool {
        stepping.count + forwards.count + served.count + commits.count < Self.openLimit
    }

    private var readMs: Int64 { Int64(loop.readNs() / 1_000_000) }

    /// True if the next request begins a trace.
    func draw() -> Bool {
        guard gap == 0 else {
            gap -= 1
            return false
        }
        gap = nextGap()
        return hasRoom && drawn.take(Self.drawnRate, nowMs: readMs) == 0
    }

    /// True if a client's trace is continued.
    func admits(_ parent: TraceContext) -> Bool {
        parent.flags & 1 == 1 && hasRoom && continued.take(Self.continuedRate, nowMs: readMs) == 0
    }

    /// Geometric, so that each request has the same chance although few draw a number.
    private func nextGap() -> UInt64 {
        guard ratio < 1 else { return 0 }
        let uniform = Double((randomID() >> 11) + 1) * 0x1p-53
        return UInt64(min(Glibc.log(uniform) / log1p(-ratio), 1e18))
    }

    private func randomID() -> UInt64 {
        draws &+= 1
        return max(1, Hash64.keyed(draws, salt: seed))
    }

    private func span(
        _ name: String, _ kind: TraceSpan.Kind, under above: TraceContext, atNs nowNs: UInt64
    ) -> TraceSpan {
        TraceSpan(name: name, kind: kind, above: above, id: randomID(), startNs: nowNs)
    }

    // MARK: Requests of clients

    /// The request's span, which its connection keeps until `end`.
    func begin(
        _ command: CommandLabel, _ ticket: Ticket, under parent: TraceContext?, atNs nowNs: UInt64
    ) -> TraceSpan {
        let above =
            parent ?? TraceContext(traceHigh: randomID(), traceLow: randomID(), parent: 0, flags: 1)
        let request = span(command.name, .server, under: above, atNs: nowNs)
        stepping[ticket] = (TraceLeg(context: request.below, mayWrite: !command.isRead), nowNs)
        return request
    }

    func end(_ span: TraceSpan, of ticket: Ticket, _ result: RequestResult, atNs nowNs: UInt64) {
        stepping[ticket] = nil
        exporter.add(span.ended(atNs: nowNs, result))
    }

    /// Follows requests that another event loop has passed on.
    func adopt(_ requests: [(ticket: Ticket, leg: TraceLeg)]) {
        for (ticket, leg) in requests where hasRoom {
            stepping[ticket] = (leg, loop.now.monotonicNs)
        }
    }

    // MARK: Steps

    /// Steps the core, and sees what became of the traced requests.
    func step() {
        if loop.now.monotonicNs &- sweptNs > Self.patienceNs { sweep() }
        guard !stepping.isEmpty else { return loop.stepCore(now: loop.now) }
        let before = sequences?() ?? []
        loop.stepCore(now: loop.now)
        let nowNs = monotonicNowNs()
        for index in 0..<loop.effects.forwards.count {
            let ticket = loop.effects.forwards[index].request.ticket
            guard let leg = stepping.removeValue(forKey: ticket)?.leg else { continue }
            forward(ticket, leg, to: loop.effects.forwards[index].to, atNs: nowNs)
        }
        var stores: [TraceSpan] = []
        for index in 0..<loop.effects.replies.count where !stepping.isEmpty {
            let reply = loop.effects.replies[index]
            guard let leg = stepping.removeValue(forKey: reply.ticket)?.leg else { continue }
            if reply.waitsForJournal {
                let commit = span("commit", .internal, under: leg.context, atNs: nowNs)
                unsubmitted.append((reply.stream, commit))
            }
            if leg.mayWrite, Self.tellsOfChange(reply) {
                stores.append(span("store", .internal, under: leg.context, atNs: nowNs))
            }
        }
        guard !stores.isEmpty, let after = sequences?() else { return }
        // A reply does not name its entry, so the span lasts until the store has the whole step.
        let old = Dictionary(before.map { ($0.shard, $0.sequence) }) { first, _ in first }
        let written = after.filter { $0.sequence > old[$0.shard] ?? .max }
        if !written.isEmpty { exporter.add(stores, onceStored: written) }
    }

    private static func tellsOfChange(_ reply: Reply) -> Bool {
        switch reply.shape {
        case .grab, .reserve: reply.outcome == .granted || reply.outcome == .reserved
        case .outcome: reply.outcome != .repeat
        case .ok, .body: true
        case .error, .archived: false
        }
    }

    private func forward(_ ticket: Ticket, _ leg: TraceLeg, to route: Route, atNs nowNs: UInt64) {
        guard !route.isCore else {
            return loop.mail.outgoing[route.core].traces.append((ticket, leg))
        }
        var forward = span("forward", .client, under: leg.context, atNs: nowNs)
        if let nodes = loop.bus?.plan.nodes, route.node < nodes.count {
            forward.attributes.append(("downpour.to_node", "\(nodes[route.node].name)"))
        }
        forwards[ticket] = (forward, leg.mayWrite)
    }

    /// The journal has taken the last step's entries, which end at `position`.
    func didSubmit(upTo position: UInt64) {
        guard !unsubmitted.isEmpty else { return }
        for (stream, span) in unsubmitted {
            let needs = Release(position: position, stream: stream)
            if position > 0, !loop.mayLeave(needs) {
                commits.append(Held(needs: needs, item: span))
            }
        }
        unsubmitted.removeAll(keepingCapacity: true)
    }

    func didCommit() {
        if !commits.isEmpty { endCommits(commits.take(where: loop.mayLeave), .ok) }
    }

    /// Replies that wait on these streams will not be released.
    func didFail(_ streams: UInt64) { endCommits(commits.take { $0.isAmong(streams) }, .unknown) }

    private func endCommits(_ spans: [TraceSpan], _ result: RequestResult) {
        for span in spans { exporter.add(span.ended(atNs: monotonicNowNs(), result)) }
    }

    private func sweep() {
        sweptNs = loop.now.monotonicNs
        let oldestNs = sweptNs - min(sweptNs, Self.patienceNs)
        stepping = stepping.filter { $0.value.sinceNs >= oldestNs }
        forwards = forwards.filter { $0.value.span.startNs >= oldestNs }
        served = served.filter { $0.value.startNs >= oldestNs }
        notes = notes.filter { $0.value.sinceNs >= oldestNs }
    }

    // MARK: Other nodes

    /// What to send ahead of a forward whose id on the bus is `id`; nil if it is not traced.
    func note(for ticket: Ticket, id: UInt64) -> TraceNote? {
        guard !forwards.isEmpty, let forward = forwards[ticket] else {
            return nil
        }
        return TraceNote(
            request: id, leg: TraceLeg(context: forward.span.below, mayWrite: forward.mayWrite))
    }

    /// Another node has replied to a forward, or cannot be reached.
    func forwardEnded(_ reply: Reply) {
        guard !forwards.isEmpty, let forward = forwards.removeValue(forKey: reply.ticket) else {
            return
        }
        exporter.add(forward.span.ended(atNs: monotonicNowNs(), RequestResult(reply)))
    }

    func receive(note bytes: UnsafeRawBufferPointer, on link: BusConnection) {
        guard let note = TraceNote(bytes) else { return }
        notes[ObjectIdentifier(link)] = (note, monotonicNowNs())
    }

    /// Another node's request `id` has been given a ticket of this loop.
    func receive(request id: UInt64, as ticket: Ticket, on link: BusConnection) {
        guard !notes.isEmpty, let told = notes.removeValue(forKey: ObjectIdentifier(link)),
            told.note.request == id, hasRoom
        else { return }
        var leg = told.note.leg
        let request = span("forwarded", .server, under: leg.context, atNs: told.sinceNs)
        leg.context = request.below
        served[ticket] = request
        stepping[ticket] = (leg, told.sinceNs)
    }

    /// The reply to another node's request leaves.
    func didServe(_ reply: Reply) {
        guard !served.isEmpty, let request = served.removeValue(forKey: reply.ticket) else {
            return
        }
        end(request, of: reply.ticket, RequestResult(reply), atNs: monotonicNowNs())
    }
}
