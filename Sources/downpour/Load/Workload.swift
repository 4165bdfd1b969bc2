import EdgeTypes
import NIOCore

/// One generated request, for as many attempts as it takes.
package struct LoadJob {
    package enum Kind: UInt8 {
        /// A request of the workload's schedule, such as a user's grab or reservation.
        case scheduled
        /// The same request once more, sent to the next node after its reply.
        case check
        /// The payment of a user's order.
        case payment
        case roomEvent
    }

    package var kind: Kind
    /// The request's place in the schedule, or a room event's number.
    package var number: UInt32
    /// For an event, the room's place in the scenario.
    var room: UInt16 = 0
    package var attempts: UInt16 = 0

    package init(kind: Kind, number: UInt32, room: UInt16 = 0) {
        (self.kind, self.number, self.room) = (kind, number, room)
    }
}

/// The requests that a `LoadDriver` sends, and what becomes of their replies.
///
/// Every request must be idempotent, because it is sent again when its reply is lost.
package protocol Workload: AnyObject {
    /// The number of scheduled requests.
    var count: Int { get }
    /// The monotonic time that the schedule counts from.
    var startNs: UInt64 { get }
    /// When a scheduled request is due, counted from `startNs`. It never falls as `place` grows.
    func sendNs(at place: Int) -> UInt64
    /// The user of a scheduled request; nil if any node may get it.
    func user(at place: Int) -> UserID?
    func write(_ job: LoadJob, to output: inout ByteBuffer)
    /// Called when a scheduled request is first sent, with the generator's own delay.
    func noteSent(_ place: Int, lateNs: UInt64)
    /// Takes a request's final reply, or nil if it got none.
    func finish(_ job: LoadJob, _ reply: LoadReply?, atNs nowNs: UInt64)
    /// True if replies are read with their `fields`, which allocates.
    var readsFields: Bool { get }

    /// Removes and returns a request outside the schedule that is due.
    ///
    /// - Parameter isSending: false once the schedule has ended.
    func takeDue(atNs nowNs: UInt64, isSending: Bool) -> LoadJob?
    /// True if `takeDue` still has requests to return after the schedule has ended.
    var hasFollowUps: Bool { get }

    /// Called for each room event that a viewer receives.
    func noteDelivery()
    /// True while viewers lack room events that the cluster has accepted.
    var awaitsDeliveries: Bool { get }
}

extension Workload {
    package func user(at place: Int) -> UserID? { nil }
    package func noteSent(_ place: Int, lateNs: UInt64) {}
    package var readsFields: Bool { false }
    package func takeDue(atNs nowNs: UInt64, isSending: Bool) -> LoadJob? { nil }
    package var hasFollowUps: Bool { false }
    package func noteDelivery() {}
    package var awaitsDeliveries: Bool { false }
}
