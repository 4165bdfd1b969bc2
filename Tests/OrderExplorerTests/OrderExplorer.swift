import EdgeTypes
import Testing
import Wallets

/// Runs moves that race on one order, in each schedule that can matter, and compares every result
/// with the serial orders of those moves in `OrderModel`.
final class OrderExplorer {
    /// The first move has `turns[0]` turns, the second `turns[1]`, and then each ends in that order.
    private struct Schedule: CustomStringConvertible {
        var turns: [Int] = []
        /// The turn of the first move whose reply is lost.
        var lostTurn: Int?

        var isSerial: Bool { turns.isEmpty && lostTurn == nil }
        var description: String { "turns \(turns), lost reply \(lostTurn ?? -1)" }
    }

    private typealias Turns = [ExplorerHost.Turn]

    let world: OrderWorld
    let scene: OrderScene
    private(set) var model: OrderModel
    private let start: OrderWorld.Saved
    /// The first result of each exploration that the model does not have.
    private(set) var problems: [String] = []

    init(_ scene: OrderScene) throws {
        (self.scene, world) = (scene, try OrderWorld(scene))
        model = OrderModel(scene)
        for move in scene.moves {
            let host = ExplorerHost(world)
            try world.begin(move, on: host)
            host.run()
            let (found, expected) = (world.word(host.answer, to: move), model.run(move))
            if found != expected {
                problems.append("\(scene): \(move) got \(found), not \(expected)")
            }
            try world.settle()
        }
        if scene.isArchived {
            try world.archive()
            model.archive()
        }
        start = try world.save()
    }

    /// Takes each order of the two moves, with preemptions or with one lost reply.
    ///
    /// - Parameter preemptions: the most in one schedule, up to 2. With 0, no reply is lost either.
    func explore(_ first: OrderMove, _ second: OrderMove, preemptions: Int = 2) throws {
        let known = problems.count
        let orders = first == second ? [[first, second]] : [[first, second], [second, first]]
        let serial = try orders.map { try run($0, Schedule()) }
        guard problems.count == known, preemptions > 0 else { return }
        for (index, moves) in orders.enumerated() {
            let own = serial[index][0]
            let others = serial[index][1] + serial[orders.count - 1 - index][0]
            for lost in own.indices where own[lost].hasReply && own[lost].isWrite {
                try run(moves, Schedule(lostTurn: lost))
                guard problems.count == known else { return }
            }
            for cut in Self.preemptions(of: own, by: others) {
                let turns = try run(moves, Schedule(turns: [cut]))
                for back in Self.preemptions(of: turns[1], by: Array(turns[0].dropFirst(cut)))
                where preemptions > 1 {
                    try run(moves, Schedule(turns: [cut, back]))
                    guard problems.count == known else { return }
                }
                guard problems.count == known else { return }
            }
        }
    }

    /// Takes three moves in one schedule, in which the first two are preempted.
    func sample(_ moves: [OrderMove], turns: [Int]) throws {
        try run(moves, Schedule(turns: turns))
    }

    /// The turns before which the other move could change what they see, or see what they change.
    private static func preemptions(of own: Turns, by others: Turns) -> [Int] {
        let written = Set(others.flatMap(\.writtenTrades))
        let hasWrites = others.contains(where: \.isWrite)
        return own.indices.dropFirst().filter {
            own[$0].isWrite || own[$0].readTrade.map(written.contains) ?? hasWrites
        }
    }

    @discardableResult
    private func run(_ moves: [OrderMove], _ schedule: Schedule) throws -> [Turns] {
        try world.restore(start)
        let hosts = moves.map { _ in ExplorerHost(world) }
        hosts[0].lostTurn = schedule.lostTurn
        for (index, move) in moves.enumerated() {
            try world.begin(move, on: hosts[index])
            hosts[index].run(until: index < schedule.turns.count ? schedule.turns[index] : 1_000)
        }
        for host in hosts { host.run() }
        let turns = hosts.map(\.turns)
        var replies = zip(hosts, moves).map { world.word($0.answer, to: $1) }
        try world.settle()
        for (index, move) in moves.enumerated() {
            for _ in 0..<3 where Self.isOpen(replies[index]) {
                try world.begin(move, on: hosts[index], isRetry: true)
                hosts[index].run(until: 2_000)
                let before = exchange(
                    &replies[index], with: world.word(hosts[index].answer, to: move))
                try world.settle()
                if before == replies[index], !before.hasPrefix("-") { break }
            }
        }
        if let problem = try problem(with: replies, to: moves, isSerial: schedule.isSerial) {
            let lines = moves.map { world.command(for: $0) ?? "\($0)" }
            problems.append("\(scene): \(lines.joined(separator: " | ")); \(schedule): \(problem)")
        }
        return turns
    }

