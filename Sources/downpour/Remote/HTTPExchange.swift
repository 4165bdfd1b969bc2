import Foundation
import FoundationNetworking
import Synchronization

/// One request, and what came of it within its timeout.
///
/// URLSession's own timeout does not end a request whose server accepts the connection and says nothing.
/// What it still does after ours goes with the process.
final class HTTPExchange: Sendable {
    private typealias Waiter = @Sendable ((status: Int, Data)?) -> Void

    private let request: URLRequest
    private let waiter = Mutex<Waiter?>(nil)
    /// What `wait` returns.
    private let found = Mutex<(status: Int, Data)?>(nil)

    init(_ request: URLRequest) { self.request = request }

    /// Once. nil: there was no answer in time, or none at all.
    func answer() async -> (status: Int, Data)? {
        await withCheckedContinuation { continuation in begin { continuation.resume(returning: $0) }
        }
    }

    /// Once. Blocks.
    func wait() -> (status: Int, Data)? {
        let done = DispatchSemaphore(value: 0)
        begin { [self] answer in
            found.withLock { $0 = answer }
            done.signal()
        }
        done.wait()
        return found.withLock { $0 }
    }

    private func begin(_ waiter: @escaping Waiter) {
        self.waiter.withLock { $0 = waiter }
        let task = URLSession.shared.dataTask(with: request) { [self] data, response, _ in
            end((response as? HTTPURLResponse).map { ($0.statusCode, data ?? Data()) })
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + request.timeoutInterval) { [self] in
            guard end(nil) else { return }
            task.cancel()
        }
        task.resume()
    }

    /// - Returns: whether nobody has ended it before.
    @discardableResult
    private func end(_ answer: (status: Int, Data)?) -> Bool {
        let waiter = waiter.withLock { waiter in
            defer { waiter = nil }
            return waiter
        }
        waiter?(answer)
        return waiter != nil
    }
}
