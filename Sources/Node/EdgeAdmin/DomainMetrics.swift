import EdgeMachine

extension MetricsText {
    static func addDomains(_ domains: [DomainCounters], core: String, _ text: inout Page) {
        for domain in domains {
            let label = "\(core),domain=\"\(domain.name)\""
            text.add(
                "downpour_domain_items", "gauge",
                "Locks, timers, rate keys, rooms, or inboxes and follows in memory, on primaries and backups.",
                label,
                Double(domain.items))
            text.add(
                "downpour_domain_commands_total", "counter", "Commands that a domain has run.",
                label, Double(domain.commands))
            text.add(
                "downpour_domain_records_total", "counter", "Records that a domain has applied.",
                label, Double(domain.records))
            guard domain.name == "wallets" else { continue }
            text.add(
                "downpour_wallet_retired_requests", "gauge",
                "Request ids of transfers and holds that only a filter and the store have.", core,
                Double(domain.retired))
            text.add(
                "downpour_trades_stuck", "gauge",
                "Refunds and payouts about which their provider gives no reply.", core,
                Double(domain.stuck))
            text.add(
                "downpour_payment_cases", "gauge",
                "Open cases: money that cannot be booked or does not move.", core,
                Double(domain.cases))
        }
    }
}
