import EdgeMachine
import EdgeServer
import EdgeTypes
import NodeRuntime
import RedisSync
import Rooms

/// The readers that are too long for their rows in the table.
extension NodeOptions {
    mutating func setCores(_ text: String) throws {
        let most = min(cluster?.plannedCores ?? 64, shards)
        cores =
            text.lowercased() == "auto"
            ? min(ControlGroup.cores, most) : try Parse.integer(text, 1...64)
    }

    mutating func advertise(_ host: String) {
        guard let plan = cluster else { return }
        cluster?.nodes[plan.own].host = host
        cluster?.overridden["host"] = plan.nodes[plan.own].host
    }

    mutating func setMaxWait(_ text: String) throws {
        let (ms, mostMs) = (try Parse.durationMs(text), limits.requestTimeout.ms / 2)
        guard (50...mostMs).contains(ms) else {
            throw Complaint("expected 50ms to \(mostMs)ms, which is half of --request-timeout")
        }
        limits.maxWaitMs = ms
    }

    mutating func setReviewTimeout(_ text: String) throws {
        let isBefore = rooms.review?.mode == .before
        let mostMs = isBefore ? ReviewPolicy.longestWaitMs : ReviewPolicy.longestRequestMs
        rooms.review?.timeoutMs = try Parse.durationMs(
            text, from: "100ms", to: "\(mostMs / 1_000)s")
    }

    mutating func setBackoff(_ text: String) throws {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let first = try? Parse.durationMs(String(parts[0])),
            let longest = try? Parse.durationMs(String(parts[1])), first >= 10, first <= longest,
            longest <= 3_600_000
        else { throw Complaint("expected FIRST:LONGEST, such as 1s:60s, from 10ms to 1h") }
        redisSettings.retries.firstMs = Int(first)
        redisSettings.retries.longestMs = Int(longest)
    }
}
