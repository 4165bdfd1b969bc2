import EdgeMachine
import EdgeStores
import EdgeTypes
import StoreQueries

/// A table that holds users' ids as text, and what an erasure does to its rows.
///
/// `claims` and `orders` hold a user as a number too; `UserRows` deals with them.
package struct PersonalTable: Sendable {
    enum Form: Sendable { case user, userList, wallet, event }

    package enum Fate: Sendable {
        case deleted
        /// Columns outside the key get the pseudonym.
        case renamed
    }

    /// How a user's rows are found.
    enum Search: Equatable, Sendable {
        /// The table is read in full. A retention or a limit bounds it.
        case scan
        /// Each column that may hold an id begins an index.
        case indexes
        /// The rows whose `column` has the id of one of the user's postings, and those with the user
        /// in the column `indexed`.
        case transfers(column: String, indexed: String?)
        /// Through `EventUserIndex`, and by reading the events that it does not have yet.
        case eventIndex
    }

    /// A test fails if a projection has a column of users or wallets that is not listed.
    package static let all = [
        Self("room_messages", .deleted, .user, ["sender"]),
        Self("inbox_messages", .deleted, .user, ["recipient", "sender"]),
        Self("winner_names", .deleted, .user, ["winner"]),
        Self("user_names", .deleted, .user, ["user_id"], by: .indexes),
        drawEntries, drawPacks,
        Self("rain_prizes", .renamed, .user, ["winner"], by: .indexes),
        Self("room_message_details", .deleted, .user, ["sender"]),
        Self("inbox_message_details", .deleted, .user, ["recipient", "sender"]),
        Self("follows", .deleted, .user, ["follower", "host"], by: .indexes),
        Self(
            "rooms", .renamed, .user, ["host"], emptied: ["title", "cover"],
            only: "state = 'closed'", by: .indexes),
        Self(
            "gifts", .renamed, .user, ["sender", "host"],
            by: .transfers(column: "id", indexed: "host")),
        Self(
            "postings", .renamed, .wallet, ["wallet", "peer"],
            by: .transfers(column: "transfer", indexed: "wallet")),
        Self(
            "transfers", .renamed, .wallet, ["payer"],
            by: .transfers(column: "transfer", indexed: nil)),
        Self("reversals", .renamed, .wallet, ["payee"], by: .indexes),
        // A freeze stops an erasure, so such a row is of a user who has come back.
        Self("frozen_wallets", .deleted, .wallet, ["wallet"], only: "1 = 0", by: .indexes),
        Self(
            "holds", .renamed, .wallet, ["wallet", "payee"], only: "state <> 'held'", by: .indexes),
        trades,
        Self("provider_payments", .renamed, .wallet, ["wallet"], by: .indexes),
        Self("purchases", .renamed, .wallet, ["buyer", "payee"], by: .indexes),
        Self("room_events", .renamed, .event, ["data"]),
        Self("outbox", .renamed, .event, ["data"], by: .eventIndex),
        Self("sink_retries", .renamed, .event, ["body"], emptied: ["reason"]),
        Self("event_retries", .renamed, .event, ["body"], emptied: ["reason"]),
        Self("operator_actions", .renamed, .event, ["data"]),
        wallets,
    ]
    static let drawEntries = Self("draw_entries", .deleted, .user, ["entrant"])
    static let drawPacks = Self("draw_packs", .renamed, .userList, ["entrants"])
    /// The trades of orders have further wallets: a fee's, and a refund's payer or payee.
    static let trades = Self(
        "trades", .renamed, .wallet, ["wallet", "order_payment", "account"], emptied: ["account"],
        only: "state NOT IN ('pending', 'stuck')", by: .indexes)
    static let wallets = Self(
        "wallets", .deleted, .wallet, ["wallet"], only: "balance = 0 AND held = 0", by: .indexes)

    private static let outbox = Projection.Table(
        "outbox", schema: 1, [("entry_id", .integer), ("data", .text)])

    package let table: Projection.Table
    package let fate: Fate
    let form: Form
    /// The columns that may hold an id.
    let places: [Int]
    /// SQL that a row must satisfy to be changed. Other rows are of a user who has come back.
    let condition: String?
    let search: Search
    /// The columns that are emptied if the user is in the first of `places`.
    private let emptied: [Int]

    private init(
        _ name: String, _ fate: Fate, _ form: Form, _ columns: [String], emptied: [String] = [],
        only condition: String? = nil, by search: Search = .scan
    ) {
        let tables =
            ProjectedTables.declared + QueueTables.declared + [Self.outbox, StoredActions.table]
            + [FeatureTables.userNames]
        guard let table = tables.first(where: { $0.name == name }) else {
            preconditionFailure("there is no table \(name)")
        }
        (self.table, self.fate, self.form, self.condition) = (table, fate, form, condition)
        self.search = search
        places = table.columns.indices.filter { columns.contains(table.columns[$0].name) }
        self.emptied = table.columns.indices.filter { emptied.contains(table.columns[$0].name) }
        precondition(places.count == columns.count, "a column of \(name) is unknown")
    }

    /// A row, or only its key, with pseudonyms in place of ids; nil if it has none of these users.
    package func renamed(_ row: [Projection.Cell], _ names: Pseudonyms) -> [Projection.Cell]? {
        var (result, named) = (row, [Int]())
        for place in places where place < row.count {
            let text = Array((row[place].text ?? "").utf8)
            let new =
                switch form {
                case .user: names.user(text)
                case .userList: Self.renamed(list: row[place].text ?? "", names)
                case .wallet: names.wallet(text: text)
                case .event: names.event(text)
                }
            guard let new else { continue }
            result[place] = Projection.Cell(utf8: new)
            named.append(place)
        }
        guard let first = named.first else { return nil }
        guard first == places[0] else { return result }
        for place in emptied where place < row.count { result[place] = .text("") }
        return result
    }

    private static func renamed(list: String, _ names: Pseudonyms) -> [UInt8]? {
        let ids = UserList.ids(in: list)
        guard ids.contains(where: { names.user($0) != nil }) else { return nil }
        return Array(UserList(ids: ids.map { names.user($0) ?? $0 }).text.utf8)
    }

    /// One of the user's rows as an export shows it: a list has no other users.
    func exported(_ row: [Projection.Cell], to user: UserName) -> [Projection.Cell] {
        guard form == .userList else { return row }
        return row.indices.map { places.contains($0) ? .text(user.description) : row[$0] }
    }

    /// SQL that selects all of a user's rows, and some others that `renamed` tells apart.
    func filter(_ user: UserName) -> (sql: String, values: [SQLValue]) {
        precondition(form != .wallet, "wallets are found through indexes")
        let id = user.idBytes
        // JSON leaves this part of the id as it is.
        let plain = id.prefix { $0 >= 0x20 && !#""\"#.utf8.contains($0) }
        let start = String(decoding: plain, as: UTF8.self)
        let inEvent = start + (plain.count == id.count ? "\"" : "")
        let value =
            form == .user ? user.description : form == .userList ? UserList([user]).text : inEvent
        func test(_ column: String) -> String {
            form == .user ? "`\(column)` = ?" : "INSTR(`\(column)`, ?) > 0"
        }
        let sql = places.map { test(table.columns[$0].name) }.joined(separator: " OR ")
        return (sql, places.map { _ in .text(value) })
    }
}
