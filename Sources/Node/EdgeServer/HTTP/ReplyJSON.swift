import Coordinator
import EdgeMemory
import EdgeTypes
import EdgeWire
import JSON
import Pools

/// The JSON of the pools' replies. HTTP and a viewer's rpc send the same.
struct ReplyJSON: ~Copyable {
    /// The body of the reply that is being written.
    var body = ByteSink(capacity: 4 * 1_024)
    private let retention: RetentionOptions
    /// The wall clock, which each reply reports.
    private var nowMs: UnixMs = 0
    /// The last `INFO` that was written. The callers of a shared read get the same.
    private var lastTotals: (fields: [Value.Field], json: [UInt8]) = ([], [])

    init(_ retention: RetentionOptions) { self.retention = retention }

    /// Writes a reply's JSON to `body`.
    ///
    /// - Returns: the problem to send instead, if the reply is an error.
    mutating func write(_ reply: Reply, _ value: Value?, shape: HTTPExchange.Shape, nowMs: UnixMs)
        -> HTTPProblem?
    {
        self.nowMs = nowMs
        body.removeAll()
        switch reply.shape {
        case .grab: writeGrab(reply)
        case .reserve: writeReserve(reply)
        case .outcome: writeOutcome(reply.outcome)
        case .ok: body.append("{}")
        case .error:
            if shape == .claims || shape == .orders, let beforeMs = ExportedList.beforeMs(reply) {
                writeBody(.array([]), shape, exportedBeforeMs: beforeMs)
                return nil
            }
            var text = reply.error.detail
            if case .text(let given)? = value { text = given }
            if reply.error == .noOrder { text += retention.exportedOrderAdvice }
            return HTTPProblem(reply.error, text)
        case .body:
            if shape == .grab, let won = PrizeReply(value, reply.ticket) {
                writeGrab(won.reply, prize: won.prize)
            } else {
                writeBody(value ?? .null, shape)
            }
        case .archived: return HTTPProblem(.tryAgain, RESPEncoder.archivedDetail)
        }
        return nil
    }

    /// `{"outcome":"granted","amount":1234,"packet":17,"at":ms,"now":ms}`
    private mutating func writeGrab(_ reply: Reply, prize: String? = nil) {
        switch reply.outcome {
        case .granted, .repeat:
            body.append("{\"outcome\":\"granted\",\"amount\":")
            body.append(decimal: reply.fen)
            body.append(",\"packet\":")
            body.append(decimal: reply.packet)
            body.append(",\"at\":")
            body.append(decimal: reply.timeMs)
            if let prize {
                body.append(",\"prize\":")
                JSONWriter.append(.text(prize), to: &body)
            }
            writeNow(isReplay: reply.outcome == .repeat)
        default: writeMissed(reply)
        }
    }

    /// `{"outcome":"reserved","order":"…","expiresAt":ms,"now":ms}`
    private mutating func writeReserve(_ reply: Reply) {
        switch reply.outcome {
        case .reserved, .repeat: body.append("{\"outcome\":\"reserved\"")
        case .ended: body.append("{\"outcome\":\"ended\"")
        case .limit where reply.order.rawValue != 0:
            body.append("{\"outcome\":\"limit\"")
        default: return writeMissed(reply)
        }
        body.append(",\"order\":\"")
        reply.order.write(into: body.extend(by: OrderID.textBytes))
        body.append("\",\"expiresAt\":")
        body.append(decimal: reply.timeMs)
        writeNow(isReplay: reply.outcome == .repeat)
    }

    private mutating func writeMissed(_ reply: Reply) {
        body.append("{\"outcome\":\"")
        body.append(text: reply.outcome.text)
        body.append("\"")
        if reply.outcome == .early {
            body.append(",\"opensAt\":")
            body.append(decimal: reply.timeMs)
        } else if reply.outcome == .price {
            body.append(",\"price\":")
            body.append(decimal: reply.fen)
        } else if reply.outcome == .entered {
            body.append(",\"drawsAt\":")
            body.append(decimal: reply.timeMs)
            if reply.spreadMs > 0 {
                body.append(",\"spreadMs\":")
                body.append(decimal: reply.spreadMs)
            }
        } else if reply.outcome == .soldOut, reply.shape == .reserve, reply.timeMs != 0 {
            body.append(",\"waiting\":true")
        }
        writeNow(isReplay: false)
    }

    private mutating func writeOutcome(_ outcome: Outcome) {
        body.append("{\"outcome\":\"")
        body.append(text: outcome.text)
        body.append("\"")
        writeNow(isReplay: false)
    }

    private mutating func writeNow(isReplay: Bool) {
        body.append(",\"now\":")
        body.append(decimal: nowMs)
        if isReplay { body.append(",\"replayed\":true}") } else { body.append("}") }
    }

    private mutating func writeBody(
        _ value: Value, _ shape: HTTPExchange.Shape, exportedBeforeMs: UnixMs? = nil
    ) {
        switch (shape, value) {
        case (.claims, _):
            body.append("{\"claims\":")
            JSONWriter.append(rows: value, keys: ["packet", "amount", "at", "prize"], to: &body)
            writeExportHorizon(known: exportedBeforeMs)
        case (.orders, _):
            body.append("{\"orders\":")
            JSONWriter.append(
                rows: value, keys: ["order", "state", "qty", "expiresAt"], to: &body)
            writeExportHorizon(known: exportedBeforeMs)
        case (.rooms, .array(let values)):
            body.append("{")
            JSONWriter.append(
                fields: zip(["cursor", "rooms"], values).map { .init($0, $1) }, to: &body)
        case (.totals, .map(let fields)) where !fields.isEmpty && fields == lastTotals.fields:
            lastTotals.json.withUnsafeBytes { body.append($0) }
        case (_, .map(let fields)) where !fields.isEmpty:
            body.append("{")
            JSONWriter.append(fields: fields.filter { PoolReplies.isForUsers($0.key) }, to: &body)
            if shape == .totals { lastTotals = (fields, Array(body.bytes)) }
        default:
            body.append("{\"value\":")
            JSONWriter.append(value, to: &body)
        }
        writeNow(isReplay: false)
    }

    /// Says that older rows may be missing from a list. No export reaches beyond its retention.
    private mutating func writeExportHorizon(known: UnixMs?) {
        let latestMs = retention.ledgerMs.map { max(0, nowMs - $0) }
        guard let beforeMs = known ?? latestMs else { return }
        body.append(",\"exportedBefore\":")
        body.append(decimal: beforeMs)
    }
}
