import EdgeStores
import RedisSync

/// Sends commands to the primary that Redis Sentinel names.
///
/// A primary that has been replaced may go on accepting writes, and a sentinel that is cut off with
/// it goes on naming it. So `check` queries all sentinels again, and the highest configuration
/// epoch wins.
final class SentinelRoute: RedisRoute {
    private let sentinels: Sentinels
    private let primary: RedisSession
    let layout = RedisLayout.single

    init(_ address: RedisAddress, primaryName: String, name: String) throws(RedisError) {
        let sentinels = Sentinels(address, primaryName: primaryName, clientName: name)
        let primary = try RedisSession.open(address.at(try sentinels.primary()), name: name)
        _ = try primary.historyAsPrimary()
        self.sentinels = sentinels
        self.primary = primary
    }

    var runID: String { primary.runID }

    func send(_ commands: [RedisCommand]) throws(RedisError) -> [RedisValue] {
        try primary.send(commands)
    }

    func check() throws(RedisError) {
        // While no sentinel replies, the primary stays in use.
        if let named = try? sentinels.primary(), named != primary.endpoint {
            throw .notReady("the primary has moved from \(primary.endpoint) to \(named)")
        }
        try primary.check()
    }

    func memory() throws(RedisError) -> RedisMemory? { try primary.memory() }

    func close() {
        primary.close()
        sentinels.close()
    }
}

/// The connections to the sentinels of a URL.
private final class Sentinels {
    /// How long a sentinel that timed out is skipped, as each attempt delays the writes.
    private static let rest = Duration.seconds(15)
    private static let longestWaitMs = 1_000

    private var address: RedisAddress
    private let primaryName: String
    private let clientName: String
    private var sessions: [RedisAddress.Endpoint: RedisSession] = [:]
    private var skippedUntil: [RedisAddress.Endpoint: ContinuousClock.Instant] = [:]
    /// The reply with the highest epoch so far.
    private var latest: (endpoint: RedisAddress.Endpoint, epoch: Int64)?
    /// The epoch of each sentinel's last reply.
    private var epochs: [RedisAddress.Endpoint: Int64] = [:]

    init(_ address: RedisAddress, primaryName: String, clientName: String) {
        self.address = address
        self.address.user = address.sentinelUser
        self.address.password = address.sentinelPassword
        self.address.database = 0
        self.primaryName = primaryName
        self.clientName = clientName
    }

    func close() { sessions = [:] }

    func primary() throws(RedisError) -> RedisAddress.Endpoint {
        var problem: RedisError?
        var replies: [(endpoint: RedisAddress.Endpoint, epoch: Int64)] = []
        for sentinel in address.endpoints {
            let start = ContinuousClock.now
            if let until = skippedUntil[sentinel], start < until { continue }
            do throws(RedisError) {
                let found = try query(sentinel)
                // A sentinel's epoch falls only when SENTINEL REMOVE and MONITOR start it anew.
                if found.epoch < epochs[sentinel] ?? 0 { latest = nil }
                epochs[sentinel] = found.epoch
                replies.append(found)
            } catch {
                sessions[sentinel] = nil
                if start.duration(to: .now) >= .milliseconds(Self.longestWaitMs) {
                    skippedUntil[sentinel] = ContinuousClock.now + Self.rest
                }
                // A sentinel's own error says more than another one's silence.
                if case .unreachable = error { problem = problem ?? error } else { problem = error }
            }
        }
        for found in replies where found.epoch >= latest?.epoch ?? 0 { latest = found }
        if let latest { return latest.endpoint }
        switch problem {
        case .unreachable(let text): throw .unreachable("no sentinel replies: \(text)")
        case .denied(let text):
            throw .denied(
                "a sentinel replied \(text) (the sentinels' account is given by the parameters "
                    + "sentinel_username and sentinel_password)")
        default: throw problem ?? .unreachable("no sentinel replies")
        }
    }

    private func query(
        _ sentinel: RedisAddress.Endpoint
    ) throws(RedisError) -> (endpoint: RedisAddress.Endpoint, epoch: Int64) {
        let session = try session(sentinel)
        // The epoch comes first, so that the address is no older. During a failover, MASTER still
        // shows the old address.
        let replies = try session.send([
            RedisCommand("SENTINEL", "MASTER", primaryName),
            RedisCommand("SENTINEL", "GET-MASTER-ADDR-BY-NAME", primaryName),
        ])
        if case .error(let text) = replies[1] { throw RedisError(answer: text) }
        let place = replies[1].array
        guard place.count == 2, let host = place[0].text,
            let port = place[1].integer.flatMap({ UInt16(exactly: $0) })
        else {
            throw .unsupported(
                "the sentinel \(sentinel) monitors no primary of the name in the URL; "
                    + "SENTINEL MASTERS lists the names")
        }
        let epoch = replies[0].pairs["config-epoch"]?.integer ?? 0
        return (RedisAddress.Endpoint(host: host, port: port), epoch)
    }

    private func session(_ sentinel: RedisAddress.Endpoint) throws(RedisError) -> RedisSession {
        if let session = sessions[sentinel] { return session }
        var place = address.at(sentinel)
        // Once the primary is known, a silent sentinel must not hold up the writes for long.
        if latest != nil {
            place.connectTimeoutMs = min(place.connectTimeoutMs, Self.longestWaitMs)
            place.timeoutMs = min(place.timeoutMs, Self.longestWaitMs)
        }
        let session = try RedisSession.open(place, name: clientName, to: .sentinel)
        guard session.mode == .sentinel else {
            throw .unsupported("\(sentinel) is not a sentinel; check its port, or write redis://")
        }
        sessions[sentinel] = session
        return session
    }
}
