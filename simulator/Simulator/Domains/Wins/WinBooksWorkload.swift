import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A team that lends a budget to a few rains, and creates them again before and after it closes them: as a
/// retry, and as the next show would. `WinBooksOracle` compares its books with the events.
///
/// The extra `win-books` starts it, because it needs the events `rain.claimed`.
final class WinBooksWorkload: DomainWorkload {
    static let name = "win-books"
    /// The request id of the creation that reuses a rain's id.
    static let reusingRequest = "next"

    static func faulty(_ domain: Domain) -> Domain { domain }

    private static let users = 12
    private static let visitsMs: UInt64 = 5_000
    /// Enough to reach a rain while it closes, once it is closed, and after it has retired.
    private static let repeats = 5

    private unowned let driver: DomainDriver
    private let oracle: WinBooksOracle
    private var openCalls = 1

    var isFinished: Bool { openCalls == 0 }

    init(_ driver: DomainDriver) {
        self.driver = driver
        guard let oracle = driver.world.oracles.lazy.compactMap({ $0 as? WinBooksOracle }).first
        else { preconditionFailure("the world has no oracle of wins' books") }
        self.oracle = oracle
        driver.after(ms: driver.below(500)) { [unowned self] in begin() }
    }

    /// The oracle checks the books by itself.
    func ended() {}

    private func begin() {
        open("won-1", "SLICES \(max(1, driver.world.scenario.regions))")
        open("won-2", "SLICES \(4 + driver.below(3)) TIERS 2x300=phone,3x100=bag")
        insist("group.set won wins 9") { [unowned self] _ in open("won-3", "GROUP won") }
        openCalls -= 1
    }

    /// Sends a command until it has a reply, or an error that a retry would get again.
    private func insist(_ line: String, afterMs: UInt64 = 0, then: @escaping (CallResult) -> Void) {
        openCalls += 1
        driver.after(ms: afterMs) { [unowned self] in
            let call = DomainCall(line.split(separator: " ").map(String.init), driver.world)
            driver.send(call, watcher: nil) { [unowned self] result in
                defer { openCalls -= 1 }
                switch result {
                case .error(let code, _)? where [.tryAgain, .unknown, .full].contains(code): break
                case let result?: return then(result)
                case nil: break
                }
                // After a loss, a command may not end.
                guard driver.isBusy || driver.world.lost.lastNs == nil else { return }
                insist(line, afterMs: 50 + driver.below(200), then: then)
            }
        }
    }

    private func open(_ rain: String, _ options: String) {
        let creation = "RAIN.CREATE \(rain) AMOUNT 2000 COUNT \(8 + driver.below(8)) \(options)"
        insist(creation + " REQUEST first") { [unowned self] result in
            guard result.value != nil else { return }
            grab(rain, "first") { [unowned self] hasWon in
                if hasWon { reuseID(creation) }
                run(rain, creation)
            }
        }
    }

    private func run(_ rain: String, _ creation: String) {
        for user in 0..<Self.users {
            grab(rain, user % 2 == 0 ? "\(9_000 + user)" : "fan-\(user)") { _ in }
        }
        insist("RAIN.CLOSE \(rain)", afterMs: driver.below(2 * Self.visitsMs)) {
            [unowned self] result in
            if result.value != nil { createAgain(creation, left: Self.repeats) }
        }
    }

    private func grab(_ rain: String, _ user: String, then: @escaping (_ hasWon: Bool) -> Void) {
        let afterMs = user == "first" ? 0 : driver.below(Self.visitsMs)
        insist("RAIN.GRAB \(rain) \(user)", afterMs: afterMs) {
            [unowned self] result in
            guard let reply = result.value, [.text("granted"), .text("repeat")].contains(reply[0]),
                let fen = reply[1].number
            else { return then(false) }
            oracle.told(user, won: fen, in: rain)
            then(true)
        }
    }

    /// The next show takes the id of a rain that has given a packet, and may still be open.
    private func reuseID(_ creation: String) {
        insist(creation + " REQUEST \(Self.reusingRequest)") { [unowned self] result in
            let world = driver.world
            guard world.lost.lastNs == nil, result.value != nil else { return }
            world.fail(Self.name, "used: \(creation) with another request id got OK")
        }
    }

    private func createAgain(_ creation: String, left: Int) {
        guard left > 0 else { return }
        let id = ["", " REQUEST first", " REQUEST second"][Int(driver.below(3))]
        insist(creation + id, afterMs: driver.below(300 * UInt64(Self.repeats + 1 - left))) {
            [unowned self] result in
            // A home that has crashed may have the rain without its request id.
            let mayFail = !oracle.hasRequestID(String(creation.split(separator: " ")[1]))
            switch (result, id == " REQUEST first") {
            case _ where driver.world.lost.lastNs != nil: return
            case (.error(.exists, _), false), (.value, true): break
            case (.error(.exists, _), true) where mayFail: break
            default: return driver.world.fail(Self.name, "closed: \(creation + id) got \(result)")
            }
            createAgain(creation, left: left - 1)
        }
    }
}
