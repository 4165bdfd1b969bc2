import EdgeMachine
import EdgeTypes

/// Request ids: remembered, retired to the filter and the store, checked there, and forgotten.
///
/// Those of transfers, holds and back ends' gifts count for `WalletLimits.requestMs`. Those of phones'
/// gifts and of orders' charges are *brief*, and count for `WalletSettings.retentionMs`.
extension WalletMachine {
    private static let requestsPerForgetting = 4_096

    // MARK: Remembering

    /// Finds an id of any kind that has not left memory.
    func rememberedRequest(_ key: UInt64) -> RequestLog.Entry? {
        requests.find(key) ?? briefRequests.find(key)
    }

    mutating func remember(_ request: RequestMark, timeMs: UnixMs, isBrief: Bool = false) {
        let entry = RequestLog.Entry(
            key: request.key, values: request.values, seconds: UInt32(clamping: timeMs / 1_000))
        // Releases up to 0.8.0 stored one log, so the second one begins with the first retirement.
        let isApart = isBrief && retired.isUsed
        if isApart { briefRequests.add(entry) } else { requests.add(entry) }
        guard (isApart ? briefRequests.count : requests.count) == 1 else { return }
        nextForgettingMs = min(nextForgettingMs, timeMs + settings.retentionMs)
    }

    // MARK: Checking

    /// True if a transfer or hold waits behind an earlier one of its connection.
    @inline(__always)
    mutating func waitsInLine(_ command: Command, payer: WalletName) -> Bool {
        guard !checked.lines.isEmpty, let line = checked.line(of: command.ticket, payer: payer)
        else { return false }
        checked.add([command], to: line)
        return true
    }

    /// True if the command waits for the store, because its id may have been retired.
    mutating func waitsForStore(
        _ command: Command, _ request: RequestMark, payer: WalletName, _ step: inout ShardStep
    ) throws(WalletError) -> Bool {
        guard let hit = retired.find(request.key), checked.unusedKey != request.key else {
            return false
        }
        guard step.mayWait else {
            throw WalletError(.tryAgain, "too many payments are under way; try again")
        }
        let check = RequestCheck(shard: step.shard, key: request.key, hit: hit)
        checked.add(
            .init(
                check: check, payer: payer,
                deadlineMs: step.monotonicMs + CheckedRequests.patienceMs, commands: [command]))
        step.signal(check)
        return true
    }

    /// Takes the result of a `RequestCheck`, and ends the wait of all lines that it decides.
    mutating func takeCheck(_ command: Command, _ step: inout ShardStep) {
        let given = command.arguments
        let (key, seen, usedMs) = (given.number("key"), given.number("seen"), given.number("used"))
        // A late result says nothing of an id that was used and retired after its query.
        let lines = checked.take {
            ($0.check.key >> 2) == key && $0.check.hit.sequence <= seen ?? 0
        }
        for var line in lines {
            guard let usedMs else {
                giveUp(line, &step)
                continue
            }
            let first = line.commands.removeFirst()
            if usedMs > 0 {
                step.fail(
                    first.ticket, .used,
                    "wallet \(line.payer.quoted) used this request id on "
                        + "\(ChinaTime.text(UnixMs(clamping: usedMs))) (UTC+8), so nothing was moved "
                        + "now; only a new payment needs a new id")
            } else {
                checked.unusedKey = line.check.key
                execute(first, &step)
                checked.unusedKey = nil
            }
            while let next = line.commands.first {
                if let later = checked.line(of: next.ticket, payer: line.payer) {
                    checked.add(line.commands, to: later)
                    break
                }
                execute(line.commands.removeFirst(), &step)
            }
        }
        step.reply(command.ticket, .null)
    }

    mutating func expireChecks(_ step: inout ShardStep) {
        let nowMs = step.monotonicMs
        guard checked.deadlineMs <= nowMs else { return }
        for line in checked.take(where: { $0.deadlineMs <= nowMs }) { giveUp(line, &step) }
    }

