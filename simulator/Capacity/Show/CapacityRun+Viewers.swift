import EdgeMachine
import EdgeMemory
import EdgeTypes
import Simulator

/// What a show's phones send, and when. It follows `ShowViewer` and `PoolVisit` of `downpour load`.
extension CapacityRun where Queue: ~Copyable {
    private static var tickNs: UInt64 { 10_000_000 }
    private static var secondNs: UInt64 { 1_000_000_000 }
    /// A node fails a call that another node has not answered by then, as `RoomTimes.callMs` says.
    private static var callTimeoutNs: UInt64 { 4 * secondNs }
    /// When the page reads the balance after a win, until the win is there.
    private static var balanceReadsMs: [UInt64] { [500, 2_000, 6_500, 20_000, 60_000] }

    mutating func openShow() {
        guard scenario.audience != nil else { return }
        show.hubs = Array(repeating: ShowProgress.Hub(), count: scenario.loops)
        show.batches = Array(repeating: Pace(), count: scenario.nodes)
        show.home = Int(drawForShow(below: UInt64(scenario.loops)))
        queue.push(timeNs: 0, payload: Happening.rare(Happening.showTick, 0))
    }

    mutating func drawForShow(below bound: UInt64) -> UInt64 {
        show.draws += 1
        return random.below(bound, .users, .max, show.draws)
    }

    /// Makes the arrivals and the calls of the next tick.
    mutating func tickShow() {
        guard let audience = scenario.audience else { preconditionFailure("there is no show") }
        guard nowNs < audience.durationNs else { return closeShow() }
        let (present, nextNs) = (audience.arrived(byNs: nowNs), nowNs + Self.tickNs)
        for viewer in present..<audience.arrived(byNs: nextNs) {
            let atNs = nowNs + drawForShow(below: Self.tickNs)
            let phone = InFlight(sendNs: atNs, user: ~UInt32(viewer), isReturning: true)
            enter(takeFlight(phone), atNs: atNs, attempt: 1)
        }
        for habit in audience.habits where habit.timesNs.contains(nowNs) {
            makeCalls(habit.call, perSecond: habit.perViewerAndSecond * Double(present))
        }
        let ticks = Int(Self.secondNs / 2 / Self.tickNs)
        for loop in stride(from: Int(nowNs / Self.tickNs) % ticks, to: scenario.loops, by: ticks) {
            setShowTimer(.clock, loop, atNs: nowNs)
        }
        queue.push(
            timeNs: nextNs < audience.durationNs ? nextNs : nextNs + 2 * Self.callTimeoutNs,
            payload: Happening.rare(Happening.showTick, 0))
    }

    /// Calls that still wait have timed out. Those on their way are dropped when they arrive.
    private mutating func closeShow() {
        show.isOver = true
        for loop in show.hubs.indices {
            for slot in show.hubs[loop].reads.flatMap(\.callers).sorted() { giveBack(slot) }
            show.hubs[loop] = ShowProgress.Hub()
        }
    }

    private mutating func makeCalls(_ call: Audience.Call, perSecond: Double) {
        guard let pool = currentPool(for: call) else { return }
        let rounding = Double(drawForShow(below: 1 << 20)) * 0x1p-20
        for _ in 0..<Int(perSecond * Double(Self.tickNs) / 1e9 + rounding) {
            var loop: Int
            repeat {
                loop = Int(drawForShow(below: UInt64(scenario.loops)))
            } while isKnownLost(loop)
            sendCall(call, pool: pool, to: loop, atNs: nowNs + drawForShow(below: Self.tickNs))
        }
    }

    /// The matching pool that opened last, or else the next to open; 0 for a call without a pool.
    private func currentPool(for call: Audience.Call) -> Int? {
        guard call.readsPool else { return 0 }
        let matching = scenario.pools.enumerated().filter {
            call == .stock ? $1.isSale : !$1.isSale && $1.draw == nil
        }.sorted { $0.element.opensNs < $1.element.opensNs }
        let now = nowNs
        return (matching.last { $1.opensNs <= now } ?? matching.first)?.offset
    }

