import EdgeTypes
import Wallets

/// A merchant's account at a provider. Each of its apps has a name in the settings, and they share
/// one bill and one limit of calls.
public struct ProviderAccount: Sendable {
    /// Stays the same when names are added.
    public var key: String
    /// Sorted. The first stands for the account in its bills, fees and cases.
    public var names: [String]
    /// The name of each app, by the provider's id of it.
    public var namesByApp: [String: String] = [:]
    /// True if the nodes fetch its bills.
    public var hasBills = false
    /// From this day on, no other system uses the account.
    public var exclusiveSince: BillDay?
    /// The provider's limits, which all nodes share.
    public var limits: [CallLane: CallLimit] = [:]
    /// True if payouts wait while the provider rejects the account. Otherwise each fails.
    public var payoutsWait = true
    /// The time that the provider may demand between two refunds of one payment.
    public var refundGapMs: Int64 = 0
    /// Replaces `Cashier.quietMs` for a stand-in, so that a test need not wait as long.
    public var quietMs: Int64?
    /// For how long a query finds a payout; nil if the provider names no limit.
    public var payoutWindowMs: Int64?
    /// True if the link of an H5 payment stops working before the payment expires.
    public var renewsLinks = false

    public init(key: String, names: [String]) {
        precondition(!names.isEmpty)
        (self.key, self.names) = (key, names)
    }

    public func isExclusive(on day: BillDay) -> Bool { exclusiveSince.map { $0 <= day } ?? false }
}

/// What becomes of a trade when its provider rejects the whole account.
public enum BlamePolicy: Sendable {
    /// The trade fails, unless the outcome of an attempt is unknown.
    case fails
    case waits
}

extension Cashier {
    public func policy(for trade: Trade) -> BlamePolicy {
        let waits =
            trade.kind == .payout ? account(of: trade.provider).payoutsWait : trade.kind == .refund
        return waits ? .waits : .fails
    }

    /// A provider that only sends signed callbacks is an account of its own.
    public func account(of provider: String) -> ProviderAccount {
        accounts[provider] ?? ProviderAccount(key: provider, names: [provider])
    }
}
