import Synchronization

/// The accounts that have replaced those in the URLs that this process started with.
///
/// Every part of a node keeps its own copy of a server's address, so the replacement is looked up
/// when a connection is made. Earlier accounts remain as fallbacks, which lets an operator change
/// the password on the server and on the nodes in either order.
package enum ServerAccounts {
    package struct Account: Hashable {
        package var user: String?
        package var password: String?
    }

    package enum Server: Hashable {
        /// Nil for a Unix domain socket.
        case mysql(MySQLAddress.Endpoint?)
        case redis, sentinel, etcd
    }

    /// By the original account, newest first.
    private static let replacements = Mutex<[Server: [Account: [Account]]]>([:])

    /// - Returns: false, with nothing replaced, if the URLs differ in more than their accounts.
    package static func replace(_ original: StoreURL?, by fresh: StoreURL?) -> Bool {
        guard case .mysql(let old) = original, case .mysql(var new) = fresh else { return false }
        let account = new.account
        new.account = old.account
        guard new == old else { return false }
        if old.socket != nil { add(account, for: old.account, at: .mysql(nil)) }
        for endpoint in old.endpoints { add(account, for: old.account, at: .mysql(endpoint)) }
        return true
    }

    /// The same for a Redis and its sentinels.
    package static func replace(_ original: RedisAddress?, by fresh: RedisAddress?) -> Bool {
        guard let old = original, let new = fresh else { return false }
        var rest = new
        (rest.account, rest.sentinelAccount) = (old.account, old.sentinelAccount)
        guard rest == old else { return false }
        add(new.account, for: old.account, at: .redis)
        add(new.sentinelAccount, for: old.sentinelAccount, at: .sentinel)
        return true
    }

    /// The same for etcd.
    package static func replace(_ original: EtcdAddress?, by fresh: EtcdAddress?) -> Bool {
        guard let old = original, var new = fresh else { return false }
        let account = new.account
        new.account = old.account
        guard new == old else { return false }
        add(account, for: old.account, at: .etcd)
        return true
    }

    private static func add(_ account: Account, for original: Account, at server: Server) {
        replacements.withLock { all in
            let known = all[server]?[original] ?? [original]
            all[server, default: [:]][original] = [account] + known.filter { $0 != account }
        }
    }

    /// Connects with the newest account that the server does not deny.
    package static func connect<Connection, Failure: Error>(
        to server: Server, as original: Account, isDenial: (Failure) -> Bool,
        _ open: (Account) throws(Failure) -> Connection
    ) throws(Failure) -> Connection {
        let accounts = replacements.withLock { $0[server]?[original] } ?? [original]
        for account in accounts.dropLast() {
            do { return try open(account) } catch { if !isDenial(error) { throw error } }
        }
        return try open(accounts[accounts.count - 1])
    }
}

extension MySQLAddress {
    var account: ServerAccounts.Account {
        get { .init(user: user, password: password.text) }
        set { (user, password) = (newValue.user ?? "", MySQLPassword(newValue.password ?? "")) }
    }
}

extension RedisAddress {
    package var account: ServerAccounts.Account {
        get { .init(user: user, password: password) }
        set { (user, password) = (newValue.user, newValue.password) }
    }

    fileprivate var sentinelAccount: ServerAccounts.Account {
        get { .init(user: sentinelUser, password: sentinelPassword) }
        set { (sentinelUser, sentinelPassword) = (newValue.user, newValue.password) }
    }
}
