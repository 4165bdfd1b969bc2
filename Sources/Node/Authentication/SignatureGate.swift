import COpenSSL
import Glibc

/// Bounds the time that one event loop spends on public-key signatures.
///
/// A signature takes 20 to 200 µs, ten times a whole grab. Good tokens are therefore remembered,
/// and wrong signatures may use only a quarter of the loop's time. Connections that have sent one
/// are rejected first, which leaves the rest of the budget to the others.
package final class SignatureGate {
    /// The SHA-256 of a complete token.
    typealias Digest = SIMD4<UInt64>

    /// 4 MiB, allocated for the first good token. A token displaces the one in its slot.
    static let slots = 1 << 17
    private static let suspectLimitNs: Int64 = 10_000_000
    private static let limitNs: Int64 = 50_000_000

    private var verified: [Digest] = []
    private var generation: UInt32 = 0
    /// CPU time that wrong signatures have taken. It shrinks by a quarter of the time that passes.
    private var debtNs: Int64 = 0
    private var updatedNs: Int64 = 0

    package init() {}

    /// Runs `verify`, unless the token is known to be good or the budget is spent.
    ///
    /// - Parameters:
    ///   - generation: of the issuer's keys. A change forgets all tokens.
    ///   - isSuspect: true if the connection's last signature was wrong.
    /// - Returns: nil if the signature is good.
    func check(
        _ token: UnsafeRawBufferPointer, generation: UInt32, isSuspect: Bool, verify: () -> Bool
    ) -> TokenFailure? {
        if generation != self.generation {
            self.generation = generation
            verified = []
        }
        let digest = Self.digest(token)
        let slot = Int(truncatingIfNeeded: digest[0]) & (Self.slots - 1)
        if !verified.isEmpty, verified[slot] == digest { return nil }

        let nowNs = Self.nanoseconds(CLOCK_MONOTONIC)
        debtNs = max(0, debtNs - (nowNs - updatedNs) / 4)
        updatedNs = nowNs
        guard debtNs < (isSuspect ? Self.suspectLimitNs : Self.limitNs) else { return .throttled }
        let beforeNs = Self.nanoseconds(CLOCK_THREAD_CPUTIME_ID)
        guard verify() else {
            debtNs += Self.nanoseconds(CLOCK_THREAD_CPUTIME_ID) - beforeNs
            return .signature
        }
        if verified.isEmpty { verified = [Digest](repeating: .zero, count: Self.slots) }
        verified[slot] = digest
        return nil
    }

    private static func digest(_ token: UnsafeRawBufferPointer) -> Digest {
        var state = SHA256_CTX()
        var digest = Digest.zero
        SHA256_Init(&state)
        SHA256_Update(&state, token.baseAddress, token.count)
        // SAFETY: a digest has SHA-256's 32 bytes.
        _ = withUnsafeMutableBytes(of: &digest) {
            SHA256_Final($0.baseAddress?.assumingMemoryBound(to: UInt8.self), &state)
        }
        return digest
    }

    private static func nanoseconds(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
