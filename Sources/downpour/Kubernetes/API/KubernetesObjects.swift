import CLIShared
import Foundation

// The fields of Kubernetes' objects that the Jobs read.

struct ObjectMetadata: Decodable {
    let name: String
    let uid: String
    var generation: Int64?
    var deletionTimestamp: String?
    var labels: [String: String]?
}

struct SecretObject: Decodable {
    let data: [String: Data]?

    func text(_ key: String) -> String? { data?[key].map { String(decoding: $0, as: UTF8.self) } }
}

struct ConfigMapObject: Decodable {
    let data: [String: String]?
}

struct ClaimObject: Decodable {
    let metadata: ObjectMetadata
}

struct StatefulSetObject: Decodable {
    struct Spec: Decodable {
        let serviceName: String?
        let replicas: Int
    }

    struct Status: Decodable {
        let observedGeneration: Int64?
        let updateRevision: String?
    }

    let metadata: ObjectMetadata
    let spec: Spec
    let status: Status?

    /// The revision of a pod that is up to date. Nil until the controller has seen the last change.
    var revision: String? {
        status?.observedGeneration == metadata.generation ? status?.updateRevision : nil
    }
}

struct PodObject: Decodable {
    struct Spec: Decodable {
        struct Container: Decodable {
            struct Variable: Decodable {
                let name: String
                let value: String?
            }

            let name: String
            let image: String
            let env: [Variable]?
        }

        let containers: [Container]
    }

    struct Status: Decodable {
        struct ContainerStatus: Decodable {
            struct State: Decodable {
                struct Waiting: Decodable {
                    let reason: String?
                }

                let waiting: Waiting?
            }

            let name: String
            let started: Bool?
            let state: State?
        }

        let phase: String?
        let podIP: String?
        let initContainerStatuses: [ContainerStatus]?
        let containerStatuses: [ContainerStatus]?
    }

    let metadata: ObjectMetadata
    let spec: Spec
    let status: Status?

    var name: String { metadata.name }
    var isStopping: Bool { metadata.deletionTimestamp != nil }
    var revision: String? { metadata.labels?["controller-revision-hash"] }

    /// The StatefulSet's name: the pod's without its ordinal.
    var setName: String { name.split(separator: "-").dropLast().joined(separator: "-") }

    /// The node's own container. A mesh may have added others.
    var container: Spec.Container? { spec.containers.first { $0.name == "downpour" } }

    /// True once the node's process replies. Readiness will not do: a new node has no shard yet.
    var runs: Bool {
        status?.containerStatuses?.contains { $0.name == "downpour" && $0.started == true } == true
    }

    var hasTLS: Bool { container?.env?.contains { $0.name == "DOWNPOUR_CLUSTER_CERT" } == true }

    var admin: AdminClient? {
        status?.podIP.map { AdminClient(address: $0 + ":7603", hasTLS: hasTLS) }
    }

    /// As `kubectl get pods` shows it, such as `CrashLoopBackOff`.
    var condition: String {
        let containers = (status?.initContainerStatuses ?? []) + (status?.containerStatuses ?? [])
        let reason = containers.compactMap { $0.state?.waiting?.reason }.first
        return isStopping ? "Terminating" : reason ?? status?.phase ?? "Pending"
    }
}
