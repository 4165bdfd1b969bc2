import EdgeLedger
import EdgeMachine

/// The tables that the modules above this one read and write. They are declared here, because the
/// store migrates its whole schema at once.
package enum FeatureTables {

    /// The erasures that are not finished, so that a second attempt uses the same pseudonym.
    package static let erasures = Projection.Table(
        "erasures", schema: 15, [("user_id", .user), ("pseudonym", .id)])

    package static let operatorActions = Projection.Table(
        "operator_actions", schema: 16, [("id", .integer), ("actor", .user), ("data", .text)],
        indexes: [["actor", "id"]])

    package static let poolTitles = StoreTable(
        "pool_titles", schema: 16, keyColumns: 2,
        [.init("family", .word), .init("name", .id), .init("title", .label)])

    package static let userNames = Projection.Table(
        "user_names", schema: 22, [("user_id", .user), ("name", .text)])

    package static let exportFiles = StoreTable(
        "export_files", schema: 17,
        [
            .init("name", .longLabel), .init("table_name", .id), .init("node", .longLabel),
            .init("row_count", .integer), .init("fen", .integer), .init("bytes", .integer),
            .init("sha256", .id),
        ])

    /// The files that have not got their final name.
    package static let ledgerExports = Projection.Table(
        "ledger_exports", schema: 15,
        [("id", .id), ("node", .id), ("name", .text), ("bytes", .integer)])

    package static let eventUsers = UserIndex(table: "event_users")

    package static let rainFunders = UserIndex(table: "rain_funders")

    static let ledgerRetention = (ClosedPeriod.tables + [ledgerExports]).map { StoreTable($0) }
}
