import EdgeMemory
import Simulator

/// The phones that open their WebSockets again when their node dies.
extension CapacityRun {
    /// Rooms' viewers are numbered from here, above every pool's users.
    private static var firstViewer: UInt32 { 1 << 31 }
    /// The most viewers that return after one loss. It bounds a run's memory.
    private static var viewersLimit: Int { 10_000_000 }

    /// Has the phones of a loss's nodes dial again, whether their users have sent yet or not.
    ///
    /// - Parameter share: the lost part of the event loops that were alive.
    mutating func displacePhones(of index: Int, share: Double) {
        // A show's viewers who tap return below, as the pools' users.
        let watching = max(0, (scenario.audience?.arrived(byNs: nowNs) ?? 0) - Int(scenario.users))
        let viewers = Int(Double(scenario.rooms.reduce(watching) { $0 + $1.viewers }) * share)
        let lost = losses[index].nodes
        for viewer in 0..<min(viewers, Self.viewersLimit) {
            let number = UInt32(truncatingIfNeeded: admission.displacedPhones)
            _ = displace(
                InFlight(user: Self.firstViewer | number), lost[viewer % lost.count], index)
        }
        guard scenario.entrance.hasStandingPhones else { return }
        for pool in scenario.pools.indices {
            for user in 0..<UInt32(scenario.pools[pool].users) {
                let phone = InFlight(user: user, pool: UInt16(pool))
                var loop = firstLoop(of: phone)
                guard servers[loop].isLost else { continue }
                switch displaced[phone.entity] {
                case nil: break
                case .joined(let later)? where servers[Int(later)].isLost: loop = Int(later)
                case .joined?, .dialing?, .gaveUp?: continue
                }
                displaced[phone.entity] = .dialing(displace(phone, loop / scenario.cores, index))
            }
        }
    }

    private mutating func displace(_ phone: InFlight, _ node: Int, _ loss: Int)
        -> DisplacedPhone.Dial
    {
        var phone = phone
        (phone.sendNs, phone.isReturning, phone.wasDisplaced) = (nowNs, true, true)
        admission.displacedPhones += 1
        let isInRoom = scenario.audience != nil || phone.user >= Self.firstViewer
        let departure = Departure(
            scenario.losses[loss], scenario.entrance.retries, isBusy: isInRoom,
            draw: draws(of: phone, loss))
        let slot = takeFlight(phone)
        let attempt = UInt64(loss + 1) << 40
        let spare = spare(of: node, random.word(.retries, phone.entity, ~attempt))
        enter(slot, atNs: departure.dialNs, attempt: attempt, at: spare)
        return DisplacedPhone.Dial(departure: departure, slot: slot, loss: loss)
    }

    private func draws(of phone: InFlight, _ loss: Int) -> Departure.Draw {
        let (random, entity) = (random, phone.entity)
        return { random.below($1, .retries, ~entity, (UInt64(loss + 1) << 40) | $0) }
    }

    /// The spare that a node has dealt to one of its phones; nil if the client has none.
    private func spare(of node: Int, _ word: UInt64) -> Int? {
        guard let candidates = spares?.of(node), !candidates.isEmpty else { return nil }
        // A list from after an earlier loss lacks those nodes.
        for draw in 0..<UInt64(8) {
            let place = Hash64.reduce(Hash64.mix(word, draw), below: UInt64(candidates.count))
            if !isKnownLost(candidates[Int(place)] * scenario.cores) {
                return candidates[Int(place)]
            }
        }
        return nil
    }

    /// A request whose WebSocket has died goes out when its phone has joined another node.
    mutating func awaitPhone(_ slot: UInt32) {
        let tap = flights[Int(slot)]
        switch displaced[tap.entity] {
        case .joined(let loop)?:
            flights[Int(slot)].entry = loop
            send(slot, atNs: nowNs)
        case .dialing(var dial)?:
            dial.request = slot
            let (loss, plannedNs) = (dial.loss, dial.departure.dialNs)
            let sentNs = max(tap.sendNs, losses[loss].atNs)
            if nowNs < plannedNs, dial.departure.tap(sentNs: sentNs, draw: draws(of: tap, loss)) {
                let phone = flights[Int(dial.slot)]
                flights[Int(dial.slot)].stage = .withdrawn
                dial.slot = takeFlight(phone)
                enter(
                    dial.slot, atNs: max(nowNs, dial.departure.dialNs),
                    attempt: UInt64(loss + 1) << 40, at: Int(phone.entry) / scenario.cores)
            }
            displaced[tap.entity] = .dialing(dial)
        case .gaveUp?: giveUp(slot, atNs: nowNs)
        case nil: preconditionFailure("a lost node's phone was not displaced")
        }
    }

    /// A phone whose spare has failed keeps its silent socket until then.
    func departureEndNs(of phone: InFlight) -> UInt64 {
        guard phone.wasDisplaced, case .dialing(let dial)? = displaced[phone.entity] else {
            return 0
        }
        return dial.departure.endNs
    }

    /// A phone has joined again, or has stopped trying.
    mutating func finishReturn(_ slot: UInt32, hasJoined: Bool, atNs: UInt64) {
        let phone = flights[Int(slot)]
        giveBack(slot)
        if hasJoined { enterRoom(at: Int(phone.entry), atNs: atNs, recovers: phone.wasDisplaced) }
        if !hasJoined { admission.phonesThatGaveUp += 1 }
        guard case .dialing(let dial)? = displaced[phone.entity] else { return }
        displaced[phone.entity] = hasJoined ? .joined(loop: phone.entry) : .gaveUp
        guard let request = dial.request else { return }
        guard hasJoined else { return giveUp(request, atNs: max(atNs, nowNs)) }
        flights[Int(request)].entry = phone.entry
        send(request, atNs: atNs)
    }
}

/// A user's phone whose node has died.
enum DisplacedPhone {
    struct Dial {
        var departure: Departure
        var slot: UInt32
        let loss: Int
        /// The slot of the user's request, if that waits for the phone.
        var request: UInt32?
    }

    case dialing(Dial)
    case joined(loop: UInt16)
    case gaveUp
}
