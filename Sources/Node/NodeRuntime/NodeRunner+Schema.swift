import EdgeCore
import EdgeServer
import EdgeStores
import EdgeTypes
import EventDelivery
import Logging
import NIOCore
import NodeBasics

extension NodeRunner {
    /// Gives the store each `DeferredSchema` number once all nodes know that schema.
    func publishSchema() async {
        guard let store = try? Self.storeURL(options) else { return }
        let schemas: [(protocol: UInt16, number: Int)] = [
            (ProtocolVersion.lifecycle, DeferredSchema.previous),
            (ProtocolVersion.draws, DeferredSchema.latest),
            (ProtocolVersion.eventPartitions, DeferredSchema.current),
            (ProtocolVersion.ownBooks, DeferredSchema.ownBooks),
            (ProtocolVersion.eventsFromMemory, DeferredSchema.newest),
        ]
        var (pause, published) = (Duration.seconds(1), 0)
        while (try? await Task.sleep(for: pause)) != nil {
            do {
                let spoken = try await loops[0].eventLoop.submit { self.loops[0].core.spoken }.get()
                let number = schemas.last { spoken >= $0.protocol }?.number ?? 0
                guard number > published else { continue }
                try await BackgroundThread.run { try DeferredSchema.publish(number, in: store) }
                if number == DeferredSchema.newest { return }
                (pause, published) = (.seconds(1), number)
            } catch {
                // The reconciler warns of a store that fails.
                log.debug(
                    "cannot record the schema version; will retry", metadata: ["error": "\(error)"])
                pause = min(pause * 2, .seconds(15))
            }
        }
    }
}
