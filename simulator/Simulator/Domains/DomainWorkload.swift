import EdgeCore
import EdgeMachine
import Wallets

/// The clients of one domain in a fault run, with the oracle that judges what they see.
protocol DomainWorkload: AnyObject {
    /// As `Domain.name`, and as a scenario's `domains` lists it.
    static var name: String { get }
    /// The domain with a bug that this workload's oracle must find.
    static func faulty(_ domain: Domain) -> Domain

    /// Schedules the clients' first steps.
    init(_ driver: DomainDriver)

    /// True once the clients have nothing more to do.
    var isFinished: Bool { get }
    /// Called after the last power loss, each time the store has caught up. It may send commands.
    ///
    /// - Returns: true if the run may end.
    func audit() -> Bool
    /// Called when everything has settled and the store has caught up.
    func ended()
}

extension DomainWorkload {
    func audit() -> Bool { true }
}

/// The list of the simulator's workloads.
public enum DomainWorkloads {
    static let all: [any (DomainWorkload & SendableMetatype).Type] = [
        LockWorkload.self,
        TimerWorkload.self,
        RateWorkload.self,
        AccessWorkload.self,
        WalletWorkload.self,
        DrawWorkload.self,
    ]

    public static var names: [String] { all.map { $0.name } }

    /// Why a scenario cannot have its domains; nil if it can.
    public static func problem(_ scenario: Scenario) -> String? {
        guard let domains = scenario.domains else { return nil }
        if let unknown = domains.first(where: { !names.contains($0) }) {
            return "there is no domain \(unknown); use \(names.joined(separator: ", "))"
        }
        if Set(domains).count < domains.count { return "a domain is listed twice" }
        guard scenario.isCluster else { return "domains need cluster: true" }
        if scenario.hasWallets, scenario.rooms != nil {
            return "wallets cannot be combined with rooms"
        }
        return nil
    }

    /// The machines of a simulated core. `faulty` names the domain that gets a bug.
    static func domains(
        faulty: String?, walletDefect: WalletDefect?, wallets: WalletSettings
    )
        -> [Domain]
    {
        Domain.all(hasStore: true, wallets: wallets).map { domain in
            if let walletDefect { return walletDefect.wrap(domain, wallets) }
            guard domain.name == faulty else { return domain }
            return all.first { $0.name == faulty }?.faulty(domain) ?? domain
        }
    }
}
