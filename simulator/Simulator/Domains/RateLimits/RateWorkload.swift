import EdgeMachine
import EdgeTypes
import RateLimits

/// Clients on all nodes that ask for more than one limit allows. Its oracle: while no shard changes
/// its primary, they get no more than the burst and the rate give.
final class RateWorkload: DomainWorkload {
    static let name = "rates"
    private static let clients = 3
    private static let perSecond: UInt64 = 4
    private static let burst: UInt64 = 3

    static func faulty(_ domain: Domain) -> Domain {
        domain.with { FaultyMachine(inner: RateMachine(), defect: .fastClock) }
    }

    private unowned let driver: DomainDriver
    private var active = RateWorkload.clients
    private var allowed = 0
    /// When the allowed requests of one `period` were sent.
    private var sentNs: [UInt64] = []
    private var sentPeriod = -1

    init(_ driver: DomainDriver) {
        self.driver = driver
        for _ in 0..<Self.clients {
            driver.after(ms: driver.below(500)) { [unowned self] in take() }
        }
    }

    var isFinished: Bool { active == 0 }

    func ended() {}

    /// Changes whenever a bucket may have been forgotten.
    private var period: Int { driver.world.nodes.reduce(driver.takeovers) { $0 + $1.boot } }

    private func take() {
        guard driver.isBusy || allowed == 0 else { return active -= 1 }
        let (askedNs, askedPeriod) = (driver.nowNs, period)
        var words = ["rate.take", "gateway", "\(Self.perSecond)", "1000", "burst", "\(Self.burst)"]
        let cost = driver.world.scenario.has(.interventions) ? 1 + driver.below(2) : 1
        if cost > 1 { words += ["cost", "\(cost)"] }
        driver.call(words) { [unowned self] reply in
            if reply?[0] == .text("allowed") {
                allowed += 1
                if askedPeriod == period { for _ in 0..<cost { check(askedNs) } }
            }
            driver.after(ms: 50 + driver.below(300)) { [unowned self] in take() }
        }
    }

    private func check(_ askedNs: UInt64) {
        if sentPeriod != period { (sentNs, sentPeriod) = ([], period) }
        sentNs.append(askedNs)
        for sinceNs in sentNs {
            let count = sentNs.count { $0 >= sinceNs }
            // One percent is added for the drift of the nodes' clocks.
            let most = Self.burst + (driver.nowNs - sinceNs) * Self.perSecond / 990_000_000
            if count > most {
                driver.world.fail(Self.name, "\(count) requests were allowed where \(most) may be")
            }
        }
    }
}
