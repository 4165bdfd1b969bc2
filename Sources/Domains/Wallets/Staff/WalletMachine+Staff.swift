import EdgeMachine
import EdgeTypes

/// The daily limits of staff, and approvals above them. One shard decides, so a limit holds across
/// nodes and restarts. A request counts before it is sent, and a doubtful one stays counted.
extension WalletMachine {
    private static let staffPauseMs: Int64 = 60_000
    private static let listedApprovals = 200

    private func ageMs(of request: StaffRequest, _ step: ShardStep) -> Int64 {
        step.timeMs - step.origin(ofStampMs: request.timeMs)
    }

    /// The requests of the last day. O(`StaffRequest.totalLimit`).
    private func staffRequests(_ step: ShardStep) -> [StaffRequest] {
        finance.staff.slots.map { finance.staff[$0] }
            .filter { ageMs(of: $0, step) < StaffRequest.lifetimeMs }
    }

    private func staffRequest(_ id: Text64, _ step: ShardStep) -> StaffRequest? {
        guard let slot = finance.staff.find(id),
            ageMs(of: finance.staff[slot], step) < StaffRequest.lifetimeMs
        else { return nil }
        return finance.staff[slot]
    }

    private static func countedFen(of requests: [StaffRequest]) -> Fen {
        requests.reduce(0) { $0 + ($1.state == .counted ? $1.fen : 0) }
    }

    mutating func claim(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let (person, fen) = (given.name("person"), Fen(given.number("fen") ?? 0))
        let reason = try given.text(at: 5, "the reason", mostBytes: StaffRequest.reasonBytes)
        let own = staffRequests(step).filter { $0.person == person }
        let (usedFen, limitFen) = (Self.countedFen(of: own), Fen(given.number("limit") ?? 0))
        func reply(_ fields: [Value.Field]) {
            step.reply(command.ticket, .map(fields + [.init("used", .integer(usedFen))]))
        }
        // Once its request id has left memory, the same call may move money again, as a gift does.
        var (id, round) = (given.name("id"), 1)
        while let known = staffRequest(id, step), known.attempts > 0,
            ageMs(of: known, step) >= settings.retentionMs
        {
            round += 1
            id = Text64("\(given.name("id").description.prefix(48))-\(round)")
        }
        let withinMs = given.number("within").map { Int64($0) } ?? .max
        // A request that was rejected, or whose approval has lapsed, can be made again with a reason.
        if var known = staffRequest(id, step), known.person == person, fen <= known.fen,
            ![.approved, .used].contains(known.state) || ageMs(of: known, step) <= withinMs,
            known.state != .rejected || reason.isEmpty || reason == known.reason
        {
            if known.mayRun {
                known.begin(nowMs: step.timeMs)
                commit(.staffChanged, known, &step)
            }
            return reply(known.fields)
        }
        var new = StaffRequest(
            name: id, person: person, action: given.name("action"), fen: fen, state: .counted,
            timeMs: step.timeMs)
        // An amount of 0 stands for one that is not known in advance.
        if fen > 0, fen <= limitFen - usedFen {
            new.rain = given.name("rain").bytes
            new.begin(nowMs: step.timeMs)
        } else {
            guard !reason.isEmpty else { return reply([.init("state", .text("over"))]) }
            (new.state, new.reason) = (.waiting, reason)
            new.call = try given.text(at: 6, "the request", mostBytes: StaffRequest.callBytes)
        }
        try checkRoom(for: new, beside: own, step)
        commit(.staffChanged, new, &step)
        precondition(
            new.state != .counted
                || Self.countedFen(of: staffRequests(step).filter { $0.person == person })
                    <= limitFen,
            "a person exceeds the daily limit alone")
        reply(new.fields)
    }

    private func checkRoom(for new: StaffRequest, beside own: [StaffRequest], _ step: ShardStep)
        throws(WalletError)
    {
        try checkRoom(step)
        let approvals = own.count { $0.state != .counted }
        guard own.count < StaffRequest.personLimit, finance.staff.count < StaffRequest.totalLimit,
            new.state == .counted || approvals < StaffRequest.approvalLimit
        else {
            throw WalletError(
                .full,
                "in a day, a person may make \(StaffRequest.personLimit) requests that move money "
                    + "and ask for \(StaffRequest.approvalLimit) approvals, and all staff may make "
                    + "\(StaffRequest.totalLimit); let a back end send such numbers")
        }
    }

    mutating func release(_ command: Command, _ step: inout ShardStep) {
        if var known = staffRequest(command.arguments.name("id"), step), known.attempts > 0 {
            known.undo()
            if known.attempts == 0, known.state == .counted {
                commit(WalletRecordType.staffForgotten.rawValue, &step) { $0.put(known.name) }
            } else {
                commit(.staffChanged, known, &step)
            }
        }
        step.reply(command.ticket, .map([]))
    }

