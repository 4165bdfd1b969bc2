import EdgeLedger
import MySQLClient

/// What a server offers for the definitions of tables and views.
///
/// A migration is declared once, with the placeholders below, and `fill` completes it for a server.
package struct MySQLDialect: Sendable {
    /// The character set of ids: `ascii`, where the server has it.
    static let ascii = StoreView.asciiCharset
    /// Makes a view run with its reader's rights, because the user who created it may be dropped.
    static let invoker = "{invoker}"
    /// Without it, MySQL computes all rows of a view whose column has a dependent subquery.
    static let merged = "{merged}"
    /// The type of a name that is compared byte by byte, trailing spaces included.
    static func name(characters: Int) -> String { "{name \(characters)}" }

    package var flavor: MySQLFlavor
    var hasASCII = true
    /// A binary collation that does not ignore trailing spaces, as `utf8mb4_bin` does.
    var exactCollation: String?

    func fill(_ sql: String) -> String {
        var sql = sql.replacing(Self.ascii, with: hasASCII ? "ascii" : "utf8mb4")
            .replacing(Self.invoker, with: flavor == .oceanBase ? "" : "SQL SECURITY INVOKER ")
            .replacing(Self.merged, with: flavor == .oceanBase ? "" : "ALGORITHM = MERGE ")
        while let start = sql.firstRange(of: "{name "),
            let end = sql[start.upperBound...].firstIndex(of: "}"),
            let characters = Int(sql[start.upperBound..<end])
        {
            let type =
                exactCollation.map { "VARCHAR(\(characters)) CHARACTER SET utf8mb4 COLLATE \($0)" }
                ?? "VARBINARY(\(4 * characters))"
            sql.replaceSubrange(start.lowerBound...end, with: type)
        }
        return sql
    }
}

extension MySQLDialect {
    /// Asks the server.
    package init(_ connection: MySQLConnection) throws {
        let exact = ["utf8mb4_nopad_bin", "utf8mb4_0900_bin"]
        let offered = try connection.texts(
            """
            SELECT collation_name FROM information_schema.collations
            WHERE collation_name IN ('ascii_bin', '\(exact.joined(separator: "', '"))')
            """)
        self.init(flavor: connection.server.flavor, hasASCII: offered.contains("ascii_bin"))
        // A server that imitates MySQL may accept a collation's name, and compare in another way.
        exactCollation = try exact.filter(offered.contains).first {
            try !flavor.isDistributed
                || connection.texts("SELECT 'a' = 'a ' COLLATE \($0)") == ["0"]
        }
    }
}
