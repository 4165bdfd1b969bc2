import ScenarioFiles

/// A rain or a sale of a show, and what its viewers were told.
final class ShowPool {
    /// Only generated viewers have it, so that no real one wins play money.
    static let tag = "downpour-load"

    let plan: ShowScenario.Pool
    /// Its name in the cluster.
    let id: String
    var participants = 0
    var outcomes: [String: Int] = [:]
    /// Taps without a final outcome. Each of them may have won.
    var undecided = 0
    var payments = 0
    var paid = 0
    /// What the cluster reported after the show.
    var books: LoadRun.Books?
    private(set) var fen: Int64 = 0
    private(set) var hasDoubleGrant = false
    /// The viewer of each packet or order.
    private var winners: [String: Int] = [:]

    init(_ plan: ShowScenario.Pool, id: String) {
        self.plan = plan
        self.id = id
    }

    var isSale: Bool { plan.kind == .sale }
    var granted: Int { winners.count }
    /// The first word of its RESP commands.
    var family: String { isSale ? "STOCK" : "RAIN" }

    /// - Returns: false if the packet or order is known already.
    func noteWin(_ win: String, fen: Int64, viewer: Int) -> Bool {
        if let earlier = winners.updateValue(viewer, forKey: win) {
            if earlier != viewer { hasDoubleGrant = true }
            return false
        }
        self.fen &+= fen
        return true
    }

    var agreesWithBooks: Bool {
        guard let books, (granted...(granted + undecided)).contains(Int(books.packets)) else {
            return false
        }
        return undecided > 0 ? books.fen >= fen : books.fen == fen
    }

    /// - Parameter closesMs: ends the pool if the generator is stopped.
    func creation(startMs: Int64, closesMs: Int64, funder: String) -> String {
        var words = [
            "\(family).CREATE \(id)",
            isSale
                ? "UNITS \(plan.units) PRICE \(plan.fen)"
                : "AMOUNT \(plan.fen) COUNT \(plan.units)",
            "LIMIT \(plan.limit) OPENS \(startMs + Int64(plan.opensNs / 1_000_000))",
            "CLOSES \(closesMs) REQUIRE \(Self.tag)",
        ]
        if plan.isFunded { words.append("FROM \(funder)") }
        if let seconds = plan.drawSeconds { words.append("DRAW \(seconds)") }
        if let slices = plan.slices { words.append("SLICES \(slices)") }
        if let durability = plan.durability { words.append("DURABILITY \(durability)") }
        return words.joined(separator: " ")
    }
}