    private mutating func sendCall(_ call: Audience.Call, pool: Int = 0, to loop: Int, atNs: UInt64)
    {
        guard atNs < showEndNs else { return }
        show.requests[call, default: .init()].count += 1
        let flight = InFlight(
            sendNs: atNs, user: UInt32(drawForShow(below: 1 << 32)), node: UInt16(loop),
            entry: UInt16(loop), pool: UInt16(pool), call: call)
        let slot = takeFlight(flight)
        queue.push(timeNs: atNs, payload: slot)
    }

    private var showEndNs: UInt64 { scenario.audience?.durationNs ?? 0 }

    /// A call's result leaves for its phone.
    @inline(never)
    mutating func finishCall(_ slot: UInt32, _ call: Audience.Call, atNs: UInt64) {
        if atNs <= flights[Int(slot)].sendNs + Self.callTimeoutNs {
            show.requests[call]?.served += 1
        }
        giveBack(slot)
    }

    /// A phone without a node sends nothing, so its call does not count.
    mutating func withdrawCall(_ slot: UInt32, _ call: Audience.Call) {
        show.requests[call]?.count -= 1
        giveBack(slot)
    }

    /// A phone that has connected subscribes, and its page reads the room and the wallet.
    mutating func enterRoom(at loop: Int, atNs: UInt64) {
        sendCall(.subscribe, to: loop, atNs: atNs)
        guard scenario.audience?.followsPage == true else { return }
        let reads: [(Audience.Call, afterSeconds: UInt64)] = [
            (.members, 0), (.history, 0), (.balance, 0), (.catalogue, 0), (.history, 2),
        ]
        for (call, seconds) in reads {
            sendCall(call, to: loop, atNs: atNs + seconds * Self.secondNs)
        }
    }

    /// Sends the reads that follow the reply to a tap.
    @inline(never)
    mutating func followTap(_ tap: InFlight, atNs: UInt64) {
        let (pool, loop, second) = (Int(tap.pool), Int(tap.entry), Self.secondNs)
        let followsPage = scenario.audience?.followsPage == true
        let phaseNs = drawForShow(below: second)
        if tap.outcome == Outcome.entered.rawValue {
            let drawnNs = max(atNs, scenario.pools[pool].lastDrawNs)
            sendCall(.drawResult, pool: pool, to: loop, atNs: drawnNs + second / 2 + 2 * phaseNs)
            for read in 0..<UInt64(followsPage && !scenario.pools[pool].isSale ? 3 : 0) {
                sendCall(.winners, pool: pool, to: loop, atNs: drawnNs + read * second + phaseNs)
            }
        } else if followsPage, tap.outcome == Outcome.granted.rawValue {
            for ms in Self.balanceReadsMs.prefix(pools[pool].isFunded ? 1 : .max) {
                sendCall(.balance, to: loop, atNs: atNs + ms * 1_000_000 + phaseNs / 4)
            }
        } else if followsPage, tap.outcome == Outcome.reserved.rawValue {
            let paidNs = atNs + scenario.pools[pool].payments.afterNs + 2 * second
            let untilNs = pools[pool].pays(tap) ? paidNs : showEndNs
            for readNs in stride(from: atNs + 2 * phaseNs, to: untilNs, by: Int(2 * second)) {
                sendCall(.order, pool: pool, to: loop, atNs: readNs)
            }
        }
    }

    var showResult: ShowResult? {
        guard scenario.audience != nil else { return nil }
        var busy = 0.0
        let intervals = min(Int(showEndNs / LoadMap.intervalNs), load.intervals)
        for interval in 0..<intervals { busy += load.share(interval, show.home) }
        return ShowResult(
            requests: Dictionary(uniqueKeysWithValues: show.requests.map { ($0.rawValue, $1) }),
            homeUtilisation: busy / Double(max(intervals, 1)),
            homeLongestWaitMs: CapacityReport.ms(servers[show.home].longestNs))
    }
}
