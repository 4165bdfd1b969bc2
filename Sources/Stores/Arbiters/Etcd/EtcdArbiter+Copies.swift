import EdgeReconciler
import EdgeTypes

/// All decisions of an arbiter at one moment: `etcd.json` in a backup.
public struct EtcdContent: Codable, Sendable {
    public static let fileName = "etcd.json"

    var format = EtcdState.currentFormat
    var identity = String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
    var keys: [String: String] = [:]

    /// The names of the nodes that hold a copy of a shard.
    ///
    /// - Throws: `StoreError` if the content is invalid, or of a later release.
    public func members() throws -> [String] {
        guard format <= EtcdState.currentFormat else {
            throw StoreError.newerSchema(
                found: format, known: EtcdState.currentFormat, path: "the backup of etcd")
        }
        if let key = keys.keys.first(where: { !EtcdKey.isContent($0) }) {
            throw StoreError.badRow("the backup of etcd has the unknown key \(key)")
        }
        var mirror = EtcdMirror()
        try mirror.take(keys.mapValues { EtcdEntry(value: $0, revision: 0) })
        let numbers = Set(try mirror.news(after: -1).configurations.flatMap(\.members).map(\.node))
        return mirror.nodes.filter { numbers.contains(UInt64($0.key)) }.map(\.value.name).sorted()
    }
}

/// Copies into and out of etcd, for moves and backups.
extension EtcdArbiter {
    /// True if etcd has a complete arbiter, accepted or not.
    public func exists() throws(StoreError) -> Bool {
        try use { session in
            try session.refresh()
            return session.mirror.state?.phase == .active
        }
    }

    /// - Throws: also while etcd may lack decisions, since a restore would make that state valid.
    public func content() throws(StoreError) -> EtcdContent {
        try useCurrent { session in
            try session.checkDecides()
            return EtcdContent(
                identity: try session.activeState().identity,
                keys: session.mirror.entries.filter { EtcdKey.isContent($0.key) }.mapValues(\.value)
            )
        }
    }

    /// Fills an empty etcd from a backup, for nodes that kept running. It then has to be accepted.
    public func load(_ content: EtcdContent) throws {
        _ = try content.members()
        try stage(content, isRestored: true)
        try activate(content.identity, isRestored: true)
    }

    /// Rejects an etcd that has an arbiter.
    public func requireEmpty() throws(StoreError) {
        try use { try Self.requireEmpty($0) }
    }

    private static func requireEmpty(_ session: EtcdSession) throws {
        try session.refresh()
        guard session.mirror.state?.phase == .active else { return }
        throw StoreError.notForThis(
            "etcd already has an arbiter under \(session.address), and nothing is overwritten; "
                + "choose another name= in DOWNPOUR_ETCD_URLS")
    }

    /// Writes the keys, which decide nothing until `activate`. It replaces an interrupted copy.
    func stage(_ content: EtcdContent, isRestored: Bool = false) throws(StoreError) {
        try use { session in
            try Self.requireEmpty(session)
            let held = session.mirror.entries.filter { EtcdKey.isContent($0.key) }
            let cluster = content.keys[EtcdKey.cluster]
            guard held.keys.allSatisfy({ content.keys[$0] != nil }),
                held[EtcdKey.cluster]?.value ?? cluster == cluster
            else {
                throw StoreError.notForThis(
                    "etcd has a part of another arbiter under \(session.address); choose another "
                        + "name= in DOWNPOUR_ETCD_URLS")
            }
            var state = EtcdState(identity: content.identity, isRestored: isRestored)
            try session.pin(&state)
            try session.commit([.put(EtcdKey.state, try EtcdRecords.json(state))])
            try session.refresh()
            guard session.mirror.state?.identity == content.identity else {
                throw EtcdSession.Conflict()
            }
            try session.overwrite(content.keys.sorted { $0.key < $1.key })
        }
    }

    /// Lets the keys that were staged under this identity decide. It may be repeated.
    func activate(_ identity: String, isRestored: Bool = false) throws(StoreError) {
        try use { session in
            try session.refresh()
            // A restored copy that is still loading may be incomplete, so `load` alone ends it.
            guard var state = session.mirror.state, state.identity == identity,
                state.phase == .active || state.isRestored == isRestored
            else {
                _ = try session.activeState()
                throw StoreError.notForThis(
                    "the arbiter under \(session.address) belongs to another store; correct "
                        + "DOWNPOUR_ETCD_URLS or DOWNPOUR_STORE_URL")
            }
            guard state.phase == .loading else { return }
            state.phase = .active
            try session.commit([.put(EtcdKey.state, try EtcdRecords.json(state))])
        }
    }
}