    /// Passes a rain's counts to its successor. No person keeps more than the successor's total.
    mutating func moveCounts(_ command: Command, _ step: inout ShardStep) {
        let given = command.arguments
        let (rain, fen) = (given.name("rain").bytes, Fen(given.number("fen") ?? 0))
        // The order of the table's slots may differ between replicas.
        let requests = staffRequests(step).filter { !rain.isEmpty && $0.rain == rain }
            .sorted { ($0.timeMs, $0.name.description) > ($1.timeMs, $1.name.description) }
        var done: [Text64] = []
        for latest in requests where !done.contains(latest.person) {
            done.append(latest.person)
            let own = requests.filter { $0.person == latest.person }
            let isLower = fen < Self.countedFen(of: own)
            for var moved in isLower ? [latest] : own {
                moved.rain = given.name("successor").bytes
                // Under its old name, a repeat that fails would release the count.
                if isLower { (moved.name, moved.fen) = (unusedStaffName(step), fen) }
                commit(.staffChanged, moved, &step)
            }
            guard isLower else { continue }
            for request in own {
                commit(WalletRecordType.staffForgotten.rawValue, &step) { $0.put(request.name) }
            }
        }
        step.reply(command.ticket, .map([]))
    }

    private func unusedStaffName(_ step: ShardStep) -> Text64 {
        var number = step.sequence
        while finance.staff.find(Text64("lowered-\(number)")) != nil { number += 1 }
        return Text64("lowered-\(number)")
    }

    mutating func decide(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let (person, isApproved) = (given.name("person"), given.text("verdict") == "approve")
        let reason = try given.text(at: 3, "the reason", mostBytes: StaffRequest.reasonBytes)
        guard !reason.isEmpty else { throw ArgumentError("a decision needs a reason") }
        guard var known = staffRequest(given.name("id"), step), known.state != .counted else {
            throw WalletError(
                .noTransfer, "there is no approval \(given.name("id")); each lasts for a day")
        }
        guard !isApproved || person != known.person else {
            throw WalletError(.noPermission, "a second person must approve your request")
        }
        switch (known.state, isApproved) {
        case (.waiting, _), (.approved, false):
            known.decide(isApproved: isApproved, by: person, reason: reason, nowMs: step.timeMs)
            commit(.staffChanged, known, &step)
        case (.approved, true), (.used, true), (.rejected, false): break
        case (.used, false), (.rejected, true), (.counted, _):
            throw WalletError(.mismatch, "approval \(known.name) is \(known.state) already")
        }
        step.reply(command.ticket, .map(known.fields))
    }

    func listStaff(_ command: Command, _ step: inout ShardStep) {
        let (all, person) = (staffRequests(step), command.arguments.name("person"))
        func rank(_ request: StaffRequest) -> (Int, UnixMs, String) {
            let isOpen = request.state == .waiting || request.state == .approved
            return (isOpen ? 1 : 0, request.timeMs, request.name.description)
        }
        let approvals = all.filter { $0.state != .counted }.sorted { rank($0) > rank($1) }
            .prefix(Self.listedApprovals).map { Value.map($0.fields) }
        let own = all.filter { $0.person == person }
        let rains = own.filter { !$0.rain.isEmpty && $0.fen > 0 }.sorted { rank($0) > rank($1) }
            .map {
                Value.array([.text(String(decoding: $0.rain, as: UTF8.self)), .integer($0.fen)])
            }
        step.reply(
            command.ticket,
            .map([
                .init("used", .integer(Self.countedFen(of: own))),
                .init("approvals", .array(approvals)), .init("rains", .array(rains)),
            ]))
    }

    mutating func forgetStaffRequests(_ step: inout ShardStep) {
        guard finance.hasExpiringStaff, step.monotonicMs >= finance.nextStaffMs else { return }
        forgetApprovedTerms(&step)
        let old = finance.staff.slots.map { finance.staff[$0] }
            .filter { ageMs(of: $0, step) >= StaffRequest.lifetimeMs }
        for request in old.prefix(Self.workPerTick) {
            commit(WalletRecordType.staffForgotten.rawValue, &step) { $0.put(request.name) }
        }
        finance.nextStaffMs =
            step.monotonicMs + (old.count > Self.workPerTick ? 10 : Self.staffPauseMs)
    }

    mutating func applyStaff(_ type: WalletRecordType, _ record: DomainRecord) -> Bool {
        finance.isUsed = true
        guard type == .staffForgotten else {
            guard let request = StaffRequest(record) else { return false }
            finance.staff.put(request)
            return true
        }
        var reader = FieldReader(record.bytes)
        guard let slot = finance.staff.find(reader.text()), reader.isComplete else { return false }
        finance.staff.remove(slot)
        return true
    }
}
