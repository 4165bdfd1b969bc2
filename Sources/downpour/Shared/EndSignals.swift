import Dispatch
import Glibc

/// Signals that ask this process to end.
package enum EndSignals {
    package static let all = [SIGINT, SIGTERM, SIGHUP]

    /// Calls `body` for each of them that comes, in a thread of Dispatch, as long as the sources are held.
    package static func handle(_ body: @escaping @Sendable (Int32) -> Void)
        -> [any DispatchSourceSignal]
    {
        all.map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { body(number) }
            source.resume()
            return source
        }
    }
}
