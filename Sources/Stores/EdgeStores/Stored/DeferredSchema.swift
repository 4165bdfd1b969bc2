import EdgeLedger

/// Migrations that an earlier release has applied without showing their numbers.
///
/// It recorded 15 and 16 as negative numbers, 17 as 0, and 18 to 21 in the names of migrations 1 to 4.
/// This release records its `NextSchema` in the same way.
enum DeferredSchema {
    /// The numbers that a store with such migrations can show.
    static let shown = 14...NextSchema.previous

    private static let marks = [
        (version: 18, row: 1, name: "tables; 18 is deferred"),
        (version: 19, row: 2, name: "views; 19 is deferred"),
        (version: 20, row: 3, name: "+20 is deferred"),
        (version: 21, row: 4, name: "+21 is deferred"),
    ]

    /// SQL for the version that a row of `schema_migrations` stands for.
    static let version =
        "CASE "
        + (marks + [NextSchema.mark]).map { "WHEN name = '\($0.name)' THEN \($0.version) " }
        .joined()
        + "WHEN number = 0 THEN 17 ELSE abs(number) END"

    /// The statements that give the earlier releases' migrations up to `applied` their numbers.
    /// They are safe to repeat.
    ///
    /// - Parameter now: SQL for the time.
    static func publishing(upTo applied: Int, _ dialect: Dialects, now: String) -> [String] {
        [
            "UPDATE schema_migrations SET number = -number WHERE number < 0",
            "UPDATE schema_migrations SET number = 17 WHERE number = 0",
        ]
            + marks.filter { $0.version <= applied }.flatMap { publishing($0, dialect, now: now) }
    }

    /// The same for one migration that is recorded in another's name.
    static func publishing(
        _ mark: (version: Int, row: Int, name: String), _ dialect: Dialects, now: String
    ) -> [String] {
        let names = StoreSchema.versions(dialect).map { ($0.isAdditive ? "+" : "") + $0.name }
        let (version, row, _) = mark
        return [
            "REPLACE INTO schema_migrations VALUES (\(version), '\(names[version - 1])', \(now))",
            "UPDATE schema_migrations SET name = '\(names[row - 1])' WHERE number = \(row)",
        ]
    }
}
