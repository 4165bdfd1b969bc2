/// Two ways to send many commands.
extension StormLines {
    /// Nobody answers any more.
    static let patienceNs: UInt64 = 60_000_000_000

    /// Open loop: each job is sent when it is due, whatever becomes of those before it.
    ///
    /// Ends when all are answered, or when nothing was sent or answered for `patienceNs`.
    ///
    /// - Parameters:
    ///   - job: the one at a place; `meantNs` says when it is due, and never falls.
    ///   - sent: told how many were, and how late the latest of them was.
    ///   - answered: returns what the same user sends next.
    /// - Returns: those who were not sent, since too many waited for an answer.
    @discardableResult
    func openLoop(
        _ count: Int, patienceNs: UInt64 = patienceNs, job: (Int) -> Job,
        command: (Job) -> String, sent: (_ count: Int, _ lateNs: UInt64) -> Void,
        answered: (Job, RESPReply) -> Job?
    ) -> [Job] {
        var unsent: [Job] = []
        var next = 0
        var lastNs = Self.now()
        while next < count || open > 0 {
            let nowNs = Self.now()
            var isBrief = false
            while next < count {
                let job = job(next)
                guard job.meantNs <= nowNs else {
                    isBrief = job.meantNs - nowNs < 1_000_000
                    break
                }
                if open < bounds.open { start(job, command) } else { unsent.append(job) }
                next += 1
                lastNs = nowNs
                sent(next, nowNs - job.meantNs)
            }
            var again: [Job] = []
            exchange(isBrief: isBrief, command) { job, reply in
                lastNs = Self.now()
                if let job = answered(job, reply) { again.append(job) }
            }
            for job in again { start(job, command) }
            if next == count, nowNs > lastNs, nowNs - lastNs > patienceNs { break }
        }
        return unsent
    }

    /// Closed loop: so many at once. Commands about the same thing, their second word, go over one
    /// connection, in order.
    ///
    /// Ends as `openLoop` does.
    func closedLoop(
        _ commands: [String], patienceNs: UInt64 = StormLines.patienceNs,
        _ answered: (Int, RESPReply) -> Void
    ) {
        guard open == 0 else { return }
        var next = 0
        var lastNs = Self.now()
        while next < commands.count || open > 0 {
            while next < commands.count && open < 2_048 {
                let thing = commands[next].split(separator: " ").dropFirst().first ?? ""
                let place = UInt32(truncatingIfNeeded: thing.hashValue) >> 1
                let job = Job(number: UInt32(next), place: place, meantNs: 0)
                start(job) { commands[Int($0.number)] }
                next += 1
            }
            exchange({ commands[Int($0.number)] }) { job, reply in
                lastNs = Self.now()
                answered(Int(job.number), reply)
            }
            guard Self.now() - lastNs < patienceNs else { return }
        }
    }
}
