extension Identity {
    /// Frees this identity if a deleted account still has it.
    func detachFromDeletedAccounts(in db: any Connection) throws {
        try db.execute(
            """
            UPDATE market_accounts SET \(kind.column) = NULL
            WHERE \(kind.column) = \(value) AND standing = \(Account.State.deleted)
            """)
    }
}
