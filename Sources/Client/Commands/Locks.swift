extension Command<LockAttempt> {
    /// `LOCK.ACQUIRE`: takes a lock. Give each job its own owner, such as a UUID.
    ///
    /// - Parameter wait: how long to queue for a busy lock, up to 30 s. A call that is cancelled
    ///   meanwhile may still get the lock, which then stays held for its ttl.
    public static func lockAcquire(
        _ name: String, owner: String, ttl: Duration, wait: Duration? = nil
    ) -> Self {
        let command = Request("LOCK.ACQUIRE", .idempotent).with(name).with(owner).with(ttl.wholeMs)
            .option("WAIT", wait?.wholeMs).waiting(wait)
        return Self(command) { try LockAttempt($0) }
    }
}

extension Command<LockRenewal> {
    /// `LOCK.RENEW`: keeps a lock for another `ttl`, counted from now.
    public static func lockRenew(
        _ name: String, owner: String, token: Int64, ttl: Duration
    ) -> Self {
        let command = Request("LOCK.RENEW", .idempotent).with(name).with(owner).with(token)
            .with(ttl.wholeMs)
        return Self(command) { try LockRenewal($0) }
    }
}

extension Command<ReleaseOutcome> {
    /// `LOCK.RELEASE`: frees a lock if this owner holds it with this token.
    public static func lockRelease(_ name: String, owner: String, token: Int64) -> Self {
        let command = Request("LOCK.RELEASE", .idempotent).with(name).with(owner).with(token)
        return Self(command) { try $0[0].word() }
    }
}

extension Command<LockInfo> {
    /// `LOCK.INFO`: shows the owner of a lock.
    public static func lockInfo(_ name: String) -> Self {
        Self(Request("LOCK.INFO", .readOnly).with(name)) { try LockInfo($0) }
    }
}

extension Command<Bool> {
    /// `LOCK.BREAK`: frees a lock regardless of its owner. Returns false if it was free.
    public static func lockBreak(_ name: String) -> Self {
        Self(Request("LOCK.BREAK", .atMostOnce).with(name)) { try $0.integer() != 0 }
    }
}

/// The result of trying to take a lock.
public struct LockAttempt: Hashable, Sendable {
    public typealias Outcome = Word<LockAttempt>

    public let outcome: Outcome
    /// The fencing token, or nil if the lock is busy.
    public let token: Int64?
    public let expiresMs: Int64?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        token = try reply[1].nonzero()
        expiresMs = try reply[2].nonzero()
    }
}

extension Word<LockAttempt> {
    public static let acquired = Self("acquired")
    /// This owner has the lock already.
    public static let repeated = Self("repeat")
    public static let busy = Self("busy")
}

/// The result of renewing a lock.
public struct LockRenewal: Hashable, Sendable {
    public typealias Outcome = Word<LockRenewal>

    public let outcome: Outcome
    public let expiresMs: Int64?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        expiresMs = try reply[1].nonzero()
    }
}

extension Word<LockRenewal> {
    public static let renewed = Self("renewed")
    /// This owner and token do not hold the lock. Stop working.
    public static let lost = Self("lost")
}

/// The result of releasing a lock.
public typealias ReleaseOutcome = Word<ReleaseWords>
/// The vocabulary of `ReleaseOutcome`.
public enum ReleaseWords {}

extension Word<ReleaseWords> {
    public static let released = Self("released")
    /// The owner and token do not hold the lock. An earlier attempt may have released it.
    public static let lost = Self("lost")
}

/// The state of a lock.
public struct LockInfo: Hashable, Sendable {
    /// Nil if the lock is free.
    public let owner: String?
    public let token: Int64?
    public let expiresMs: Int64?
    public let waiters: Int
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        owner = try reply["owner"].optional?.text()
        token = try reply["token"].nonzero()
        expiresMs = try reply["expires"].nonzero()
        waiters = try reply["waiters"].count()
        self.reply = reply
    }
}
