public import EdgeTypes
import EdgeWire
import Quantities

/// The problems that more than one part of a node reports.
extension PoolProblem {
    /// Staff may give an opening time that is this far past, since filling in a form takes time.
    private static let staffLateMs: Int64 = 60_000
    /// A back end may pass on the start of a campaign that is running.
    private static let backEndLateMs: Int64 = 30 * 86_400_000

    public static func missing(group: String) -> Self {
        Self(.group, .missing, "group '\(group)' does not exist; create it with GROUP.SET")
    }

    /// For a change of an option that a SKU has in common with the rest of its product.
    public static func shared(_ option: PoolOption, of product: String) -> Self {
        Self(
            option, .conflict,
            "the SKUs of product '\(product)' share their \(option.keyword), so it cannot change; "
                + "close them, and create others")
    }

    /// Nil unless the time is so far past that it must be a slip, or was approved too late.
    ///
    /// - Parameter opensMs: a Unix time, 0 for "now", or a `RelativeTime`.
    /// - Parameter isStaff: true for a person or a file, and false for a back end.
    public static func past(opensMs: UnixMs, nowMs: UnixMs, isStaff: Bool) -> Self? {
        let (lateMs, late) = isStaff ? (staffLateMs, "a minute") : (backEndLateMs, "30 days")
        guard opensMs > 0, opensMs < nowMs - lateMs else { return nil }
        return Self(
            .opens, .past, least: nowMs,
            "opens \(Timestamps.text(opensMs)) is over \(late) ago; give a later time, or now")
    }

    /// The same for an ALTER. The shop repeats a sale's start until it has succeeded, however late.
    public static func past(
        alteringOpening opensMs: UnixMs?, from currentMs: UnixMs, of maker: PoolMaker,
        isStaff: Bool, nowMs: UnixMs
    ) -> Self? {
        guard let opensMs, opensMs != currentMs, isStaff || maker != .shop else { return nil }
        return past(opensMs: opensMs, nowMs: nowMs, isStaff: isStaff)
    }

    /// The code of its error reply.
    public var code: ErrorCode { cause?.reason == .insufficient ? .insufficient : .badArgument }
}

extension PoolDefinition {
    /// Nil unless the opening of this new pool is too far past for its maker.
    public func openingProblem(nowMs: UnixMs) -> PoolProblem? {
        guard recordedMaker != .shop else { return nil }
        return .past(opensMs: initial.opensMs, nowMs: nowMs, isStaff: recordedMaker == .staff)
    }
}
