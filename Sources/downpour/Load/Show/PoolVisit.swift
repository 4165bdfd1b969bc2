import JSON
import ScenarioFiles
import Simulator

/// One viewer's part in one pool: from its announcement to the taps, a draw's result and the payment.
final class PoolVisit {
    let pool: ShowPool

    private unowned let viewer: ShowViewer
    private let show: Show
    private let backEnd: ShowBackEnd
    /// From the latest announcement; nil unless the pool is open or about to open.
    private var opensNs: UInt64?
    private var hasBegun = false
    private var taps = 0
    /// The request id of an entry that waits for its draw.
    private var entry: String?

    /// An entrant keeps a lucky bag's sheet open for this many reads of its winners, one a second.
    private static let winnersReads = 3

    init(_ pool: ShowPool, by viewer: ShowViewer, of show: Show, backEnd: ShowBackEnd) {
        self.pool = pool
        self.viewer = viewer
        self.show = show
        self.backEnd = backEnd
        if takesPart { pool.participants += 1 }
    }

    private var takesPart: Bool { chance("share") < pool.plan.share }

    func isNearOpening(leadNs: UInt64) -> Bool {
        guard let opensNs else { return false }
        return show.loop.nowNs + leadNs >= opensNs && show.loop.nowNs < opensNs + 10_000_000_000
    }

    func see(_ announcement: JSONSlice) {
        let state = announcement.string("state")
        guard state == "early" || state == "open" else { return opensNs = nil }
        let waitMs = announcement.ms(until: "opensAt") ?? 0
        let pastNs = UInt64(-min(max(waitMs, -60_000), 0)) * 1_000_000
        opensNs = show.loop.time(inMs: waitMs) - min(pastNs, show.loop.nowNs)
        // Packets fall once the room says so. Sales and draws follow the countdown.
        guard !hasBegun, state == "open" || pool.isSale || pool.plan.drawSeconds != nil else {
            return
        }
        hasBegun = true
        if takesPart { react(fromNs: show.loop.time(inMs: waitMs)) }
    }

    private func chance(_ purpose: String) -> Double {
        viewer.chance("\(purpose) \(pool.plan.name)")
    }

    private func react(fromNs: UInt64) {
        let word = UInt64(chance("tap \(taps)") * 0x1p64)
        show.loop.at(ns: fromNs + pool.plan.reaction.sampleNs(word)) { [self] in
            guard let opensNs, !show.isOver else { return }
            if let seconds = pool.plan.drawSeconds,
                show.loop.nowNs >= opensNs + seconds * 1_000_000_000
            {
                return
            }
            taps += 1
            pool.undecided += 1
            viewer.undecided += 1
            send(key: viewer.newKey(), isForResult: false)
        }
    }

    private func send(key: String, isForResult: Bool) {
        let subject = pool.isSale ? #""sku":"\#(pool.id)","qty":1"# : #""id":"\#(pool.id)""#
        viewer.phone.call(
            pool.isSale ? "stock.reserve" : "rain.grab", #"\#(subject),"key":"\#(key)""#,
            as: isForResult ? "draw.result" : nil, retries: true
        ) { [self] result in
            guard let reply = try? result.get().data, let outcome = reply.string("outcome") else {
                return
            }
            if outcome == "granted" { viewer.balance.expectCredit(reply.integer("amount") ?? 0) }
            switch outcome {
            case "entered": awaitDraw(reply, key: key, isNew: !isForResult)
            case "early" where reply.ms(until: "opensAt") ?? .max < 500:
                later(ms: show.backOffMs(0)) { self.send(key: key, isForResult: false) }
            default: finish(outcome, reply)
            }
        }
    }

    /// Sets a timer for which the end of the show waits.
    private func later(ms: Int, _ action: @escaping () -> Void) {
        show.unfinished += 1
        show.loop.after(ms: ms) { [show] in
            show.unfinished -= 1
            action()
        }
    }

    private func finish(_ outcome: String, _ reply: JSONSlice) {
        pool.outcomes[outcome, default: 0] += 1
        pool.undecided -= 1
        viewer.undecided -= 1
        if outcome == "reserved", let order = reply.string("order") {
            if pool.noteWin(order, fen: 0, viewer: viewer.number) { buy(order) }
        } else if outcome == "granted", let packet = reply.integer("packet") {
            let fen = Int64(reply.integer("amount") ?? 0)
            if pool.noteWin("\(packet)", fen: fen, viewer: viewer.number), pool.plan.isFunded {
                viewer.expectedFen = (viewer.expectedFen ?? 0) &+ fen
            }
        }
        if taps < pool.plan.taps, outcome != "limit" { react(fromNs: show.loop.nowNs) }
    }

    // MARK: Draws

    private func awaitDraw(_ reply: JSONSlice, key: String, isNew: Bool) {
        entry = key
        let waitMs = min(max(reply.ms(until: "drawsAt") ?? 0, 0), 86_400_000)
        let spreadMs = Int(min(max(reply.integer("spreadMs") ?? 0, 0), 60_000))
        let jitterMs = Int(Double(2_000 + spreadMs) * show.jitter())
        later(ms: waitMs + 500 + spreadMs + jitterMs, askForResult)
        guard isNew, !pool.isSale, show.scenario.followsPage else { return }
        for read in 0..<Self.winnersReads {
            show.loop.after(ms: waitMs + Int(1_000 * (Double(read) + chance("winners")))) {
                [self] in
                if !show.isOver { viewer.phone.call("rain.top", #""id":"\#(pool.id)","count":50"#) }
            }
        }
    }

    func askForResult() {
        if let key = entry.take() { send(key: key, isForResult: true) }
    }

    // MARK: Orders

    private func buy(_ order: String) {
        if show.scenario.followsPage { watch(order, afterMs: Int(2_000 * chance("order"))) }
        guard chance("payment") < pool.plan.payments.share else { return }
        show.loop.at(ns: show.loop.nowNs + pool.plan.payments.afterNs) { [self] in
            guard !show.isOver else { return }
            pool.payments += 1
            pay(order) { [pool] in if case .success = $0 { pool.paid += 1 } }
        }
    }

    private func pay(_ order: String, then finish: @escaping ShowReply.Handler) {
        guard pool.plan.payments.via == .cashier else { return backEnd.pay(order, then: finish) }
        let (phone, key) = (viewer.phone, viewer.newKey())
        let body = #"{"provider":"demo","method":"h5","order":"\#(order)","fen":\#(pool.plan.fen)}"#
        phone.fetch("cashier", "/v1/cashier", post: (body, key)) { result in
            guard let id = try? result.get().json?.string("id") else { return }
            phone.fetch(
                "order.pay", "/v1/payments/demo", post: (#"{"id":"\#(id)"}"#, key), then: finish)
        }
    }

    /// The page reads an order until it is paid or has ended.
    private func watch(_ order: String, afterMs: Int) {
        show.loop.after(ms: afterMs) { [self] in
            guard !show.isOver else { return }
            viewer.phone.fetch("order.info", "/v1/orders/\(order)") { [self] result in
                let state = (try? result.get())?.json?.string("state") ?? "reserved"
                if state == "reserved" { watch(order, afterMs: 2_000) }
            }
        }
    }
}
