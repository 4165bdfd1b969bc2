import EdgeTypes
import Logging
import NIOCore
import Pools
import Synchronization

/// Keeps the `AccessList`s of a node's event loops current, and saves them. It runs on the first loop.
final class AccessPoller {
    private static let warningMs: Int64 = 30_000
    /// The pause between requests while tokens wait for the first list.
    private static let eagerPollMs: Int64 = 20
    /// After this many pauses, a request without a reply stops holding back the next one.
    private static let timeoutPolls: Int64 = 5

    private let loop: ServerLoop
    private let file: AccessFile
    private let newestProtocol: UInt16
    private var follower = AccessFollower()
    private var askedMs: Int64?
    private var heardMs: Int64
    private var hasWarned = false

    init(_ loop: ServerLoop, file: AccessFile, newestProtocol: UInt16) {
        self.loop = loop
        self.file = file
        self.newestProtocol = newestProtocol
        heardMs = loop.shared.nowMs
        loop.shared.accessReadMs.store(heardMs, ordering: .relaxed)
    }

    /// True if the cluster is too old to have a list. The oldest protocol proves nothing: a new
    /// data directory speaks it until it has heard of every node.
    private var isBeforeUpgrade: Bool {
        if newestProtocol < ProtocolVersion.liveShop { return true }
        return loop.spoken > ProtocolVersion.oldest && loop.spoken < ProtocolVersion.liveShop
            && loop.access.isEmpty
    }

    /// Polls until the loop halts.
    func run() {
        let nowMs = loop.shared.nowMs
        let isEager = loop.accessStanding != .current && !hasWarned
        let pauseMs = isEager ? Self.eagerPollMs : AccessFollower.pollMs
        if isBeforeUpgrade {
            heardMs = nowMs
            loop.shared.accessReadMs.store(nowMs, ordering: .relaxed)
            if loop.accessStanding != .current { publish(nil, isComplete: true) }
        } else if loop.spoken >= ProtocolVersion.liveShop {
            if askedMs.map({ nowMs - $0 >= Self.timeoutPolls * pauseMs }) ?? true { ask() }
        }
        if !hasWarned, nowMs - heardMs >= Self.warningMs { warn() }
        file.saveIfDue(loop)
        loop.after(.milliseconds(pauseMs)) { self.run() }
    }

    private func warn() {
        hasWarned = true
        guard loop.needsAccessList else { return }
        let effect = loop.accessStanding == .missing ? "accepts no token" : "goes by its last copy"
        loop.shared.settings.log?.warning(
            "cannot read revocations and bans from shard 0, so this node \(effect)")
    }

    private func ask() {
        askedMs = loop.shared.nowMs
        loop.run(AccessCommand.changes.declared, follower.arguments) {
            [self, asked = follower] answer in
            guard asked == follower else { return }
            askedMs = nil
            guard let update = follower.take(answer) else { return }
            (heardMs, hasWarned) = (loop.shared.nowMs, false)
            if !update.isEmpty { publish(update, isComplete: follower.isLoaded) }
            if follower.hasAllChanges {
                loop.shared.accessReadMs.store(heardMs, ordering: .relaxed)
            }
            guard follower.isBehind else { return }
            // The pause lets the loop read its sockets between two pages.
            loop.after(.microseconds(200)) { [self] in if askedMs == nil { ask() } }
        }
    }

    private func publish(_ update: AccessUpdate?, isComplete: Bool) {
        for peer in loop.peers {
            peer.eventLoop.execute {
                if isComplete { peer.accessStanding = .current }
                if let update { peer.apply(update) }
            }
        }
        if isComplete { loop.shared.accessStanding.withLock { $0 = .current } }
    }
}

extension NodeRunner {
    /// Starts to follow revocations and bans, and gives a list that is needed two seconds to come.
    func followAccess() async throws {
        let saved = AccessFile.read(in: options.dataDirectory, log: log)
        let isNeeded = shared.settings.tokens != nil || saved?.isEmpty == false
        let standing: AccessStanding = !isNeeded ? .current : saved == nil ? .missing : .saved
        shared.accessStanding.withLock { $0 = standing }
        for loop in loops {
            try await loop.eventLoop.submit {
                if let saved { loop.access = saved }
                loop.accessStanding = standing
            }.get()
        }
        let (loop, newest) = (loops[0], options.newestProtocol)
        try await loop.eventLoop.submit { [directory] in
            AccessPoller(loop, file: AccessFile(directory), newestProtocol: newest).run()
        }.get()
        for _ in 0..<100 {
            if try await loop.eventLoop.submit({ loop.accessStanding == .current }).get() { return }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}