    /// True for a reply that its caller follows up with a retry.
    private static func isOpen(_ reply: String) -> Bool {
        reply == "-unknown" || reply == "-tryAgain" || isWaiting(reply)
    }

    /// True for a pending refund, and for a provider's own refund that has opened a case.
    private static func isWaiting(_ reply: String) -> Bool {
        reply.hasPrefix("pending") || reply == "case"
    }

    // MARK: Judging

    private func problem(with replies: [String], to moves: [OrderMove], isSerial: Bool) throws
        -> String?
    {
        if let trade = world.unfinished.first {
            return "\(trade.kind) \(trade.id) stays \(trade.state): \(trade.reason) \(replies)"
        }
        if let wallet = world.store.postedFen.first(where: world.isLacking) {
            return "\(wallet.key) does not have its postings"
        }
        let trades = world.store.trades.values
        let failed = trades.filter { $0.state == .failed }.map { ($0.id, $0.fen) }
        if let account = trades.compactMap({ OrderAccount($0) }).first, account.waitingFen > 0,
            Repayment.abandonedFen(among: failed) >= account.waitingFen
        {
            return "the audit finds money that nothing will take out of the escrow"
        }
        let outcome = try world.outcome()
        var nearest = ""
        // In a race, a step may fail if it has moved nothing.
        let excused = moves.indices.filter {
            !isSerial && !moves[$0].isFact && !Self.isOpen(replies[$0])
                && (replies[$0] == "failed" || replies[$0] == "insufficient"
                    || replies[$0].hasPrefix("-"))
        }
        let isAllowed = anySerialOrder(of: moves, skipping: excused, isGiven: isSerial) {
            words, end in
            let fits = zip(words, replies).allSatisfy { $0 == nil || $0 == $1 }
            if fits || nearest.isEmpty {
                nearest = "\(words.map { $0 ?? "skipped" }) \(end.outcome)"
            }
            return fits && end.outcome == outcome
                && (end.hasDoubt
                    || world.provider.keptFen == -outcome.numbers["provider", default: 0])
        }
        return isAllowed ? nil : "\n  got \(replies) \(outcome)\n  not \(nearest)"
    }

    /// True if each of two moves changes something, alone or after the other; or if they are the same.
    /// A record that is rejected both before and after a payment counts, since a race could let it through.
    func bothMatter(_ first: OrderMove, _ second: OrderMove) -> Bool {
        func matters(_ move: OrderMove, after other: OrderMove) -> Bool {
            var (alone, later) = (model, model)
            _ = later.run(other)
            let before = later.outcome
            _ = (alone.run(move), later.run(move))
            if case .record = move, !model.isPaid, later.isPaid { return true }
            return alone.outcome != model.outcome || later.outcome != before
        }
        return first == second || (matters(first, after: second) && matters(second, after: first))
    }

    /// True if the model gives no word for one of the moves, in one of their orders.
    func isUnspecified(_ moves: [OrderMove]) -> Bool {
        anySerialOrder(of: moves, skipping: [], isGiven: false) { words, end in
            words.contains(OrderModel.unspecified) || end.isOverdrawn
        }
    }

    /// Tries each order of the moves' halves, with and without each move that may be skipped.
    ///
    /// - Parameter isGiven: true to take only the order of `moves`.
    private func anySerialOrder(
        of moves: [OrderMove], skipping: [Int], isGiven: Bool,
        _ accepts: ([String?], OrderModel) -> Bool
    ) -> Bool {
        func search(_ model: OrderModel, _ words: [String?], left: [Int], begun: Set<Int>) -> Bool {
            guard !left.isEmpty else {
                var end = model
                end.settle()
                // A retry shows the state that a waiting refund has reached.
                let last = zip(words, moves).map { word, move in
                    word.map(Self.isWaiting) == true ? end.take(move) : word
                }
                return accepts(last, end)
            }
            for index in left.prefix(isGiven ? 1 : left.count) {
                let rest = left.filter { $0 != index }
                if skipping.contains(index), !begun.contains(index),
                    search(model, words, left: rest, begun: begun)
                {
                    return true
                }
                var (next, words) = (model, words)
                words[index] =
                    begun.contains(index) ? next.finish(moves[index]) : next.take(moves[index])
                if search(
                    next, words, left: words[index] == nil ? left : rest,
                    begun: begun.union([index]))
                {
                    return true
                }
            }
            return false
        }
        return search(model, moves.map { _ in nil }, left: Array(moves.indices), begun: [])
    }
}
