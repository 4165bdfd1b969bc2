import Authentication
import EdgeServer
import NodeRuntime
import Pools
import Synchronization

/// What fills up or runs out.
extension MetricsText {
    static func addLimits(_ runner: NodeRunner, _ text: inout Page) async throws {
        let ratios = try await runner.limits.measure(runner)
        for (name, ratio) in ratios.sorted(by: { $0.key < $1.key }) {
            text.add(
                "downpour_limit_used_ratio", "gauge", "The used share of a limit; 1 is all of it.",
                "limit=\"\(name)\"", (ratio * 10_000).rounded() / 10_000)
        }
        func gauge(_ name: String, _ help: String, _ value: Int?) {
            if let value { text.add(name, "gauge", help, "", Double(value)) }
        }
        gauge(
            "downpour_quarantined_units", "Units that a crash or a loss has taken off sale.",
            Int(try await AdminStatus.quarantinedUnits(runner).count))
        let disk = runner.limits.disk
        gauge(
            "downpour_memory_bytes", "Resident memory without mapped files.",
            ProcessMemory.usedBytes)
        gauge(
            "downpour_memory_limit_bytes", "The value of --max-memory.",
            runner.options.maxMemoryBytes)
        gauge(
            "downpour_memory_full", "1 while new work is rejected for lack of memory.",
            runner.shared.isMemoryFull.load(ordering: .relaxed) ? 1 : 0)
        gauge(
            "downpour_disk_free_bytes", "Free space for the data directory.", disk.space?.freeBytes)
        gauge(
            "downpour_unstored_actions", "Actions of people that wait for the store.",
            runner.shared.unstoredActions.load(ordering: .relaxed))
        gauge("downpour_journal_bytes", "The size of the journal's files.", disk.journalBytes)
        gauge("downpour_snapshot_bytes", "The size of the snapshots.", disk.snapshotBytes)
        gauge(
            "downpour_certificate_expiry_timestamp_seconds",
            "When the first of the TLS certificates expires.",
            runner.certificates.map(\.validSeconds.upperBound).min())
        gauge(
            "downpour_reload_rejected", "Secrets and certificates that the last reload rejected.",
            runner.shared.rejectedReloads.load(ordering: .relaxed))
        gauge(
            "downpour_trades_due", "Pending trades that wait for a query of their provider.",
            runner.shared.accountQueues.dueCount)
        addPayouts(runner, &text)
        gauge(
            "downpour_provider_rejected_products",
            "Kinds of trade that a provider rejects for the whole account.",
            runner.providerRejections.count)
        text.add(
            "downpour_provider_rejected_trades_total", "counter",
            "Payments, refunds and payouts that a provider has rejected.", "",
            Double(runner.rejectedTradeCount))
        text.add(
            "downpour_provider_failures_total", "counter",
            "Calls to payment providers without a usable reply.", "",
            Double(runner.shared.providerFailures.load(ordering: .relaxed)))
        text.add(
            "downpour_provider_rejected_notifications_total", "counter",
            "Notifications that were not authentic, or not for this merchant.", "",
            Double(runner.shared.rejectedNotifications.load(ordering: .relaxed)))
    }
}
