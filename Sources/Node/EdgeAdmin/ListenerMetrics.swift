import Admission
import EdgeMachine
import EdgeServer
import NIOCore
import NodeRuntime
import Synchronization

/// How the listeners hold misbehaving clients in check.
extension MetricsText {
    static func addListeners(_ runner: NodeRunner, _ text: inout Page) async throws {
        for (core, loop) in runner.loops.enumerated() {
            let numbers = try await loop.readStatistics().get()
            let label = "core=\"\(core)\""
            text.add(
                "downpour_connection_turns_total", "counter",
                "Pieces of input that waited for their connection's turn.", label,
                Double(numbers.turns))
            text.add(
                "downpour_connection_buffered_bytes", "gauge",
                "Unfinished requests and unread replies of client connections.", label,
                Double(numbers.bufferedBytes))
            text.add(
                "downpour_connections_shed_total", "counter",
                "Connections closed to keep buffers within --max-buffered-bytes.", label,
                Double(numbers.shed))
            text.add(
                "downpour_token_unknown_regions_total", "counter",
                "Tokens whose wallet_region is not a region of the cluster.", label,
                Double(numbers.unknownWalletRegions))
            addAdmission(numbers.admission, label, &text)
        }
        let shared = runner.shared
        let limits = shared.settings.limits
        let listeners = [
            ("client", limits.connections, shared.rejectedClients.load(ordering: .relaxed)),
            ("admin", limits.adminConnections, shared.rejectedAdmins.load(ordering: .relaxed)),
        ]
        for (name, limit, rejected) in listeners {
            let label = "listener=\"\(name)\""
            text.add(
                "downpour_connections_limit", "gauge", "Most connections that are accepted.", label,
                Double(limit))
            text.add(
                "downpour_connections_rejected_total", "counter",
                "Connections rejected because the limit was reached.", label, Double(rejected))
        }
        let timeouts = [
            ("client", shared.clientTimeouts.load(ordering: .relaxed)),
            ("admin", shared.adminTimeouts.load(ordering: .relaxed)),
        ]
        for (name, count) in timeouts {
            text.add(
                "downpour_request_timeouts_total", "counter",
                "Requests that had no result within --request-timeout.", "listener=\"\(name)\"",
                Double(count))
        }
        for (name, count) in shared.spareConnections {
            text.add(
                "downpour_spare_connections", "gauge", "Open connections beyond --max-connections.",
                "listener=\"\(name)\"", Double(count))
        }
        text.add(
            "downpour_admin_connections", "gauge", "Open connections of the admin listener.", "",
            Double(shared.adminConnections.load(ordering: .relaxed)))
        for listener in FailedLogins.Listener.allCases {
            text.add(
                "downpour_auth_failures_total", "counter", "Wrong passwords and admin tokens.",
                "listener=\"\(listener.rawValue)\"", Double(shared.failedLogins.count(on: listener))
            )
        }
    }

    private static func addAdmission(
        _ numbers: AdmissionStatistics, _ core: String, _ text: inout Page
    ) {
        for lane in Lane.allCases {
            let label = "\(core),lane=\"\(lane.name)\""
            text.add(
                "downpour_admission_waiting", "gauge", "Clients that wait for their turn.", label,
                Double(numbers[lane].waiting))
            text.add(
                "downpour_admission_wait_seconds", "gauge",
                "The longest wait for a turn within the last 30 to 60 seconds.", label,
                Double(numbers[lane].longestWaitNs) / 1e9)
            for cause in ShedCause.allCases {
                text.add(
                    "downpour_admission_shed_total", "counter",
                    "Requests and handshakes rejected because the node was overloaded.",
                    "\(label),cause=\"\(cause.name)\"", Double(numbers[lane].shed[cause.rawValue]))
            }
        }
        for importance in Importance.allCases {
            text.add(
                "downpour_admission_shed_by_class_total", "counter",
                "Requests and handshakes that were shed, by their importance.",
                "\(core),class=\"\(importance.name)\"", Double(numbers.shed(of: importance)))
        }
        text.add(
            "downpour_payment_callbacks_running", "gauge",
            "Providers' callbacks that are being booked.",
            core, Double(numbers.callbacks.running))
        text.add(
            "downpour_payment_callbacks_waiting", "gauge",
            "Providers' callbacks that wait for a place.",
            core, Double(numbers.callbacks.waiting))
        text.add(
            "downpour_admission_hung_up_total", "counter",
            "Clients that left while they waited for their turn.", core, Double(numbers.hungUp))
    }
}
