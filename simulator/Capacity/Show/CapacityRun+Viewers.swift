import EdgeMachine
import EdgeMemory
import EdgeTypes
import Rooms
import Simulator

/// What a show's phones send, and when. It follows `ShowViewer` and `PoolVisit` of `downpour load`.
extension CapacityRun {
    private static var tickNs: UInt64 { 10_000_000 }
    private static var secondNs: UInt64 { 1_000_000_000 }
    /// A node fails a call that another node has not answered by then, as `RoomTimes.callMs` says.
    private static var callTimeoutNs: UInt64 { 4 * secondNs }
    /// For so long our client sends a chat message again.
    private static var chatRetryNs: UInt64 { 10 * secondNs }
    /// The messages of a full reply to `room.messages`.
    private static var historyPage: Int { 30 }
    /// When the page reads the balance after a win, until the win is there.
    private static var balanceReadsMs: [UInt64] { [500, 2_000, 6_500, 20_000, 60_000] }

    mutating func openShow() {
        guard let audience = scenario.audience else { return }
        show.hubs = Array(repeating: ShowProgress.Hub(scenario), count: scenario.loops)
        show.relays = Array(repeating: ShowProgress.Relay(), count: scenario.nodes)
        show.gifts = Array(repeating: ShowProgress.Gifts(), count: scenario.shards)
        show.batches = Array(repeating: Pace(), count: scenario.nodes)
        show.home = Int(drawForShow(below: UInt64(scenario.loops)))
        show.hostLoop = Int(drawForShow(below: UInt64(scenario.loops)))
        show.platformLoop = Int(drawForShow(below: UInt64(scenario.loops)))
        if audience.present > 0 { seat(audience) }
        queue.push(timeNs: 0, payload: Happening.rare(Happening.showTick, 0))
    }

    /// Viewers who are in the room beforehand have been sending their mix, so the home knows its rates.
    private mutating func seat(_ audience: Audience) {
        let phones = ConnectionSpread(scenario, cluster).phones
        let scale = Double(audience.present) / phones.reduce(0, +) / Double(scenario.cores)
        var seated = 0.0
        for loop in 0..<scenario.loops {
            seated += phones[loop / scenario.cores] * scale
            show.hubs[loop].viewers = Int(seated.rounded()) - show.viewers
            show.viewers = Int(seated.rounded())
        }
        (show.callRate, show.giftRate) = (RateMeter(nowMs: -1_000), RateMeter(nowMs: -1_000))
        for habit in audience.habits where habit.timesNs.contains(0) {
            let perSecond = Int(habit.perViewerAndSecond * Double(audience.present))
            if habit.call == .chat || habit.call == .gift { show.callRate.add(perSecond) }
            if habit.call == .gift { show.giftRate.add(perSecond) }
        }
        setBeat()
    }

