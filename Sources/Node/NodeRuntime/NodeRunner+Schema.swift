import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import Logging

extension NodeRunner {
    /// Lets the store show the number of the `NextSchema` once all nodes know that schema.
    func publishSchema() async {
        guard let store = try? Self.storeURL(options) else { return }
        var pause = Duration.milliseconds(250)
        repeat {
            guard shared.spoken(options) >= ProtocolVersion.newest else { continue }
            do {
                let nowMs = Int64(Date().timeIntervalSince1970 * 1_000)
                return try await BackgroundThread.run {
                    try NextSchema.publish(in: store, nowMs: nowMs)
                }
            } catch {
                // The reconciler warns of a store that fails.
                log.debug(
                    "cannot record the schema version; will retry", metadata: ["error": "\(error)"])
                pause = min(pause * 2, .seconds(15))
            }
        } while (try? await Task.sleep(for: pause)) != nil
    }
}
