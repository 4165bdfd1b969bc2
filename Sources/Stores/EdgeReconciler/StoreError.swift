public import EdgeLedger
public import EdgeTypes

/// Why a store did not do what it was asked. Whatever was being written has been rolled back.
public enum StoreError: Error, Sendable, Equatable {
    /// Another connection holds the write lock.
    case locked(String)
    /// No room left on the disk, or the file's page limit is reached.
    case full(String)
    /// The file is damaged, or is no SQLite database.
    case corrupt(String)
    /// The file or its directory cannot be written.
    case readOnly(String)
    /// The file cannot be opened or made.
    case cannotOpen(String)
    /// Reading or writing the disk failed.
    case io(String)
    /// The schema is of a later release than this one knows.
    case newerSchema(found: Int, known: Int, path: String)
    /// The schema is of an earlier release, whose nodes may have filled it; `found` is 0 where there
    /// are no tables yet. Whoever only reads does not bring it up to date.
    case olderSchema(found: Int, known: Int, path: String)
    /// A database of another program.
    case foreign(path: String)
    /// The batch is not the one that the store needs next.
    case refused(WatermarkRefusal)
    /// Entries that break the history's own rules: a defect of what wrote them.
    case history(HistoryFault)
    /// A row that cannot be what this program wrote.
    case badRow(String)
    /// What the URL names is no store.
    case badURL(String)
    /// Another cluster's, or no room for another node.
    case notForThis(String)
    /// The arbiter must not decide, until an operator has acted.
    case arbiter(ArbiterFailure.Reason, String)
    /// The server cannot be reached, or the connection broke before a commit was asked for.
    case unreachable(String)
    /// The connection broke while a transaction was committed: only reading tells what happened.
    case unknownOutcome(String)
    /// It has not yet what the caller has seen already.
    case behind(String)
    /// The server does not take these credentials, or they lack a right.
    case denied(String)
    /// TLS has failed because of a certificate or a setting, at either end.
    case untrusted(String)
    /// The arbiter's tables are on another server than the one that was accepted: it may have lost
    /// decisions, and nothing is changed until an operator accepts it.
    case otherIdentity(accepted: String, found: String)
    /// Any other error of the engine, with its result code.
    case engine(code: Int32, String)
}

extension StoreError {
    /// The store has a fence against the node whose journal the batch comes from.
    public static let writerForgotten = StoreError.notForThis(
        "this node was forgotten by `downpour recover`, so the store takes nothing from it")

    /// The server has an earlier generation of the arbiter than this node has used.
    public static let renouncedServer = StoreError.notForThis(
        "the store's address leads to a former primary or an older copy, which gets no rows; make it "
            + "lead to the current primary, or after a restore run `downpour cluster arbiter accept`"
    )

    /// Whether it goes by without anybody changing a setting: the same may succeed later.
    public var isOutage: Bool {
        switch self {
        case .locked, .unreachable, .unknownOutcome: true
        default: false
        }
    }
}

extension StoreError: CustomStringConvertible {
    public var description: String {
        switch self {
        // The arbiter in etcd shares these errors, and operators must not look for them in the store.
        case .locked(let text) where text.hasPrefix("etcd "),
            .full(let text) where text.hasPrefix("etcd "),
            .unreachable(let text) where text.hasPrefix("etcd "),
            .denied(let text) where text.hasPrefix("etcd "),
            .untrusted(let text) where text.hasPrefix("etcd "):
            text
        case .locked(let text): "the store is locked: \(text)"
        case .full(let text): "the store has no room: \(text)"
        case .corrupt(let text): "the store is damaged: \(text)"
        case .readOnly(let text): "the store cannot be written: \(text)"
        case .cannotOpen(let text): "the store cannot be opened: \(text)"
        case .io(let text): "the store's disk failed: \(text)"
        case .newerSchema(let found, let known, let path):
            "\(path) has schema \(found), but this release supports up to \(known); "
                + "use a newer release, or another store"
        case .olderSchema(0, _, let path):
            "\(path) has no tables yet; start a node, which creates them. If it has, let this user "
                + "read all of them"
        case .olderSchema(let found, let known, let path):
            "\(path) has schema \(found), this release needs \(known): "
                + "start a node of this release, which upgrades it"
        case .foreign(let path):
            "\(path) is not a Downpour store; name an empty database, or restore the missing tables"
        case .refused(let refusal): "batch refused: \(refusal)"
        case .history(let fault): "the journal has an inconsistent entry: \(fault)"
        case .badRow(let text): "the store has an invalid row: \(text)"
        case .badURL(let text), .notForThis(let text), .arbiter(_, let text): text
        case .engine(let code, let text): "database error \(code): \(text)"
        case .unreachable(let text): "the store cannot be reached: \(text)"
        case .unknownOutcome(let text): "the outcome of a commit to the store is unknown: \(text)"
        case .behind(let text): "the store has not caught up yet: \(text)"
        case .denied(let text): "the store denied access: \(text)"
        case .untrusted(let text): "no secure connection to the store: \(text)"
        case .otherIdentity(let accepted, let found):
            "the arbiter's server is \(found), but \(accepted) was accepted. It may be a copy that "
                + "lacks the latest failovers, so failover is suspended. Make sure that the previous "
                + "server will not return, then run: downpour cluster arbiter accept"
        }
    }
}
