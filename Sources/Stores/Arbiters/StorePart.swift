import EdgeStores
import Foundation

/// One of the two sets of tables that a backup holds, each with its own schema version.
package enum StorePart: String, CaseIterable {
    case store, arbiter

    package var mysqlSchema: MySQLSchema { self == .store ? .store : MySQLArbiterTables.schema }

    package var sqliteMigrations: [SchemaMigration] {
        self == .store ? SQLiteSchema.migrations : SQLiteArbiter.migrations
    }

    package var sqliteApplicationID: Int32 {
        self == .store ? SQLiteSchema.applicationID : SQLiteArbiter.applicationID
    }

    package func sqlitePath(ofStore path: String) -> String {
        self == .store ? path : path + ".arbiter"
    }

    /// The schema version of this release.
    package func version(_ engine: StoreEngine) -> Int {
        engine == .mysql ? mysqlSchema.migrations.count : sqliteMigrations.count
    }

    /// The tables that the migrations create. Other programs' tables may be in the same database.
    package func tables(_ engine: StoreEngine) -> [String] {
        engine == .mysql
            ? mysqlSchema.migrations.flatMap(\.tables).map(\.name).sorted()
            : names(after: "CREATE TABLE ", engine)
    }

    package func views(_ engine: StoreEngine) -> [String] { names(after: "VIEW ", engine) }

    private func names(after keyword: String, _ engine: StoreEngine) -> [String] {
        let statements =
            engine == .mysql
            ? mysqlSchema.migrations.flatMap(\.statements)
            : sqliteMigrations.map(\.sql)
        let names = statements.flatMap { $0.components(separatedBy: keyword).dropFirst() }.map {
            $0.trimmingPrefix("IF NOT EXISTS ").drop { $0 == "`" }
                .prefix { $0.isLetter || $0.isNumber || $0 == "_" }
        }
        return Set(names.map(String.init)).sorted()
    }
}
