import Authentication
import EdgeBus
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import NIOSSL
import Synchronization

/// Finds out when the certificates end that a node depends on: its own, and the database's.
package final class CertificateWatch: Sendable {
    /// The raw values appear in the admin API.
    package enum Use: String, CaseIterable, Sendable {
        /// `--cluster-cert`, `--cluster-ca` and `--tls-cert`.
        case cluster, authority, clients
        /// The database server's with its authorities, and the one that the node shows to it.
        case database, login
    }

    package struct Reading: Sendable {
        package let use: Use
        /// The file, or the server's address.
        package let name: String
        /// Nil if the certificate is rejected, or the database's client library does not show it.
        package var endsMs: UnixMs?
        package var error: String?
    }

    /// A certificate that ends within this time is a problem.
    package static let noticeMs: Int64 = 30 * 86_400_000

    private static let interval = Duration.seconds(5)
    /// Each look at a server takes a connection, so it is rare while nothing is wrong.
    private static let intervalsPerLook = 60

    private let files = Mutex<[Reading]>([])
    private let servers = Mutex<[Reading]>([])

    package func readings(_ runner: NodeRunner) -> [Reading] {
        let served = [(Use.cluster, runner.clusterTLS), (.clients, runner.tls)].compactMap {
            use, tls in
            tls.map {
                Reading(
                    use: use, name: $0.certificatePath,
                    endsMs: UnixMs($0.validSeconds.upperBound) * 1_000)
            }
        }
        return served + files.withLock { $0 } + servers.withLock { $0 }
    }

    /// Until the task is cancelled.
    func run(_ runner: NodeRunner) async {
        var address: MySQLAddress?
        if case .mysql(let given)? = try? NodeRunner.storeURL(runner.options) { address = given }
        let paths = [
            (Use.authority, runner.clusterTLS == nil ? nil : runner.options.clusterAuthority),
            (.login, address?.certificateFile),
        ].compactMap { use, path in path.map { (use, $0) } }
        guard !paths.isEmpty || address?.isVerified == true else { return }
        for turn in 0... {
            let noticeEndMs = runner.shared.time.now().wallMs + Self.noticeMs
            let isDue =
                turn % Self.intervalsPerLook == 0
                || servers.withLock { seen in
                    seen.isEmpty
                        || seen.contains { $0.error != nil || $0.endsMs ?? .max < noticeEndMs }
                }
            try? await BackgroundThread.run { [self, address] in
                let found = paths.compactMap(Self.read)
                files.withLock { $0 = found }
                guard isDue, let address, address.isVerified else { return }
                let seen = address.endpoints.compactMap { Self.look(at: $0, of: address) }
                servers.withLock { $0 = seen }
            }
            guard (try? await Task.sleep(for: Self.interval)) != nil else { return }
        }
    }

    /// While an authority is replaced, its file has both, and the later one counts.
    private static func read(_ use: Use, _ path: String) -> Reading? {
        let ends = ((try? NIOSSLCertificate.fromPEMFile(path)) ?? []).map(\.notValidAfter)
        return (use == .authority ? ends.max() : ends.first).map {
            Reading(use: use, name: path, endsMs: UnixMs($0) * 1_000)
        }
    }

    /// Nil if the server cannot be asked, which other problems of the verdict report.
    private static func look(at server: MySQLAddress.Endpoint, of address: MySQLAddress) -> Reading?
    {
        var reading = Reading(use: .database, name: server.description)
        do {
            reading.endsMs = try address.certificateEndMs(at: server)
        } catch {
            guard case .untrusted = error else { return nil }
            reading.error = error.description
        }
        return reading
    }
}
