import EdgeCore
import EdgeStores
import EdgeTypes
import Logging
import NIOCore

extension NodeRunner {
    /// Waits until all nodes are upgraded, and then gives the store its `DeferredSchema` number.
    func publishSchema() async {
        guard let store = try? Self.storeURL(options) else { return }
        var pause = Duration.seconds(1)
        while (try? await Task.sleep(for: pause)) != nil {
            do {
                let spoken = try await loops[0].eventLoop.submit { self.loops[0].core.spoken }.get()
                guard spoken >= ProtocolVersion.lifecycle else { continue }
                return try await BackgroundThread.run { try DeferredSchema.publish(in: store) }
            } catch {
                // The reconciler warns of a store that fails.
                log.debug("the schema's number is recorded later", metadata: ["error": "\(error)"])
                pause = min(pause * 2, .seconds(15))
            }
        }
    }
}
