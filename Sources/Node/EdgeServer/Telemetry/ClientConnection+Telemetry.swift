import EdgeTypes
import EdgeWire
import NIOCore

/// The monotonic clock alone. `Instant` also reads the wall clock, which durations do not need.
@inline(__always)
func monotonicNowNs() -> UInt64 { NIODeadline.now().uptimeNanoseconds }

/// Timing a connection's requests, and following those that are traced or logged.
extension ClientConnection {
    /// Names the request that is about to take the position `nextIn`.
    @inline(__always)
    final func begin(_ command: CommandLabel) {
        if command != times.joining { beginRun(command) }
    }

    @inline(never)
    private final func beginRun(_ command: CommandLabel) {
        times.begin(command, at: nextIn)
        guard let tracer = loop.tracer, tracer.ratio > 0, command != .untimed else { return }
        // Brings every request here, so that `begin` needs no branch for tracing.
        times.joining = .unset
        // A command that had to wait is decoded again.
        guard times.drawnFor != nextIn else { return }
        times.drawnFor = nextIn
        if tracer.draw() { trace(under: nil, tracer) }
    }

    /// Adds the request that has begun to its client's trace, if that is sampled.
    final func continueTrace(_ parent: TraceContext) {
        guard let tracer = loop.tracer, tracer.admits(parent) else { return }
        trace(under: parent, tracer)
    }

    private final func trace(under parent: TraceContext?, _ tracer: LoopTracer) {
        var span = tracer.begin(times.command, ticket, under: parent, atNs: times.readNs)
        let name = self is RESPConnection ? "resp" : self is HTTPConnection ? "http" : "websocket"
        span.attributes.append(("network.protocol.name", name))
        let index = watchNext()
        watched[index].span = span
    }

    /// The index in `watched` of the request that has begun.
    final func watchNext() -> Int {
        if watched.last?.position != nextIn { watched.append(WatchedRequest(position: nextIn)) }
        return watched.count - 1
    }

    /// Notes that the request that has begun is rejected without asking the core.
    @inline(__always)
    final func noteRejection(_ code: String) {
        guard !watched.isEmpty, watched[watched.count - 1].position == nextIn else { return }
        watched[watched.count - 1].result = RequestResult(error: code)
    }

    @inline(never)
    final func noteResult(of reply: Reply) {
        let index = watched.countBefore(reply.ticket.position)
        guard index < watched.count, watched[index].position == reply.ticket.position else {
            return
        }
        watched[index].result = RequestResult(reply)
    }

    /// Records the requests whose replies may leave.
    final func recordReleased() {
        times.record(upTo: released, nowNs: loop.telemetry.releaseNs, in: &loop.telemetry.durations)
        guard !watched.isEmpty else { return }
        let count = watched.countBefore(released)
        for request in watched[..<count] { report(request, atNs: loop.telemetry.releaseNs) }
        if count == watched.count { watched = [] } else { watched.removeFirst(count) }
    }

    /// The connection closes. Requests without a reply may still take effect.
    final func abandonWatched() {
        for var request in watched {
            if !request.result.isError { request.result = .unknown }
            // It waited for earlier commands, and never started.
            if request.position == nextIn { request.action = nil }
            report(request, atNs: monotonicNowNs())
        }
        watched = []
    }

    private final func report(_ request: WatchedRequest, atNs nowNs: UInt64) {
        if let span = request.span {
            var ticket = ticket
            ticket.position = request.position
            loop.tracer?.end(span, of: ticket, request.result, atNs: nowNs)
        }
        guard let action = request.action else { return }
        loop.shared.settings.telemetry?.actions.record(
            action.command.name, result: request.result.word, isError: request.result.isError
        ) {
            OperatorLog.Details(
                listener: "resp", actor: action.actor.description,
                peer: context?.remoteAddress?.ipAddress ?? "", subject: action.subject.description,
                target: action.target.description)
        }
    }
}

extension RESPConnection {
    /// Has the command that has begun logged as an operator's action, once it has its result.
    /// Only names are kept, since other arguments may be secrets, such as a rain's seed.
    @inline(never)
    func noteAction(_ bytes: RawSpan) {
        guard role != .anyone else { return }
        var action = WatchedRequest.Action(
            command: times.command, actor: userName, subject: name(bytes, 1), target: Text64())
        if action.command.hasTarget { action.target = name(bytes, 2) }
        let index = watchNext()
        watched[index].action = action
    }

    private func name(_ bytes: RawSpan, _ index: Int) -> Text64 {
        guard index < loop.arguments.count else { return Text64() }
        let range = loop.arguments.range(index).prefix(64)
        return bytes.extracting(range).withUnsafeBytes { Text64($0) } ?? Text64()
    }
}
