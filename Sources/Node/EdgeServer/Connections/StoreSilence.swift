/// Decides when requests that hold up live grabs stop waiting for a store that does not reply.
struct StoreSilence {
    /// How long such a request waits while no query at all gets a reply.
    static let patience = Duration.milliseconds(750)
    /// How long a silence is assumed to last after its latest query has timed out.
    private static let memory = Duration.seconds(5)

    private var repliedAt: ContinuousClock.Instant?
    /// The latest sign of the present silence; nil if there is none.
    private var silentAt: ContinuousClock.Instant?

    func isSilent(hasOpenQueries: Bool, now: ContinuousClock.Instant) -> Bool {
        silentAt.map { hasOpenQueries || now - $0 < Self.memory } ?? false
    }

    /// A quick failure counts as a reply, because it holds up no other request.
    mutating func queryEnded(succeeded: Bool, after time: Duration, now: ContinuousClock.Instant) {
        if succeeded || time < Self.patience {
            (repliedAt, silentAt) = (now, nil)
        } else if silentAt != nil {
            silentAt = now
        }
    }

    /// Notes that a request has waited for `patience`. Returns false if the store is merely busy.
    mutating func givesUp(now: ContinuousClock.Instant) -> Bool {
        if let repliedAt, now - repliedAt < Self.patience { return false }
        silentAt = now
        return true
    }
}
