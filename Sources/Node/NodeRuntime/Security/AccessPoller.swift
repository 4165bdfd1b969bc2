import Coordinator
import EdgeReplica
import EdgeServer
import EdgeTypes
import Logging
import NIOCore
import Pools
import Synchronization

/// Runs the node's `AccessMonitor` on the first loop: it keeps the loops' `AccessList`s current, and
/// saves them.
final class AccessPoller {
    private let loop: ServerLoop
    private let file: AccessFile
    private var monitor: AccessMonitor
    private var published: AccessStanding
    private var announcer: Int?

    init(_ loop: ServerLoop, _ monitor: AccessMonitor, file: AccessFile) {
        self.loop = loop
        self.monitor = monitor
        self.file = file
        published = monitor.standing
        loop.access.onNews = { [weak self] in self?.takeNews() }
    }

    private func takeNews() {
        monitor.hasNews = true
        if let query = monitor.nextQuery(nowMs: loop.shared.nowMs) { ask(query) }
    }

    /// Polls until the loop halts.
    func run() {
        let former = exchange(&announcer, with: loop.bus?.accessAnnouncer)
        // While shard 0 changed its node, neither may have announced a change.
        if announcer != former { monitor.hasNews = true }
        let turn = monitor.tick(
            nowMs: loop.shared.nowMs,
            hearsNews: announcer.flatMap { loop.bus?.hearsAccessNews(from: $0) } ?? false)
        publish(nil)
        if let query = turn.query { ask(query) }
        if turn.warns, loop.access.needsList {
            let effect =
                monitor.standing == .missing ? "accepts no token" : "uses its last copy of them"
            loop.shared.settings.log?.warning(
                "cannot read revocations and bans from shard 0, so this node \(effect)")
        }
        file.saveIfDue(loop)
        loop.after(.milliseconds(turn.pauseMs)) { self.run() }
    }

    private func ask(_ query: AccessFollower) {
        loop.coordinator.run(AccessCommand.changes.declared, query.arguments) { [self] answer in
            guard let update = monitor.take(answer, to: query, nowMs: loop.shared.nowMs) else {
                return
            }
            publish(update.isEmpty ? nil : update)
            if update.changesVerdicts { loop.bus?.sendAccessNews() }
            guard monitor.isBehind || monitor.hasNews else { return }
            // The pause lets the loop read its sockets between two pages.
            loop.after(.microseconds(200)) { [self] in
                if let next = monitor.nextQuery(nowMs: loop.shared.nowMs) { ask(next) }
            }
        }
    }

    private func publish(_ update: AccessUpdate?) {
        loop.shared.accessReadMs.store(monitor.readMs, ordering: .relaxed)
        let standing = monitor.standing
        guard update != nil || standing != published else { return }
        published = standing
        for peer in loop.peers {
            peer.eventLoop.execute {
                peer.access.standing = standing
                if let update { peer.apply(update) }
            }
        }
        loop.shared.accessStanding.withLock { $0 = standing }
    }
}

extension NodeRunner {
    /// Starts to follow revocations and bans, and gives a list that is needed two seconds to come.
    func followAccess() async throws {
        let saved = AccessFile.read(in: options.dataDirectory, log: log)
        let monitor = AccessMonitor(
            saved: saved, verifiesTokens: shared.settings.tokens != nil,
            nowMs: shared.nowMs)
        shared.accessStanding.withLock { $0 = monitor.standing }
        for loop in loops {
            try await loop.eventLoop.submit {
                // Draws wait for this, even if the list is empty.
                loop.setAccess(saved ?? AccessList())
                loop.access.standing = monitor.standing
            }.get()
        }
        let loop = loops[0]
        try await loop.eventLoop.submit { [directory] in
            AccessPoller(loop, monitor, file: AccessFile(directory)).run()
        }.get()
        for _ in 0..<100 {
            if try await loop.eventLoop.submit({ loop.access.standing == .current }).get() {
                return
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}
