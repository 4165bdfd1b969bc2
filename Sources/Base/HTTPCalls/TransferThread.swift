import CCurl
import Foundation
import Synchronization

/// The thread that runs all asynchronous transfers. They share its connections.
// SAFETY: only that thread uses `running`, and `multi` except for waking it.
final class TransferThread: @unchecked Sendable {
    private struct Transfer {
        let handle: CurlHandle
        let waiter: CheckedContinuation<CURLcode, Never>
    }

    static let shared = TransferThread()
    private static let idleConnectionLimit = 256
    private static let idleSeconds = 30

    private let multi: UnsafeMutableRawPointer?
    private let arrivals = Mutex<[Transfer]>([])
    private var running: [UnsafeMutableRawPointer?: Transfer] = [:]

    private init() {
        precondition(CurlHandle.library == CURLE_OK, "libcurl cannot be initialised")
        multi = curl_multi_init()
        downpour_curl_multi_set_long(multi, CURLMOPT_MAXCONNECTS, Self.idleConnectionLimit)
        let thread = Thread { [self] in
            while true { turn() }
        }
        thread.start()
        // Foundation drops a name that is set earlier.
        thread.name = "http-calls"
    }

    func run(_ handle: CurlHandle) async -> CURLcode {
        handle.set(CURLOPT_MAXAGE_CONN, Self.idleSeconds)
        return await withCheckedContinuation { waiter in
            arrivals.withLock { $0.append(Transfer(handle: handle, waiter: waiter)) }
            curl_multi_wakeup(multi)
        }
    }

    private func turn() {
        for transfer in arrivals.withLock({ exchange(&$0, with: []) }) {
            guard curl_multi_add_handle(multi, transfer.handle.curl) == CURLM_OK else {
                transfer.waiter.resume(returning: CURLE_FAILED_INIT)
                continue
            }
            running[transfer.handle.curl] = transfer
        }
        var count: Int32 = 0
        curl_multi_perform(multi, &count)
        while let message = curl_multi_info_read(multi, &count)?.pointee {
            guard message.msg == CURLMSG_DONE else { continue }
            curl_multi_remove_handle(multi, message.easy_handle)
            running.removeValue(forKey: message.easy_handle)?.waiter
                .resume(returning: message.data.result)
        }
        // libcurl shortens the wait to its next deadline.
        curl_multi_poll(multi, nil, 0, running.isEmpty ? 3_600_000 : 1_000, nil)
    }
}
