/// An encoded command whose reply is a `Value`. Run it with `DownpourClient.call` or `batch`.
///
/// Amounts are in fen, and times in Unix milliseconds. Where a command takes a request id and the
/// caller gives none, the id is made when the command is created. Sending the same value again is
/// therefore a retry, and not a second grab or payment.
public struct Command<Value: Sendable>: Sendable {
    let request: Request
    private let decode: @Sendable (Reply) throws -> Value
    /// Where `DownpourClient.cached` keeps the result.
    let cacheKey: CacheKey?
    /// The cached results that this command makes stale.
    let changes: [CacheKey]

    init(
        _ request: consuming Request, cacheKey: CacheKey? = nil, changes: [CacheKey] = [],
        decode: @escaping @Sendable (Reply) throws -> Value
    ) {
        self.request = request
        self.cacheKey = cacheKey
        self.changes = changes
        self.decode = decode
    }

    /// The request id, if the command has one.
    public var requestID: String? { request.id }

    /// The same command with its reply left undecoded.
    public var untyped: Command<Reply> { Command<Reply>(request, changes: changes) { $0 } }

    /// The same command with another type of result. Its results are not cached.
    public func map<Other>(_ transform: @escaping @Sendable (Value) -> Other) -> Command<Other> {
        Command<Other>(request, changes: changes) { transform(try decode($0)) }
    }

    func result(of reply: Reply) -> Result<Value, DownpourError> {
        if case .error(let error) = reply { return .failure(error) }
        do {
            return .success(try decode(reply))
        } catch {
            var failure = error as? DownpourError ?? DownpourError(.unexpectedReply, "\(error)")
            failure.mayHaveApplied = request.safety != .readOnly
            failure.requestID = request.id
            return .failure(failure)
        }
    }
}

/// Whether the client may send a command again when it cannot know if the command was applied.
public enum RetrySafety: Sendable {
    /// The command changes nothing.
    case readOnly
    /// A second attempt has no further effect.
    case idempotent
    /// The command is sent again only after a reply that says it was not applied.
    case atMostOnce
}

extension Command<Void> {
    /// A command whose reply is `OK`.
    init(_ request: consuming Request, changes: [CacheKey] = []) {
        self.init(request, changes: changes) { _ = try $0.text() }
    }
}

extension Command<Reply> {
    /// Any command, as its name and arguments.
    ///
    /// Connections are shared, so commands that change one, such as `MULTI` or `AUTH`, fail with
    /// `unsupported`.
    ///
    /// - Parameter wait: how long the command may wait at the node. It gets a connection of its own.
    public static func raw(
        _ words: [String], safety: RetrySafety = .atMostOnce, wait: Duration? = nil
    ) -> Self {
        let name = words.first ?? ""
        var request = Request(name, safety)
        for word in words.dropFirst() { request.add(word) }
        request.waitMs = wait?.wholeMs ?? 0
        if connectionCommands.contains(name.uppercased()) { request.defect = .changesConnection }
        return Self(request) { $0 }
    }

    private static let connectionCommands: Set = [
        "AUTH", "HELLO", "QUIT", "RESET", "MULTI", "EXEC", "DISCARD",
    ]
}

/// One page of a listing.
public struct Page<Item: Sendable>: Sendable {
    public let items: [Item]
    /// The cursor of the next page, or nil after the last one. Even an empty page can have a next.
    public let next: String?
}

extension Command {
    /// A listing that takes `CURSOR` and `COUNT`, and replies `[cursor, items]`.
    static func page<Item>(
        _ request: consuming Request, cursor: String?, count: Int?,
        item: @escaping @Sendable (Reply) throws -> Item
    ) -> Self where Value == Page<Item> {
        Self(request.option("CURSOR", cursor).option("COUNT", count)) { reply in
            let next = try reply[0].text()
            return Page(items: try reply[1].array().map(item), next: next == "0" ? nil : next)
        }
    }
}
