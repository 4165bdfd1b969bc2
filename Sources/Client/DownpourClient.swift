import NIOCore
import NIOPosix

/// A client of a Downpour cluster. Create one for the process and share it between tasks.
///
/// ```swift
/// let edge = try DownpourClient(.init(nodes: ["127.0.0.1:7601"]))
/// let grab = try await edge.call(.rainGrab("new-year", user: "42"))
/// ```
///
/// Concurrent calls share connections and writes. All of a client's I/O runs on one event loop.
public final class DownpourClient: Sendable {
    private let dispatcher: Dispatcher
    private let cache: ReadCache
    private let configuration: Configuration

    /// Creates a client. It connects at the first call.
    ///
    /// - Throws: `invalidConfiguration` if an address, a limit or the TLS settings are invalid.
    public init(
        _ configuration: Configuration,
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(DownpourError) {
        try configuration.validate()
        self.configuration = configuration
        dispatcher = try Dispatcher(configuration, loop: eventLoopGroup.next())
        cache = ReadCache(capacity: configuration.cacheCapacity)
    }

    deinit { dispatcher.close() }

    /// Runs one command, and retries it as far as that is safe.
    ///
    /// Cancelling the task ends the call with `cancelled`, but does not undo a command that was sent.
    /// `lockRelease`, `walletVoid` and `orderCancel` run to their end all the same.
    ///
    /// - Parameter timeout: the time for all attempts together; by default the configuration's.
    @discardableResult
    public func call<Value>(
        _ command: Command<Value>, timeout: Duration? = nil
    ) async throws(DownpourError) -> Value {
        let replies = await run([command.request], timeout: timeout)
        if !command.changes.isEmpty { cache.invalidate(command.changes) }
        return try command.result(of: replies[0]).get()
    }

    /// Sends commands in order on one connection, and returns their results in the same order.
    ///
    /// A batch is not a transaction. Each command fails and is retried on its own, so a retried
    /// command takes effect after the ones that followed it. Use `Command.untyped` or `Command.map`
    /// to mix commands of different types.
    public func batch<Value>(
        _ commands: [Command<Value>], timeout: Duration? = nil
    ) async -> [Result<Value, DownpourError>] {
        let replies = await run(commands.map { $0.request }, timeout: timeout)
        var results: [Result<Value, DownpourError>] = []
        results.reserveCapacity(commands.count)
        // A span lends each command; an array's subscript would copy it.
        let lent = commands.span
        for index in lent.indices {
            if !lent[index].changes.isEmpty { cache.invalidate(lent[index].changes) }
            results.append(lent[index].result(of: replies[index]))
        }
        return results
    }

    /// Returns a read's result from the local cache, or fetches it once for all concurrent callers.
    ///
    /// `rainInfo`, `stockInfo`, `orderInfo`, `roomInfo`, `walletInfo`, `timerInfo` and `giftList`
    /// are cached. Any other command runs as with `call`. Errors are not cached.
    ///
    /// - Parameter maxAge: counted from the start of the fetch; by default the configuration's.
    public func cached<Value>(
        _ command: Command<Value>, maxAge: Duration? = nil
    ) async throws(DownpourError) -> Value {
        guard let key = command.cacheKey else { return try await call(command) }
        let result = await cache.value(for: key, maxAge: maxAge ?? configuration.cacheMaxAge) {
            command.result(of: await self.run([command.request], timeout: nil)[0]).map { $0 }
        }
        // Each kind of key is made by one command, so its values have one type.
        return try result.get() as! Value
    }

    /// Removes the cached results that an event makes stale. Unknown types are ignored.
    public func apply(_ event: Event) { cache.invalidate(event.staleKeys) }

    /// Empties the cache, for example after a gap in the events.
    public func clearCache() { cache.invalidate(CacheKey.Kind.allCases.map { CacheKey(all: $0) }) }

    /// The state of each node's circuit breaker, by its configured or discovered address.
    public func breakers() async -> [String: BreakerState] { await dispatcher.breakers() }

    /// Closes all connections. Calls in progress, and later ones, fail with `closed`.
    public func close() async {
        await withCheckedContinuation { done in dispatcher.close { done.resume() } }
    }

    private func run(_ requests: [Request], timeout: Duration?) async -> [Reply] {
        let job = Job(requests, timeout: timeout ?? configuration.timeout)
        if job.isCleanup { return await withCheckedContinuation { dispatcher.submit(job, $0) } }
        if Task.isCancelled { return job.rejected(.cancellation) }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { dispatcher.submit(job, $0) }
        } onCancel: {
            dispatcher.cancel(job)
        }
    }
}
