import RoomTypes
import ViewerProtocol

/// The connections of one hub that are beyond their user's limit, and the pings sent for them.
struct Admissions {
    struct Newcomer {
        let commandID: UInt32
        /// How many connections must give way.
        let excess: Int
        var silent: [(ref: ViewerRef, ageMs: Int64)] = []
    }

    enum Step {
        case report(pinged: ViewerRef, to: ViewerRef)
        case decide(ViewerRef)
    }

    var newcomers: [ViewerRef: Newcomer] = [:]
    var steps = DueQueue<Step>()
}

/// The limit of a user's connections.
///
/// A phone that loses its network leaves a connection behind. So a connection beyond the limit has
/// the user's others pinged, and replaces the oldest one that does not reply.
extension RoomHub {
    /// Takes the count of the user's connections, which includes this one.
    mutating func admit(
        _ id: UInt32, _ slot: Int, _ result: RoomResult, _ context: inout RoomContext
    ) {
        var excess = 0
        if case .connections(let count) = result {
            excess = Int(count) - context.settings.connectionsPerUser
        }
        guard (1...RoomLimits.newcomersPerUser).contains(excess),
            let user = self[slot].identity?.user
        else { return endAdmission(id, slot, isAdmitted: excess <= 0, &context) }
        let ref = self[slot].ref
        admissions.newcomers[ref] = Admissions.Newcomer(commandID: id, excess: excess)
        admissions.steps.push(.decide(ref), dueMs: context.nowMs + RoomTimes.replacementMs)
        context.send(.probeUser(user, newcomer: ref), to: context.directory(of: user))
    }

    mutating func probe(_ slot: Int, for newcomer: ViewerRef, _ context: inout RoomContext) {
        let ref = self[slot].ref
        guard self[slot].phase == .connected, ref != newcomer else { return }
        if !self[slot].awaitsPong { ping(slot, &context) }
        admissions.steps.push(
            .report(pinged: ref, to: newcomer), dueMs: context.nowMs + RoomTimes.probeMs)
    }

    mutating func runAdmissions(_ context: inout RoomContext) {
        while let step = admissions.steps.pop(nowMs: context.nowMs) {
            switch step {
            case .report(let pinged, let newcomer):
                // A connection that has ended meanwhile is the first to give way.
                var ageMs = Int64.max
                if let slot = slot(of: pinged) {
                    guard self[slot].awaitsPong else { continue }
                    ageMs = context.nowMs - self[slot].openedMs
                }
                context.send(.silent(pinged, ageMs: ageMs), to: newcomer)
            case .decide(let ref):
                guard let newcomer = admissions.newcomers.removeValue(forKey: ref),
                    let slot = slot(of: ref)
                else { continue }
                let oldest = newcomer.silent.sorted { $0.ageMs > $1.ageMs }.prefix(newcomer.excess)
                for silent in oldest { context.send(.giveWay, to: silent.ref) }
                endAdmission(
                    newcomer.commandID, slot, isAdmitted: oldest.count == newcomer.excess, &context)
            }
        }
    }

    private mutating func endAdmission(
        _ id: UInt32, _ slot: Int, isAdmitted: Bool, _ context: inout RoomContext
    ) {
        // A user with a wallet region was welcomed at once.
        guard self[slot].phase != .connected else {
            if !isAdmitted { close(slot, .connectionLimit, &context) }
            return
        }
        self[slot].wait = nil
        if isAdmitted {
            welcome(id, slot, &context)
        } else {
            let limit = context.settings.connectionsPerUser
            signOut(slot, &context)
            reject(id, .overLimit("this user already has \(limit) connections"), slot, &context)
        }
        resume(slot, &context)
    }
}
