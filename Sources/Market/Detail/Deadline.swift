/// Runs `body`, and throws `Unavailable` if it has not returned within the limit.
///
/// The body is then cancelled but not waited for, because a blocking call ignores cancellation.
///
/// - Parameter part: what the body uses, for the error.
func withDeadline<Value: Sendable>(
    _ limit: Duration, for part: String, _ body: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    let (results, first) = AsyncStream<Result<Value, any Error>>.makeStream()
    let work = Task {
        do { first.yield(.success(try await body())) } catch { first.yield(.failure(error)) }
    }
    let timer = Task {
        try? await Task.sleep(for: limit)
        first.finish()
    }
    defer {
        work.cancel()
        timer.cancel()
    }
    for await result in results { return try result.get() }
    throw Unavailable(part, "no reply within \(limit)")
}
