import EdgeCluster
import EdgeServer
import Logging
import NodeBasics
import Providers

extension NodeRunner {
    static func providers(_ options: NodeOptions, log: Logger) throws -> PaymentProviders {
        let gates = AccountGates(nodes: options.cluster?.nodes.count ?? 1) {
            log.warning(
                "a payment provider rejects the merchant's account", metadata: ["detail": "\($0)"])
        }
        return try options.payments.providers.map { try PaymentProviders($0, gates: gates) }
            ?? PaymentProviders(gates: gates)
    }

    /// One line for each kind of trade that a provider rejects, with its reason.
    package var providerRejections: [String] { shared.providers.value.gates.rejections }

    package var rejectedTradeCount: Int { shared.providers.value.gates.rejectionCount }
}
