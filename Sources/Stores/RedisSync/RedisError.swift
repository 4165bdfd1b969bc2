/// Why Redis did not do what it was asked. Texts never hold a password.
public enum RedisError: Error, Hashable, Sendable {
    case badURL(String)
    /// It cannot be reached, did not answer in time, or the connection broke: whether it did what
    /// it was asked last is not known.
    case unreachable(String)
    /// It does not take these credentials, or they lack a right.
    case denied(String)
    /// It is loading its data, has become a replica, cannot save, has too many clients, or is in a
    /// failover.
    case notReady(String)
    /// `maxmemory` is reached, and nothing may be evicted.
    case outOfMemory(String)
    /// It is too old, or not set up as Downpour needs it.
    case unsupported(String)
    /// Any other error that it has answered.
    case refused(String)
    /// What it says is not Redis' protocol.
    case malformed(String)

    /// Sorts an error that Redis has answered.
    package init(answer text: String) {
        let code = text.prefix { $0 != " " }
        // Servers before 7 wrap the errors of commands that scripts call.
        func says(_ word: String) -> Bool { code == word || text.contains("-\(word) ") }
        if says("WRONGPASS") || says("NOAUTH") || says("NOPERM")
            || text.contains("invalid password") || text.contains("AUTH <password> called")
        {
            self = .denied(text)
        } else if says("LOADING") || says("READONLY") || says("MASTERDOWN") || says("BUSY")
            || says("NOREPLICAS") || says("MISCONF") || text.contains("max number of clients")
        {
            self = .notReady(text)
        } else if says("OOM") {
            self = .outOfMemory(text)
        } else if says("MOVED") || says("ASK") || says("TRYAGAIN") || says("CLUSTERDOWN")
            || text.contains("non local key") || text.contains("while the cluster is down")
        {
            self = .notReady(text)
        } else if says("CROSSSLOT") {
            self = .unsupported(
                "this Redis is sharded but does not report cluster mode; enable its cluster API "
                    + "(CLUSTER SLOTS), or use a database with one shard")
        } else {
            self = .refused(text)
        }
    }
}

extension RedisError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .badURL(let text): text
        case .unreachable(let text): "Redis cannot be reached: \(text)"
        case .denied(let text):
            "Redis rejected the credentials: \(text); check the user and password in the URL (write % as %25), and the user's ACL"
        case .notReady(let text): "Redis is not ready: \(text)"
        case .outOfMemory(let text):
            "Redis has no memory left: \(text); raise maxmemory, or let consumers acknowledge their events"
        case .unsupported(let text): text
        case .refused(let text): "Redis replied with an error: \(text)"
        case .malformed(let text):
            "the server does not speak the Redis protocol: \(text); check the URL's host and port"
        }
    }
}
