import EdgeTypes

/// One timed part of a traced request. Times are those of the monotonic clock.
struct TraceSpan: Sendable {
    /// The raw values are OTLP's.
    enum Kind: UInt64 {
        case `internal` = 1
        case server, client
    }

    var name: String
    var kind: Kind
    /// The trace, and the span above this one; `parent` is 0 for a root.
    var above: TraceContext
    var id: UInt64
    var startNs: UInt64
    var endNs: UInt64 = 0
    var attributes: [(String, String)] = []
    var isError = false

    /// The context of the spans below this one.
    var below: TraceContext {
        TraceContext(traceHigh: above.traceHigh, traceLow: above.traceLow, parent: id, flags: 1)
    }

    func ended(atNs nowNs: UInt64, _ result: RequestResult) -> TraceSpan {
        var span = self
        span.endNs = max(startNs, nowNs)
        span.attributes.append(("downpour.result", result.word))
        span.isError = result.isError
        return span
    }
}

/// What follows a traced request from one event loop or node to the next.
struct TraceLeg: Sendable {
    var context: TraceContext
    /// False for a command that only reads, and so gets no span for the store.
    var mayWrite: Bool
}
