/// How long clients wait after a failure.
public enum RetryPolicy: String, Sendable, Hashable, CaseIterable {
    /// As our JavaScript client and the phones of `downpour load`, which also retry `TRYAGAIN`.
    case downpour
    /// As Centrifugo's SDKs.
    case centrifugo

    /// The time for opening a connection, which `connect` gets once more.
    var dialTimeoutNs: UInt64 { self == .downpour ? 9_000_000_000 : 5_000_000_000 }

    /// - Parameters:
    ///   - failures: those before this one.
    ///   - toldMs: the wait that the node has named.
    ///   - draw: returns a random number below its argument.
    func waitNs(failures: UInt8, isDial: Bool, toldMs: UInt64, draw: (UInt64) -> UInt64) -> UInt64 {
        let doublings = UInt64(min(failures, 16))
        switch self {
        case .downpour:
            let mostMs: UInt64 =
                isDial ? min(10_000, 500 << doublings) : min(3_000, 200 << doublings)
            return (toldMs + mostMs) * 1_000_000 - draw(mostMs * 500_000)
        case .centrifugo:
            let spreadMs: UInt64 = min(20_000, 500 << doublings)
            let backOffNs = min(20_000_000_000, 500_000_000 + draw(spreadMs * 1_000) * 1_000)
            return max(toldMs * 1_000_000, backOffNs)
        }
    }
}
