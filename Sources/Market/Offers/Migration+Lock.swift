extension Migration {
    /// Makes other transactions that call this for the same migration wait. It serves rules that
    /// span the rows of a service's tables, such as a limit on their number.
    func lockTables(in db: any Connection) throws {
        _ = try db.rows(
            "SELECT number FROM market_migrations WHERE number = \(number) \(db.forUpdate)")
    }
}
