import Foundation
import Quantities

/// A message from the shop to one account, in both languages.
struct Notice: Sendable {
    typealias Letter = (notice: Notice, to: Int64, key: String)

    /// The edge's inbox limits a message's size. Mail and the list of notices have the whole text.
    private static let maxInboxBytes = 600

    private let type: String
    private let zh: String
    private let en: String
    private let link: String?
    private let ids: [String: Int64]

    /// - Parameters:
    ///   - type: for programs, such as `order.paid`.
    ///   - link: the storefront's page about it, such as `#/orders/7`.
    ///   - ids: further fields for programs, such as `["order": 7]`.
    init(_ type: String, zh: String, en: String, link: String? = nil, ids: [String: Int64] = [:]) {
        (self.type, self.zh, self.en, self.link, self.ids) = (type, zh, en, link, ids)
    }

    /// Sends it if the transaction commits, unless the account has had this type with this key.
    ///
    /// - Parameter mail: also sends it by e-mail, if the account's address is verified.
    func send(to id: Int64, key: String, mail: Bool = false, in db: any Connection) throws {
        try Self.send([(self, id, key)], to: Account.all([id], in: db), mail: mail, in: db)
    }

    /// Sends several notices with the statements of one.
    ///
    /// - Parameter accounts: the recipients, as this transaction has read them.
    static func send(
        _ letters: [Letter], to accounts: [Int64: Account], mail: Bool, in db: any Connection
    ) throws {
        let copies = try letters.compactMap { notice, id, key -> Copy? in
            guard let account = accounts[id], account.state != .deleted else { return nil }
            return try Copy(of: notice, for: account, key: key)
        }
        let table: SQL =
            "market_notices (digest, account_id, type, text_zh, text_en, link, message, created_ms)"
        let new = try db.insertNew(copies, into: table, values: \.values)
        guard !new.isEmpty else { return }
        var jobs: [(kind: String, rows: SQL)] = [
            (Notices.job, "market_notices WHERE digest IN (\(list: new.map(\.digest)))")
        ]
        let mailed = try Mailer.insert(
            mail ? new.compactMap(\.mail) : [], nowMs: MarketClock.systemMs, in: db)
        if !mailed.isEmpty {
            jobs.append((Mailer.job, "market_mail WHERE mail_key IN (\(list: mailed))"))
        }
        try Jobs.add(for: jobs, in: db)
    }

    /// A notice as one account gets it.
    private struct Copy {
        let digest: String
        let values: SQL
        /// Nil unless the account's address is verified.
        var mail: Mailer.Draft?

        init(of notice: Notice, for account: Account, key: String) throws {
            let text = account.language.choose(zh: notice.zh, en: notice.en)
            digest = Crypto.digest("\(account.id) \(notice.type) \(key)")
            var fields: [String: Any] = notice.ids
            fields["type"] = notice.type
            fields["text"] = shortened(text, toBytes: maxInboxBytes)
            fields["language"] = account.language.rawValue
            fields["link"] = notice.link
            let json = try JSONSerialization.data(
                withJSONObject: fields, options: [.sortedKeys, .withoutEscapingSlashes])
            values = """
                \(digest), \(account.id), \(notice.type), \(notice.zh), \(notice.en), \(notice.link),
                \(String(decoding: json, as: UTF8.self)), \(MarketClock.systemMs)
                """
            guard account.isEmailVerified else { return }
            mail = Mailer.Draft(
                key: digest, account: account, address: account.email,
                subject: shortened(String(text.prefix { !$0.isNewline }), toBytes: 120),
                body: account.greeting + text + "\n", link: notice.link)
        }
    }

    /// An amount as `¥12.50`, or as `¥12` if it has no fen.
    static func yuan(_ fen: Int64) -> String {
        "¥" + Money.yuan(fen).dropLast(fen % 100 == 0 ? 3 : 0)
    }

    private static func shortened(_ text: String, toBytes limit: Int) -> String {
        guard text.utf8.count > limit else { return text }
        var bytes = 0
        return text.prefix {
            bytes += $0.utf8.count
            return bytes <= limit
        } + "…"
    }
}
