import Foundation
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import ServiceLifecycle

/// One copy of the market: its listener and its background loops.
struct MarketServer {
    private let platform: Platform
    private let routes: Routes
    private let loops: [Loop]

    init(_ registry: Registry) {
        platform = registry.platform
        routes = registry.routes
        loops = registry.allLoops
    }

    /// Serves until SIGTERM or SIGINT, and then finishes the requests in progress.
    ///
    /// - Parameter onListening: is given the address with the port that was bound.
    func run(
        on address: ListenAddress, onListening: @escaping @Sendable (ListenAddress) async -> Void
    ) async throws {
        // A connection that a database has closed must be an error, not a signal.
        signal(SIGPIPE, SIG_IGN)
        var quiet = platform.log
        quiet.logLevel = .critical
        let application = Application(
            router: routes.router(for: platform),
            server: .http1(configuration: .init(idleTimeout: .seconds(60))),
            configuration: .init(
                address: .hostname(address.host, port: address.port), backlog: 1_024,
                availableConnectionsDelegate: MaximumAvailableConnections(10_000, logger: quiet)),
            onServerRunning: { channel in
                var bound = address
                bound.port = channel.localAddress?.port ?? address.port
                await onListening(bound)
            }, logger: quiet)
        var group = ServiceGroupConfiguration(
            services: [application], gracefulShutdownSignals: [.sigterm, .sigint], logger: quiet)
        group.maximumGracefulShutdownDuration = .seconds(10)
        try await withThrowingTaskGroup(of: Void.self) { [log = platform.log] tasks in
            for loop in loops { tasks.addTask { await loop.run(log: log) } }
            defer { tasks.cancelAll() }
            do { try await ServiceGroup(configuration: group).run() } catch {
                throw Unavailable("the address \(address)", "\(error); choose another with --http")
            }
        }
        await platform.edge.close()
    }
}
