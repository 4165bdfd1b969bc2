import EdgeTypes

extension UserText {
    /// Stands for the user in this process's rate limits. The hash is seeded at random, so a
    /// client cannot choose an id that drains another user's bucket.
    package var rateKey: UserID { UserID(truncatingIfNeeded: hashValue) }
}
