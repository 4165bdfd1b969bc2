import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation

/// Questions about the past, spread over replicas of the store.
///
/// A replica answers where it is no further behind the primary than `stalenessMs`, and has what the
/// caller has seen already; otherwise another one does, or the primary. What a replica knows is
/// read in the same snapshot as the answer. Replicas apply transactions in the primary's order, as
/// those of MySQL and MariaDB do unless told otherwise. Safe to use from any thread; blocks.
public final class HistoryPool: @unchecked Sendable {
    // SAFETY: everything that changes is changed under `condition`; a history is used by one thread,
    // which has taken it out of `places`.

    /// How often who has answered.
    public struct Counters: Sendable, Equatable {
        public var byPrimary: UInt64 = 0
        public var byReplicas: UInt64 = 0
        /// Replicas passed over because they were behind.
        public var stale: UInt64 = 0
        /// Replicas passed over because they did not answer, or with an error.
        public var unreachable: UInt64 = 0
    }

    private struct Place {
        let store: StoreURL
        var idle: [StoreHistory] = []
        /// When all open connections were last in use at once.
        var busyAtMs: UInt64 = 0
        var isDownUntilMs: UInt64 = 0
        /// What was told of it last; nil: it answers.
        var problem: String?
    }

    /// Questions at once, and those that wait for their turn.
    private static let mostAtOnce = 8
    private static let mostWaiting = 64
    private static let retryMs: UInt64 = 1_000

    private let condition = NSCondition()
    /// The primary, then the replicas.
    private var places: [Place]
    private let stalenessMs: UInt64
    private var running = 0
    private var waiting = 0
    private var turn = 0
    private var told = Counters()
    /// How far the primary had come when that was looked at last.
    private var floor: WatermarkTable?
    /// The primary's, which its replicas have too; nil: not known yet.
    private var identity: String?
    private var floorAtMs: UInt64 = 0
    private var isLooking = false
    /// It did not answer the last time.
    private var isSilent = false
    private let report: @Sendable (_ replica: String, _ problem: String?) -> Void

    /// - Parameters:
    ///   - replicas: of the primary; empty: it answers everything.
    ///   - report: is told what a replica has begun to fail with, and nil once it answers again.
    public init(
        primary: StoreURL, replicas: [StoreURL] = [], stalenessMs: Int = 5_000,
        report: @escaping @Sendable (_ replica: String, _ problem: String?) -> Void = { _, _ in }
    ) {
        self.report = report
        places = ([primary] + replicas.flatMap(\.places)).map { Place(store: $0) }
        self.stalenessMs = UInt64(max(0, stalenessMs))
    }

    public var counters: Counters { locked { told } }

    /// Closes all connections to each server but one, unless they were all needed a short time ago.
    public func closeSpareConnections(afterMs: UInt64 = 10_000) {
        locked {
            for index in places.indices where Self.nowMs >= places[index].busyAtMs + afterMs {
                guard case .mysql = places[index].store else { continue }
                places[index].idle = places[index].idle.suffix(1)
            }
        }
    }

    /// Asks whoever may answer.
    ///
    /// - Parameters:
    ///   - seen: entries (`EntryID`) that the caller has seen: the answer is not older.
    ///   - body: the questions; called again elsewhere where a replica fails.
    /// - Throws: `StoreError.behind` where not even the primary has what the caller has seen;
    ///   `.locked` where too many ask; else what the primary or `body` throws.
    public func read<T>(
        seen: [Int64] = [], _ body: (StoreHistory) throws -> T
    ) throws -> T {
        try enter()
        defer { leave() }
        for index in replicasInTurn() {
            do {
                let floor = freshFloor()
                let answer = try ask(index, from: floor, seen, body)
                note(nil, index)
                return answer
            } catch StoreError.behind {
                locked { told.stale += 1 }
            } catch let error as StoreError {
                // Whatever is wrong with it, its password included, others may know.
                note("\(error)", index)
                locked {
                    told.unreachable += 1
                    places[index].isDownUntilMs = Self.nowMs + Self.retryMs
                }
            }
        }
        return try ask(0, from: nil, seen, body)
    }

