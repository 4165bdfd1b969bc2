import Cashier
import EdgeMachine
import EdgeTypes
import Pools
import Procedures
import Rooms
import Wallets

/// What a `Coordinator` needs from its event loop. The server and the simulator each implement it.
///
/// Only `post` may be called from another thread. Every closure runs once, on the loop.
package protocol CoordinatorHost: AnyObject {
    var knownRegions: KnownRegions { get }
    var nodeCount: Int { get }
    var wallMs: UnixMs { get }
    /// The clock by which `wait` counts.
    var uptimeNs: UInt64 { get }
    /// The providers' accounts, by name.
    var accounts: [String: ProviderAccount] { get }
    /// True while the node knows of a `HistoryGap` whose pause is not in the log yet.
    var isPausingPayments: Bool { get }
    var tradeSalt: SaltKnowledge { get }

    /// Adds a request to the core's next step.
    func submit(_ request: Request, _ payload: Payload?)
    /// Delivers a reply that waits for no commit.
    func reply(_ reply: Reply, _ body: Value?)
    /// Runs an action in a later turn of the loop. Any thread may call it.
    func post(_ action: @escaping () -> Void)
    func wait(ns: UInt64, then: @escaping () -> Void)

    /// Runs a query on one state of the store. `then` is never called before this returns.
    func read<Found: Sendable>(
        _ read: ReadTerms, _ query: @escaping @Sendable (any StoreState) throws -> Found,
        then: @escaping (Result<Found, StoreFailure>) -> Void)
    /// How a client's lookup in the archive may use the store; nil if the client has asked too often.
    func admitLookup(for ticket: Ticket) -> ReadTerms?

    /// Sends a call to a room's home.
    func call(_ call: RoomCall, then: @escaping (CoreAnswer) -> Void)
    /// Calls a provider. The reply is a `ProviderResult.answer`, or an error.
    func call(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void)
    /// Gives an event to an account's queue, which the node's loops share, and advances it.
    func stepQueue(of account: ProviderAccount?, _ event: (inout AccountQueue, Int64) -> Void)
        -> [AccountQueue.Action]
    /// Runs a command that needs more of the store than `StoreState` has.
    func run(
        inStore command: DeclaredCommand, _ given: CommandArguments,
        then: @escaping (CoreAnswer) -> Void) throws(ArgumentError)

    /// Submits a grab or a reservation again, with the verdict on its client's user.
    func decide(_ check: EligibilityCheck, for ticket: Ticket)
    func isBanned(_ user: [UInt8]?) -> Bool
}

/// The settings of a node that concern its coordinators.
package struct CoordinatorSettings: Sendable {
    package var shards: Int
    package var hasStore = true
    /// False if each node has a store of its own.
    package var isStoreShared = true
    /// True if a signed callback for an order moves money in the books.
    package var booksOrders = false
    /// How long after its last attempt a refund or payout can no longer be on its way.
    package var quietMs: Int64 = 30 * 60_000
    /// A hash of at least 16 bytes whose collisions users cannot find.
    package var digest: @Sendable ([UInt8]) -> [UInt8]

    package init(shards: Int, digest: @escaping @Sendable ([UInt8]) -> [UInt8]) {
        (self.shards, self.digest) = (shards, digest)
    }

    /// The node's cashier. The defaults suffice for computing the ids of orders' accounts.
    package func cashier(
        nowMs: UnixMs = 0, accounts: [String: ProviderAccount] = [:], isPausing: Bool = false,
        salt: SaltKnowledge = .known("")
    ) -> Cashier {
        Cashier(
            shards: shards, nowMs: nowMs, accounts: accounts,
            booksOrders: booksOrders, hasStore: hasStore, hasAllPostings: hasStore && isStoreShared,
            isPausing: isPausing, quietMs: quietMs, salt: salt, digest: digest)
    }
}