    private func giveUp(_ line: CheckedRequests.Line, _ step: inout ShardStep) {
        for command in line.commands {
            step.fail(
                command.ticket, .tryAgain,
                "wallet \(line.payer.quoted) may have used a request id before, and the store is "
                    + "down, is behind or has a gap; nothing was moved, so try again")
        }
    }

    // MARK: Forgetting

    /// Without a shared store, the log keeps its ids for as long as they count.
    private var logRetentionMs: Int64 {
        retired.isUsed && !retiresRequests
            ? max(settings.retentionMs, WalletLimits.requestMs) : settings.retentionMs
    }

    private var retiresRequests: Bool { hasStore && settings.isStoreShared }

    /// When the next request ids leave a log or the filter.
    func requestsDueMs(_ step: ShardStep) -> UnixMs {
        min(
            dueMs(of: 0, in: requests, after: logRetentionMs, step),
            dueMs(of: 0, in: briefRequests, after: settings.retentionMs, step), oldestSetDueMs(step)
        )
    }

    private func oldestSetDueMs(_ step: ShardStep) -> UnixMs {
        guard let seconds = retired.sets.first?.seconds.upperBound else { return .max }
        return step.origin(ofStampMs: 1_000 * UnixMs(seconds)) + 1_000 + WalletLimits.requestMs
    }

    /// When a request, counted from the oldest, may leave its log.
    private func dueMs(of number: Int, in log: RequestLog, after keptMs: Int64, _ step: ShardStep)
        -> UnixMs
    {
        guard number < log.count else { return .max }
        return step.origin(ofStampMs: 1_000 * UnixMs(log[number].seconds)) + 1_000 + keptMs
    }

    private func dueCount(in log: RequestLog, after keptMs: Int64, most: Int, _ step: ShardStep)
        -> Int
    {
        var count = 0
        while count < most, dueMs(of: count, in: log, after: keptMs, step) <= step.timeMs {
            count += 1
        }
        return count
    }

    mutating func forgetRequests(_ step: inout ShardStep) {
        let most = Self.requestsPerForgetting
        let count = dueCount(in: requests, after: logRetentionMs, most: most, step)
        if count > 0, retiresRequests || !retired.isUsed {
            // Without a shared store the list is empty, and only begins the second log.
            let leaving = 0..<(retiresRequests ? min(count, RetiredList.limit) : 0)
            let list = RetiredList(items: leaving.map { (requests[$0].key, requests[$0].seconds) })
            commit(.requestsRetired, list, &step)
        } else if count > 0 {
            commit(WalletRecordType.requestsForgotten.rawValue, &step) { $0.put(Int64(count)) }
        }
        let brief = dueCount(in: briefRequests, after: settings.retentionMs, most: most, step)
        if brief > 0 {
            commit(WalletRecordType.briefRequestsForgotten.rawValue, &step) { $0.put(Int64(brief)) }
        }
        if oldestSetDueMs(step) <= step.timeMs {
            commit(WalletRecordType.requestSetDropped.rawValue, &step) { _ in }
        }
        nextForgettingMs = requestsDueMs(step)
    }

    // MARK: Records

    mutating func applyRequests(
        _ type: WalletRecordType, _ record: DomainRecord, _ step: ShardStep
    ) -> Bool {
        if type == .requestsRetired {
            guard let items = RetiredList(record)?.items, items.count <= requests.count,
                items.indices.allSatisfy({ requests[$0].key == items[$0].key })
            else { return false }
            retired.isUsed = true
            for item in items {
                retired.add(item.key, seconds: item.seconds, sequence: step.sequence)
            }
            requests.forget(items.count)
        } else if type == .requestSetDropped {
            guard record.bytes.isEmpty, !retired.sets.isEmpty else { return false }
            retired.dropOldestSet()
        } else {
            let isBrief = type == .briefRequestsForgotten
            var reader = FieldReader(record.bytes)
            let held = isBrief ? briefRequests.count : requests.count
            let count = Int(reader.integer(in: 0...Int64(held)))
            guard reader.isComplete else { return false }
            if isBrief { briefRequests.forget(count) } else { requests.forget(count) }
        }
        finance.identified.forgetOld(step)
        return true
    }
}