    /// A lost loop's viewers are out of the room until they have dialed again.
    mutating func unseatViewers(of loop: Int) {
        guard !show.hubs.isEmpty else { return }
        show.viewers -= show.hubs[loop].viewers
        show.hubs[loop].viewers = 0
        show.hubs[loop].returned = 0
        show.hubs[loop].writesLeft = 0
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
            makeCalls(habit)
        }
        setBeat()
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
        let callers = show.hubs.flatMap(\.readers) + show.relays.map(\.subscribers)
        for var held in callers.flatMap({ [$0.asked, $0.waiting] }) + show.relays.map(\.gathered) {
            while let slot = held.pop(flights) { giveBack(slot) }
        }
    }

    private mutating func makeCalls(_ habit: Audience.Habit) {
        guard habit.perViewerAndSecond > 0, let pool = currentPool(for: habit.call) else { return }
        let perViewer = habit.perViewerAndSecond * Double(Self.tickNs) / 1e9
        var due = show.dueCalls[habit.call.index]
        defer { show.dueCalls[habit.call.index] = due }
        let first = Int(drawForShow(below: UInt64(scenario.loops)))
        for step in 0..<scenario.loops {
            let loop = (first + step) % scenario.loops
            due += perViewer * Double(show.hubs[loop].viewers)
            while due >= 1 {
                due -= 1
                sendCall(
                    habit.call, pool: pool, to: loop, atNs: nowNs + drawForShow(below: Self.tickNs))
            }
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
        show.requests[call.index].count += 1
        let flight = InFlight(
            sendNs: atNs, user: UInt32(drawForShow(below: 1 << 32)), node: UInt16(loop),
            entry: UInt16(loop), pool: UInt16(pool), call: call)
        if !show.held.isEmpty, let held = show.held[caller(of: flight, call)], atNs < held.untilNs {
            return flights[Int(held.slot)].records += 1
        }
        let slot = takeFlight(flight)
        queue.push(timeNs: atNs, payload: slot)
    }

    /// A chat message has reached a lost home. Its phone sends it again with the same key: after the
    /// error of a broken link, or after the call's timeout if the home is silent.
    mutating func repeatChat(_ slot: UInt32, isSilent: Bool) {
        var chat = flights[Int(slot)]
        guard !servers[Int(chat.entry)].isLost else { return withdrawCall(slot, .chat) }
        if chat.failures == 0 {
            show.chatForLostHome += 1
            chat.saidNs = chat.sendNs
        }
        let node = Int(chat.entry) / scenario.cores
        let share = chatShare(ofNode: node)
        if !isSilent { show.relays[node].chat.giveBack(1, perSecond: share) }
        let failedNs = isSilent ? max(nowNs, chat.sendNs + Self.callTimeoutNs) : nowNs
        let waitNs = RetryPolicy.downpour.waitNs(failures: chat.failures, isDial: false, toldMs: 0)
        {
            drawForShow(below: $0)
        }
        let atNs = failedNs + 2 * delayNs(of: chat) + waitNs
        guard atNs <= chat.saidNs + Self.chatRetryNs else { return giveBack(slot) }
        chat.failures += 1
        (chat.stage, chat.errand, chat.node) = (.entering, .note, chat.entry)
        flights[Int(slot)] = chat
        queue.push(timeNs: atNs, payload: slot)
    }

    /// A shed call waits in its phone, where equal calls join it.
    mutating func holdCall(_ slot: UInt32, _ call: Audience.Call, untilNs: UInt64) {
        guard call.isMerged else { return }
        let caller = caller(of: flights[Int(slot)], call)
        show.held[caller] = (slot, untilNs)
    }

    private func caller(of flight: InFlight, _ call: Audience.Call) -> ShowProgress.Caller {
        let viewers = UInt32(max(1, show.hubs[Int(flight.entry)].viewers))
        return ShowProgress.Caller(loop: flight.entry, number: flight.user % viewers, call: call)
    }

    var showEndNs: UInt64 { scenario.audience?.durationNs ?? 0 }

    /// A call's result leaves for its phone.
    @inline(never)
    mutating func finishCall(_ slot: UInt32, _ call: Audience.Call, atNs: UInt64) {
        if atNs <= flights[Int(slot)].sendNs + Self.callTimeoutNs {
            show.requests[call.index].served += 1 + flights[Int(slot)].records
        }
        var bytes = sizes.reply(to: call)
        if call == .history {
            let messages = show.requests[Audience.Call.chat.index].served
            bytes = bytes * min(messages, Self.historyPage) / Self.historyPage
        }
        countReply(bytes: bytes, Int(flights[Int(slot)].entry))
        giveBack(slot)
    }

    /// A phone without a node sends nothing, so its call does not count.
    mutating func withdrawCall(_ slot: UInt32, _ call: Audience.Call) {
        show.requests[call.index].count -= 1 + flights[Int(slot)].records
        giveBack(slot)
    }

    /// A phone that has connected subscribes, and its page reads the room and the wallet.
    ///
    /// - Parameter recovers: true if it was in the room before. Its page then reads only the chat, later.
    mutating func enterRoom(at loop: Int, atNs: UInt64, recovers: Bool) {
        guard let audience = scenario.audience else { return }
        // Each tap of a show's file dials again as a phone of its own, but the room gets no larger.
        if show.viewers < audience.arrived(byNs: atNs + Self.tickNs) {
            show.viewers += 1
            show.hubs[loop].viewers += 1
            if livingLoops < scenario.loops { show.hubs[loop].returned += 1 }
        }
        sendCall(.subscribe, to: loop, atNs: atNs)
        guard audience.followsPage else { return }
        if recovers {
            let afterNs = 5 * Self.secondNs + drawForShow(below: 25 * Self.secondNs)
            return sendCall(.history, to: loop, atNs: atNs + afterNs)
        }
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
            // A viewer's next win begins these reads anew. The tap's own loop stands for its slice.
            let isLastWin = drawForShow(below: UInt64(scenario.pools[pool].tapsPerViewer)) == 0
            let creditedNs = pools[pool].isFunded ? payouts.slices[loop].dueNs : .max
            for ms in Self.balanceReadsMs {
                sendCall(.balance, to: loop, atNs: atNs + ms * 1_000_000)
                if !isLastWin || atNs + ms * 1_000_000 > creditedNs { break }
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
        let homes = show.lostHomes + [show.home]
        for interval in 0..<intervals {
            busy += homes.reduce(0) { max($0, load.share(interval, $1)) }
        }
        let sent = zip(Audience.Call.allCases.map(\.rawValue), show.requests).filter {
            $1.count > 0
        }
        return ShowResult(
            requests: Dictionary(uniqueKeysWithValues: sent),
            homeUtilisation: busy / Double(max(intervals, 1)),
            homeLongestWaitMs: CapacityReport.ms(
                homes.reduce(0) { max($0, servers[$1].longestNs) }),
            chatOverShare: show.chatOverShare, chatForLostHome: show.chatForLostHome,
            giftFlushes: show.giftFlushes)
    }
}

extension InFlight {
    /// When a repeated chat message was first sent. No chat waits for a disk, so it takes that field.
    fileprivate var saidNs: UInt64 {
        get { durableNs }
        set { durableNs = newValue }
    }
}
