import DownpourClient
import Logging
import Synchronization

/// Compares the streaming server with the shows once a second, in every copy.
///
/// It records which streams run, tells their rooms, and disconnects publishers who have lost their
/// right. It asks the server and does not wait to be called, so a lost call or a restart on either
/// side leaves nothing wrong.
final class StreamWatch: Sendable {
    private struct Probe {
        var isReachable = false
        var unconverted = 0
    }

    /// The job that tells a room the state of its stream.
    private static let roomJob = "stream-state"

    let settings: StreamSettings
    private let platform: Platform
    private let server: MediaMTX
    private let last = Mutex(Probe())

    init(_ platform: Platform, _ settings: StreamSettings) {
        self.platform = platform
        self.settings = settings
        server = MediaMTX(url: settings.apiURL)
    }

    /// Whether this copy's last call to the server succeeded. The server asks the market about that
    /// call, so this also proves that it can ask about publishers.
    var isReachable: Bool { last.withLock { $0.isReachable } }

    func register(in registry: inout Registry) {
        registry.loop("watching the streams", every: .seconds(1)) { [self] in
            try await look()
            return false
        }
        registry.onJob(Self.roomJob) { [self] in try await tellRoom(of: Int64($0) ?? 0) }
    }

    private func look() async throws {
        let paths: [MediaMTX.Path]
        do { paths = try await server.paths() } catch {
            last.withLock { $0 = Probe() }
            _ = try await record([:], others: .unknown)
            throw error
        }
        var sources: [String: MediaMTX.Path] = [:]
        for path in paths {
            if let name = path.stream(in: MediaMTX.sourceFolder) { sources[name] = path }
        }
        let converted = paths.compactMap { $0.stream(in: MediaMTX.convertedFolder) }
        let unconverted =
            settings.playback.webrtcURL == nil ? 0 : Set(sources.keys).subtracting(converted).count
        last.withLock { $0 = Probe(isReachable: true, unconverted: unconverted) }

        // The database is read after the server, so it has every key that a publisher has used.
        let allowed = try await record(
            sources.mapValues { .receiving(bytes: $0.bytes) }, others: .absent)
        guard !sources.isEmpty else { return }
        let displaced = try await platform.database.readLatest { [settings] in
            try StreamSlots(limit: settings.maxStreams, in: $0).displaced
        }
        for (name, path) in sources where !allowed.contains(name) || displaced.contains(name) {
            guard let source = path.source else { continue }
            try await server.disconnect(source)
            platform.log.info(
                displaced.contains(name)
                    ? "disconnected a rehearsal, because the server is full"
                    : "disconnected a publisher whose show has ended or whose key was replaced",
                metadata: ["connection": "\(source.id)"])
        }
    }

    /// Applies the samples, by name, and `others` to the remaining live streams.
    ///
    /// - Returns: the names of those streams whose shows have not ended.
    private func record(_ samples: [String: ShowStream.Sample], others: ShowStream.Sample)
        async throws -> Set<String>
    {
        let streams = try await platform.database.readLatest {
            try ShowStream.all(
                where: "t.state = 'live' OR t.name IN (\(list: samples.keys))", in: $0)
        }
        let nowMs = platform.clock.nowMs
        let changes = streams.sorted { $0.show < $1.show }
            .map { (old: $0, new: $0.after(samples[$0.name] ?? others, nowMs: nowMs)) }
            .filter { $0.old != $0.new }
        if !changes.isEmpty {
            try await platform.database.write { db in
                for (old, new) in changes {
                    guard try old.update(to: new, in: db), old.state != new.state else { continue }
                    try Jobs.add(Self.roomJob, key: String(old.show), in: db)
                }
            }
        }
        return Set(streams.map(\.name))
    }

    /// The event has the state, so that a crowd need not read the show again.
    private func tellRoom(of id: Int64) async throws {
        var told: ShowStream.State?
        // It is read again after each event, because a later job may have overtaken this one.
        while let show = try await platform.database.readLatest({ try Show.find(id, in: $0) }),
            show.state == .live, let state = show.stream?.state, state != told
        {
            try await platform.edge.call(
                .roomPublish(show.room, json: #"{"type":"stream","state":"\#(state.rawValue)"}"#))
            told = state
        }
    }

    func writeMetrics(to page: inout MetricsPage) async {
        let rows = try? await withDeadline(.seconds(3), for: "the database") { [platform] in
            try await platform.database.readLatest {
                try $0.rows(
                    "SELECT t.state, COUNT(*) AS total FROM \(ShowStream.open) GROUP BY t.state")
            }
        }
        page.begin("streams", "gauge", "Streams of shows that have not ended, by state.")
        for state in ShowStream.State.allCases where rows != nil {
            let row = rows?.first { $0.text("state") == state.rawValue }
            page.add(row?.integer("total") ?? 0, ["state": state.rawValue])
        }
        page.begin(
            "streams_limit", "gauge", "New streams are rejected at this number of live ones.")
        page.add(settings.maxStreams)
        page.begin("streams_unconverted", "gauge", "Streams that arrive but have no WebRTC.")
        page.add(last.withLock { $0.unconverted })
    }
}
