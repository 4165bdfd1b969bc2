import Logging

/// A step that every copy repeats until it stops.
struct Loop: Sendable {
    let name: String
    let pause: Duration
    /// Returns true if there may be more to do, to be called again without the pause.
    let step: @Sendable () async throws -> Bool

    /// Logs the first failure of an outage and its end, and retries twice a second.
    func run(log: Logger) async {
        var isFailing = false
        while !Task.isCancelled {
            do {
                let hasMore = try await step()
                if isFailing { log.info("\(name) works again") }
                isFailing = false
                if !hasMore { try await Task.sleep(for: pause) }
            } catch {
                if !isFailing, !Task.isCancelled {
                    log.warning(
                        "\(name) failed and will be retried", metadata: ["error": "\(error)"])
                }
                isFailing = true
                try? await Task.sleep(for: .milliseconds(500))
            }
        }
    }
}
