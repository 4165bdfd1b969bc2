import EdgeMemory
import Simulator

/// The phones that open their WebSockets again when their node dies.
extension CapacityRun where Queue: ~Copyable {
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
        for _ in 0..<min(viewers, Self.viewersLimit) {
            let number = UInt32(truncatingIfNeeded: admission.displacedPhones)
            redial(InFlight(user: Self.firstViewer | number), after: index)
        }
        guard scenario.entrance.hasStandingPhones else { return }
        for pool in scenario.pools.indices {
            for user in 0..<UInt32(scenario.pools[pool].users) {
                let phone = InFlight(user: user, pool: UInt16(pool))
                guard servers[firstLoop(of: phone)].isLost else { continue }
                switch displaced[phone.entity] {
                case nil: break
                case .joined(let loop)? where servers[Int(loop)].isLost: break
                case .joined?, .dialing?, .gaveUp?: continue
                }
                displaced[phone.entity] = .dialing(request: nil)
                redial(phone, after: index)
            }
        }
    }

    private mutating func redial(_ phone: InFlight, after loss: Int) {
        var phone = phone
        (phone.sendNs, phone.isReturning) = (nowNs, true)
        admission.displacedPhones += 1
        let attempt = (UInt64(loss + 1) << 40)
        let retryNs = losses[loss].retryAfterNs
        let earlierNs = random.below(retryNs / 2 + 1, .retries, ~phone.entity, attempt)
        enter(takeFlight(phone), atNs: nowNs + retryNs - earlierNs, attempt: attempt)
    }

    /// A request whose WebSocket has died goes out when its phone has joined another node.
    mutating func awaitPhone(_ slot: UInt32) {
        let entity = flights[Int(slot)].entity
        switch displaced[entity] {
        case .joined(let loop)?:
            flights[Int(slot)].entry = loop
            send(slot, atNs: nowNs)
        case .dialing?: displaced[entity] = .dialing(request: slot)
        case .gaveUp?: giveUp(slot, atNs: nowNs)
        case nil: preconditionFailure("a lost node's phone was not displaced")
        }
    }

    /// A phone has joined again, or has stopped trying.
    mutating func finishReturn(_ slot: UInt32, hasJoined: Bool, atNs: UInt64) {
        let phone = flights[Int(slot)]
        giveBack(slot)
        if hasJoined { enterRoom(at: Int(phone.entry), atNs: atNs) }
        if !hasJoined { admission.phonesThatGaveUp += 1 }
        guard case .dialing(let request)? = displaced[phone.entity] else { return }
        displaced[phone.entity] = hasJoined ? .joined(loop: phone.entry) : .gaveUp
        guard let request else { return }
        guard hasJoined else { return giveUp(request, atNs: max(atNs, nowNs)) }
        flights[Int(request)].entry = phone.entry
        send(request, atNs: atNs)
    }
}

/// A user's phone whose node has died.
enum DisplacedPhone {
    /// With the slot of the user's request, if that waits for the phone.
    case dialing(request: UInt32?)
    case joined(loop: UInt16)
    case gaveUp
}
