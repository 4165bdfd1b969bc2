import EdgeMachine
import EdgeTypes
import RoomTypes

/// Tells the living messages of an inbox from the dead ones, at one moment.
struct MessageLife {
    private let notices: NamedTable<LiveNotice>
    private let nowMs: UnixMs
    private let setBack: TimeSetBack?
    private let expires: Bool

    /// - Parameter expires: whether old messages are dead. By default they are if the node trusts its
    ///   clock, on which durable state must not depend.
    init(_ notices: NamedTable<LiveNotice>, _ step: ShardStep, expires: Bool? = nil) {
        self.notices = notices
        nowMs = step.timeMs
        setBack = step.setBack
        self.expires = expires ?? step.mayForget(retentionMs: InboxDomain.keptMs)
    }

    func isAlive(_ entry: Inbox.Entry) -> Bool {
        let sinceMs = setBack?.origin(ofStampMs: entry.timeMs, nowMs: nowMs) ?? entry.timeMs
        return (!expires || nowMs - sinceMs < InboxDomain.keptMs)
            && (entry.notice == 0 || notices.find(entry.notice) != nil)
    }
}