    private func note(_ problem: String?, _ index: Int) {
        let isNews = locked {
            defer { places[index].problem = problem }
            return places[index].problem != problem
        }
        if isNews { report("\(places[index].store)", problem) }
    }

    private func ask<T>(
        _ index: Int, from floor: WatermarkTable?, _ seen: [Int64],
        _ body: (StoreHistory) throws -> T
    ) throws -> T {
        let known = locked {
            if places[index].idle.count <= 1 { places[index].busyAtMs = Self.nowMs }
            return places[index].idle.popLast()
        }
        let history = try known ?? StoreHistory(places[index].store)
        let identity = index == 0 ? nil : locked { self.identity }
        let answer = try history.asOfOneMoment { history in
            if let identity, try history.identity() != identity {
                throw StoreError.notForThis(
                    "\(places[index].store) is not a replica of the store; check DOWNPOUR_STORE_READ_URL"
                )
            }
            try Self.check(history, floor, seen)
            return try body(history)
        }
        // One that has failed is not used again.
        locked {
            places[index].idle.append(history)
            if index == 0 { told.byPrimary += 1 } else { told.byReplicas += 1 }
        }
        return answer
    }

    private static func check(
        _ history: StoreHistory, _ floor: WatermarkTable?, _ seen: [Int64]
    ) throws {
        guard floor != nil || !seen.isEmpty else { return }
        let shards = Set(seen.map { EntryID.shard(of: $0) }).sorted()
        let marks = try floor == nil ? history.watermarks(of: shards) : history.watermarks()
        for shard in floor?.shards ?? [] {
            guard marks[shard].sequence >= (floor?[shard].sequence ?? 0) else {
                throw StoreError.behind("shard \(shard) at \(marks[shard].sequence)")
            }
        }
        for id in seen where marks[EntryID.shard(of: id)].sequence < EntryID.sequence(of: id) {
            throw StoreError.behind(
                "shard \(EntryID.shard(of: id)) at \(marks[EntryID.shard(of: id)].sequence)")
        }
    }

    // MARK: How far replicas have to be

    /// What the primary had at most `stalenessMs` ago. While it does not answer, it writes nothing:
    /// what it had last stays good enough; where nobody knows that, whoever lives is asked.
    ///
    /// While it is silent one question at a time looks, since a primary without power answers late or
    /// never.
    private func freshFloor() -> WatermarkTable {
        let askedMs = Self.nowMs
        let known: WatermarkTable? = locked {
            guard let floor else { return nil }
            let isFresh =
                askedMs <= floorAtMs + stalenessMs / 2 || askedMs < places[0].isDownUntilMs
            if isFresh || isLooking && isSilent { return floor }
            isLooking = true
            return nil
        }
        if let known { return known }
        let told = try? ask(0, from: nil, []) { (try $0.watermarks(), try $0.identity()) }
        return locked {
            isLooking = false
            isSilent = told == nil
            if let (marks, identity) = told {
                self.identity = identity
                self.told.byPrimary -= 1
                floorAtMs = askedMs
                floor = marks
                return marks
            }
            let nowMs = Self.nowMs
            let pauseMs = max(Self.retryMs, min(nowMs - askedMs, stalenessMs))
            places[0].isDownUntilMs = nowMs + pauseMs
            let last = floor ?? WatermarkTable()
            floor = last
            return last
        }
    }

    private func replicasInTurn() -> [Int] {
        locked {
            turn &+= 1
            let count = places.count - 1
            let nowMs = Self.nowMs
            return (0..<count).map { 1 + (turn + $0) % count }
                .filter { places[$0].isDownUntilMs <= nowMs }
        }
    }

    // MARK: Turns

    private func enter() throws {
        condition.lock()
        defer { condition.unlock() }
        guard waiting < Self.mostWaiting else {
            throw StoreError.locked("too many history queries are waiting; try again")
        }
        waiting += 1
        while running >= Self.mostAtOnce { condition.wait() }
        waiting -= 1
        running += 1
    }

    private func leave() {
        locked {
            running -= 1
            condition.signal()
        }
    }

    private func locked<T>(_ body: () throws -> T) rethrows -> T {
        condition.lock()
        defer { condition.unlock() }
        return try body()
    }

    private static var nowMs: UInt64 { DispatchTime.now().uptimeNanoseconds / 1_000_000 }
}
