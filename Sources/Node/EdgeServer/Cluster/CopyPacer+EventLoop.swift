import EdgeReplica
import NIOCore

extension CopyPacer {
    /// A pacer that is used only on this event loop.
    convenience init(on eventLoop: any EventLoop) {
        self.init(
            nowNs: { eventLoop.now.uptimeNanoseconds },
            after: { ns, action in
                eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(Int64(ns)), action)
            })
    }
}
