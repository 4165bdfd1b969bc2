import Histogram

/// What became of a show's requests of one kind.
final class RequestTally {
    var count = 0
    var retries = 0
    /// Calls that became part of a waiting request. They are not in `count`.
    var merged = 0
    private(set) var served = 0
    /// Final errors, by their code.
    private(set) var errors: [String: Int] = [:]
    /// The first error that no retry could cure.
    private(set) var rejection: String?
    /// From the intended moment to the result, including retries.
    private(set) var latencies = PoolTally.histogram()

    func note(_ result: Result<ShowReply, ShowFailure>, afterNs: UInt64) {
        switch result {
        case .success:
            served += 1
            latencies.record(afterNs)
        case .failure(let failure):
            errors[failure.code, default: 0] += 1
            if !failure.isTemporary { rejection = rejection ?? "\(failure.code) \(failure.text)" }
        }
    }
}
