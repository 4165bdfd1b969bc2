import EdgeReconciler
import EdgeTypes

/// Keeps a node's list of queues in step with the store, and with the other nodes, which tell it sooner
/// and also while the store is down. Terms that the store has lost are written back.
final class TermsBook {
    /// How long a dropped queue's revision is remembered, so that a peer cannot bring the queue back.
    private static let memoryMs: Int64 = 60_000

    private let post: EventPost
    private let dispatcher: EventDispatcher
    private let readers: EventReaders
    /// The highest revision of each queue that was ever seen, and the number of that change.
    private var seen: [QueueName: (revision: Int64, change: Int, atMs: Int64)] = [:]
    private var changes = 0
    /// False until the store has given its list once.
    private(set) var isKnown = false
    private var readAtMs = Int64.min / 2
    /// Those who wait for the next reading, and whether one is in progress.
    private var waiting: [(Bool) -> Void] = []
    private var isReading = false

    init(_ post: EventPost, _ dispatcher: EventDispatcher, _ readers: EventReaders) {
        self.post = post
        self.dispatcher = dispatcher
        self.readers = readers
    }

    /// Takes a peer's terms if they are newer than any that this node has seen.
    func learn(_ terms: QueueTerms) {
        if terms.revision > seen[terms.name]?.revision ?? .min { set(terms.name, to: terms) }
    }

    /// A peer has dropped the queue of these terms.
    func forget(_ terms: QueueTerms) {
        guard dispatcher[terms.name]?.terms.incarnation == terms.incarnation else { return }
        set(terms.name, to: nil)
    }

    private func set(_ name: QueueName, to terms: QueueTerms?) {
        changes += 1
        let revision = max(seen[name]?.revision ?? .min, terms?.revision ?? .min)
        seen[name] = (revision, changes, post.host.nowMs)
        if let terms { dispatcher.adopt(terms) } else { dispatcher.remove(name) }
        dispatcher.renewCapture()
        readers.restart(name)
    }

    /// A node that knows no queue reads the store only once. Its peers tell it of the first one.
    func tick() {
        let nowMs = post.host.nowMs
        guard !isKnown || !dispatcher.queues.isEmpty, nowMs - readAtMs >= EventPace.catalogMs else {
            return
        }
        seen = seen.filter { dispatcher[$0.key] != nil || nowMs - $0.value.atMs < Self.memoryMs }
        readSoon()
    }

    /// Has the list read, unless that has just begun.
    func readSoon() {
        if !isReading, post.host.nowMs - readAtMs >= EventPace.tickMs {
            read(isAwaited: false) { _ in }
        }
    }

    /// Reads the store's list, beginning after this call. `then` is told whether that has worked.
    func read(isAwaited: Bool = true, then: @escaping (Bool) -> Void) {
        waiting.append(then)
        guard !isReading else { return }
        let (callers, before) = (exchange(&waiting, with: []), changes)
        (isReading, readAtMs) = (true, post.host.nowMs)
        var upkeep = CatalogUpkeep()
        upkeep.known = dispatcher.allTerms.filter(\.wins.isSettled)
        upkeep.writesWins = dispatcher.settings.written.admits(.rainClaimed)
        post.inStore(.read, isAwaited: isAwaited) { [upkeep] in
            try $0.catalog(upkeep)
        } then: { [unowned self] found in
            isReading = false
            if let found { take(found, readAfter: before) }
            for caller in callers { caller(found != nil) }
            if let next = waiting.popLast() { read(then: next) }
        }
    }

    private func take(_ found: [QueueTerms], readAfter change: Int) {
        isKnown = true
        // The list may be older than what a peer has said meanwhile.
        func isSettled(_ name: QueueName) -> Bool { seen[name]?.change ?? 0 <= change }
        let names = Set(found.map(\.name))
        for name in dispatcher.allTerms.map(\.name)
        where !names.contains(name) && isSettled(name) {
            set(name, to: nil)
        }
        for terms in found where dispatcher[terms.name]?.terms != terms {
            if isSettled(terms.name) { set(terms.name, to: terms) } else { learn(terms) }
        }
    }
}
