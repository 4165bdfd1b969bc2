import Authentication
import EdgeBus
import EdgeMemory
import EdgeServer
public import EdgeTypes
import Foundation
import JSON
import Logging
import NIOCore
import ServiceLifecycle
import UnixSignals

/// The operators' listener, as the node that runs it sees it.
package protocol AdminListener: Sendable {
    var address: SocketAddress? { get }
    func stop() async
}

/// A node as a process: start, serve, SIGHUP, SIGTERM, stop.
public enum NodeService {
    /// Runs until SIGTERM or SIGINT.
    ///
    /// - Returns: whether everything that was acknowledged is safe.
    package static func run(
        _ options: NodeOptions, startAdmin: (NodeRunner) async throws -> any AdminListener
    ) async throws -> Bool {
        let handler = NodeLog(options)
        defer { handler.writer.flush() }
        let log = Logger(label: options.name) { _ in handler }
        #if DEVELOPMENT_BUILD
            log.warning(
                "this development build is not for production; topology/install makes one that is")
        #endif
        for note in options.tokenNotes() { log.info("\(note)") }
        for warning in options.unknownVariables + options.secretWarnings() {
            log.warning("\(warning)")
        }
        let files = WatchedFiles(options)
        try await OwnHosts.waitUntilResolved(options, log)
        var starting = options
        if let overlap = KeyOverlap(options, nowMs: SystemClock.now().wallMs) {
            starting.clusterKeys = overlap.ring(overlapMs: options.secretOverlapMs)
        }
        let runner = try await NodeRunner(starting, log: log)
        defer { runner.removeReadyFile() }
        let issuerKeys = runner.shared.settings.tokens?.issuerKeys
        await issuerKeys?.load(log)
        let refreshing = Task { await issuerKeys?.follow(log) }
        defer { refreshing.cancel() }
        let exporting = Task { await runner.telemetry?.traces?.run() }
        defer { exporting.cancel() }
        let memory = options.maxMemoryBytes.map { budget in
            Task { await MemoryGuard(budgetBytes: budget, shared: runner.shared, log: log).run() }
        }
        defer { memory?.cancel() }
        let addresses = try await runner.listen()
        let admin = try await startAdmin(runner)
        runner.shared.addresses = {
            var told = ServerShared.Addresses()
            told.http = text(addresses.http)
            told.resp = text(addresses.resp)
            told.admin = text(admin.address)
            return told
        }()
        let signals = await UnixSignalsSequence(trapping: .sighup, .sigterm, .sigint)
        let isWelcome = try await runner.isWelcome()
        runner.shared.setCutOff(!isWelcome)
        let maintenance = Task { await NodeMaintenance(runner: runner, log: log).run() }
        let reports = Task { await BooksRepair(runner).followReports() }
        let ready: @Sendable () throws -> Void = {
            try writeReadyFile(options, addresses, admin.address, bus: runner.cluster?.address)
        }
        if isWelcome { try ready() }
        let late = Task { if !isWelcome { try await runner.becomeWelcome(ready) } }
        defer { late.cancel() }
        log.info(
            "serving",
            metadata: [
                "http": "\(text(addresses.http))", "resp": "\(text(addresses.resp))",
                "admin": "\(text(admin.address))",
                "console": "\(options.adminScheme)\(text(admin.address))/",
            ])
        let secrets = SecretReloader(runner)
        await secrets.resumeKeyOverlap(options)
        let reloads = Task { await secrets.follow(files) }
        defer { reloads.cancel() }
        let certificates = Task { await runner.certificateWatch.run(runner) }
        defer { certificates.cancel() }
        let slices = Task { await runner.pauseCopiedSlices() }
        defer { slices.cancel() }
        let limits = Task { await runner.limits.run(runner) }
        let cashier = Task { await runner.tendCashier() }
        let schema = Task { await runner.publishSchema() }
        let webhookIDs = Task { await runner.beginUniqueWebhookIDs() }
        for await signal in signals {
            guard signal == .sighup else { break }
            await secrets.reload()
            issuerKeys?.requestRefresh()
            await runner.reloadBannedWords()
        }
        limits.cancel()
        cashier.cancel()
        schema.cancel()
        webhookIDs.cancel()
        log.info("draining", metadata: ["milliseconds": "\(options.drainMs)"])
        await runner.drain(ms: options.drainMs)
        reports.cancel()
        maintenance.cancel()
        await maintenance.value
        await admin.stop()
        let isClean = try await runner.stop()
        exporting.cancel()
        _ = await exporting.value
        log.info("stopped", metadata: ["clean": "\(isClean)"])
        return isClean
    }

    private static func text(_ address: SocketAddress?) -> String { address?.hostAndPort ?? "" }

    /// Written whole or not at all.
    private static func writeReadyFile(
        _ options: NodeOptions,
        _ addresses: (http: SocketAddress?, resp: SocketAddress?), _ admin: SocketAddress?,
        bus: SocketAddress?
    ) throws {
        guard let path = options.readyFile else { return }
        let bus = text(bus)
        let fields: [Value.Field] = [
            .init("name", .text(options.name)),
            .init("http", .text(text(addresses.http))),
            .init("resp", .text(text(addresses.resp))),
            .init("bus", bus.isEmpty ? .null : .text(bus)),
            .init("admin", .text(text(admin))),
            .init("pid", .integer(Int64(ProcessInfo.processInfo.processIdentifier))),
        ]
        try Data(JSONText.of(.map(fields)).utf8).write(
            to: URL(fileURLWithPath: path), options: .atomic)
    }
}

/// Values as JSON text.
public enum JSONText {
    public static func of(_ value: Value) -> String {
        var sink = ByteSink()
        JSONWriter.append(value, to: &sink)
        return String(decoding: sink.bytes, as: UTF8.self)
    }
}
