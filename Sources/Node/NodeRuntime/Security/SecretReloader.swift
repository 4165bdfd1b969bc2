import Authentication
import EdgeBus
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging
import Synchronization

/// Rereads the certificates and the files of secrets, and ends the overlap of old and new secrets.
///
/// Each file is judged by itself: one that is rejected leaves its old value in use.
actor SecretReloader {
    private struct Secret {
        var source: SecretSource
        var current: NodeOptions
        /// The values that are still valid, newest first, and when each was replaced.
        var earlier: [(options: NodeOptions, replaced: ContinuousClock.Instant)] = []
    }

    private static let watchInterval = Duration.seconds(2)
    private static let readingsPerRetry = 30

    private let runner: NodeRunner
    private let overlap: Duration
    private var secrets: [Secret]

    init(_ runner: NodeRunner) {
        self.runner = runner
        overlap = .milliseconds(runner.options.secretOverlapMs)
        secrets = runner.options.secretSources.map { Secret(source: $0, current: runner.options) }
    }

    /// Reloads after each change of the files, until the task is cancelled.
    func follow(_ watched: WatchedFiles) async {
        var (files, readings) = (watched, 0)
        while !files.paths.isEmpty, (try? await Task.sleep(for: Self.watchInterval)) != nil {
            guard
                let contents = try? await BackgroundThread.run({ WatchedFiles.read(watched.paths) })
            else { continue }
            readings += 1
            // A rejection can end without another change, as that of a certificate that is not valid yet.
            let isRetry =
                readings % Self.readingsPerRetry == 0 && files.isSteady(contents)
                && runner.shared.rejectedReloads.load(ordering: .relaxed) > 0
            if files.hasChanged(to: contents) || isRetry { reload() }
        }
    }

    func reload() {
        var rejected = 0
        for tls in runner.certificates {
            do {
                try tls.reload(nowSeconds: Int(runner.shared.time.now().wallMs / 1_000))
                runner.log.info(
                    "reloaded the certificate", metadata: ["file": "\(tls.certificatePath)"])
            } catch {
                rejected += 1
                runner.log.error(
                    "cannot reload the certificate; keeping the previous one",
                    metadata: ["error": "\(error)"])
            }
        }
        for index in secrets.indices {
            do { try reload(index) } catch {
                rejected += 1
                runner.log.error(
                    "cannot reload a secret; keeping the previous value",
                    metadata: ["secret": "\(secrets[index].source.variable)", "error": "\(error)"])
            }
        }
        runner.shared.rejectedReloads.store(rejected, ordering: .relaxed)
    }

    private func reload(_ index: Int) throws {
        var secret = secrets[index]
        guard let fresh = try secret.source.reread() else { return }
        secret.earlier.insert((secret.current, .now), at: 0)
        secret.current = fresh
        try install(secret, at: index)
        runner.log.info("replaced a secret", metadata: ["secret": "\(secret.source.variable)"])
        endOverlap(at: index, replaced: secret.earlier[0].replaced)
    }

    /// Goes on with the cluster key's overlap, if the previous process has ended during one.
    ///
    /// - Parameter options: as they were given, without the keys of that overlap.
    func resumeKeyOverlap(_ options: NodeOptions) {
        guard let index = secrets.firstIndex(where: { $0.source.variable == KeyOverlap.variable })
        else { return }
        secrets[index].current = options
        for (keys, ageMs) in KeyOverlap(options, nowMs: SystemClock.now().wallMs)?.earlier ?? [] {
            var former = options
            former.clusterKeys = keys
            let replaced = ContinuousClock.now - .milliseconds(ageMs)
            secrets[index].earlier.append((former, replaced))
            runner.log.info("the previous cluster key stays valid until its overlap ends")
            endOverlap(at: index, replaced: replaced)
        }
        // An overlap may have ended during the start.
        if secrets[index].earlier.isEmpty { try? install(secrets[index], at: index) }
    }

    private func endOverlap(at index: Int, replaced: ContinuousClock.Instant) {
        let name: Logger.Metadata = ["secret": "\(secrets[index].source.variable)"]
        Task {
            do {
                for end in [overlap / 2, overlap] {
                    try await Task.sleep(until: replaced + end)
                    try install(secrets[index], at: index)
                }
                runner.log.info("the overlap of a replaced secret has ended", metadata: name)
            } catch {
                runner.log.error("cannot end the overlap of a secret: \(error)", metadata: name)
            }
        }
    }

    private func install(_ secret: Secret, at index: Int) throws {
        var secret = secret
        let now = ContinuousClock.now
        secret.earlier.removeAll { now >= $0.replaced + overlap }
        let settled = secret.earlier.last { now < $0.replaced + overlap / 2 }?.options
        try runner.install(
            secret.source.variable, valid: [secret.current] + secret.earlier.map(\.options),
            settled: settled ?? secret.current)
        secrets[index] = secret
        guard secret.source.variable == KeyOverlap.variable,
            let current = secret.current.clusterKeys
        else { return }
        let earlier = secret.earlier.compactMap { former in
            former.options.clusterKeys.map {
                ($0, Int64((now - former.replaced) / .milliseconds(1)))
            }
        }
        do {
            try KeyOverlap(current: current, earlier: earlier)
                .write(to: runner.directory, nowMs: SystemClock.now().wallMs)
        } catch {
            runner.log.warning("cannot keep the previous cluster key for a restart: \(error)")
        }
    }
}
