import DownpourClient
import Foundation
import HTTPCalls
import Logging
import NIOSSL
import Supervision
import Synchronization

/// What every service uses: the settings, the database, the edge, the clock and the log.
final class Platform: Sendable {
    let settings: Settings
    let database: any Database
    /// When the database was created. It tells this market from another on the same edge.
    let databaseID: Int64
    let edge: DownpourClient
    let tokens: Tokens
    let clock: MarketClock
    let periods: OrderRules.Periods
    /// The days until earnings can be withdrawn.
    let settlementDays: Int64
    let operatorLimits: OperatorLimits
    let log: Logger
    let census: Census
    let requests = RequestMetrics()
    let consoleNames = ConsoleNames()
    /// The kinds of jobs that have a handler.
    let jobKinds = Mutex<[String]>([])
    let logsRequests: Bool
    let isBehindProxy: Bool
    /// After this time, a job or an event that a dead copy had taken goes to another copy.
    let leaseMs: Int64
    /// If true, only a verified account can buy, sell and withdraw.
    let needsVerifiedEmail: Bool
    /// The tag that the edge requires of those who grab or reserve in a show; nil if all may.
    let showTag: String?
    /// If true, buyers see a product and its edits only after a review.
    let reviewsGoods: Bool

    /// Opens the database and brings its schema up to date. The edge need not be running yet.
    init(_ settings: Settings, edgeTimeout: Duration = .seconds(5)) async throws {
        self.settings = settings
        log = SystemLog.logger(label: "market")
        tokens = try Tokens(settings)
        clock = MarketClock(offsetFile: try settings.text("CLOCK_OFFSET_PATH"))
        periods = try OrderRules.Periods(settings)
        settlementDays = try settings.integer(
            "SETTLEMENT_DAYS", default: Disputes.windowDays, in: 0...365)
        logsRequests = try settings.flag("REQUEST_LOG")
        isBehindProxy = try settings.flag("BEHIND_PROXY")
        leaseMs = try settings.integer("LEASE_SECONDS", default: 30, in: 1...3_600) * 1_000
        needsVerifiedEmail = try settings.flag("VERIFIED_EMAIL", default: true)
        showTag = try settings.flag("VERIFIED_SHOWS", default: true) ? Account.verifiedTag : nil
        reviewsGoods = try settings.flag("REVIEW_GOODS", default: true)
        operatorLimits = try OperatorLimits(settings, clock: clock)
        edge = try Self.edge(settings, timeout: edgeTimeout)
        database = try await Self.database(settings)
        census = Census(database, clock)
        databaseID = try await database.readLatest {
            try $0.integer("SELECT applied_ms FROM market_migrations WHERE number = 1")
        }
    }

    static func database(_ settings: Settings) async throws -> any Database {
        for variable in settings.unknown {
            SystemLog.logger(label: "market").warning(
                "\(variable) is not a setting and is ignored; check its spelling in the manual")
        }
        let url = try settings.text("DATABASE_URL") ?? ""
        let replicas = try settings.text("READ_URLS")?.split(whereSeparator: \.isWhitespace) ?? []
        let database: any Database
        let migrating: any Database
        if url.hasPrefix("sqlite:"), url != "sqlite:" {
            guard replicas.isEmpty else {
                throw SettingError("READ_URLS", "needs a MySQL database")
            }
            let path = String(url.dropFirst("sqlite:".count))
            try FileChecks.requireWritable(path, setting: "DATABASE_URL")
            database = try SQLiteDatabase(path: path)
            migrating = database
        } else if url.hasPrefix("mysql:") {
            var primary = try MySQLSession.Address(url, setting: "DATABASE_URL")
            database = MySQLDatabase(
                primary: primary,
                replicas: try replicas.map { try .init(String($0), setting: "READ_URLS") })
            primary.replySeconds = Migration.stepSeconds
            migrating = MySQLDatabase(primary: primary, replicas: [])
        } else {
            throw SettingError("DATABASE_URL", "must be sqlite:PATH or mysql://…")
        }
        try await Migration.apply(Services.migrations, to: migrating)
        return database
    }

    static func edge(_ settings: Settings, timeout: Duration) throws -> DownpourClient {
        let nodes = try settings.text("EDGE") ?? "127.0.0.1:7601"
        let places = nodes.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        var configuration = DownpourClient.Configuration(
            nodes: places,
            username: try settings.text("EDGE_USER") ?? "default",
            password: try settings.text("EDGE_PASSWORD"))
        configuration.timeout = timeout
        if try settings.flag("EDGE_TLS") || settings.text("EDGE_CA") != nil {
            var tls = TLSConfiguration.makeClientConfiguration()
            if let file = try settings.text("EDGE_CA") {
                try FileChecks.requireReadable(file, setting: "EDGE_CA")
                tls.trustRoots = .file(file)
            }
            configuration.tls = tls
        } else if try settings.text("EDGE_TLS") == nil,
            let problem = ClearText.problem(
                places.map { ClearText.host(of: $0[...]) }, secure: "set \(Settings.prefix)EDGE_CA",
                plain: "\(Settings.prefix)EDGE_TLS=off")
        {
            throw SettingError("EDGE", problem)
        }
        do { return try DownpourClient(configuration) } catch {
            throw SettingError("EDGE", "is wrong: \(error.message)")
        }
    }
}
