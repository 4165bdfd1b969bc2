import Pages

/// The repository's example files, compiled into the executable. `Examples/` holds a symbolic link to
/// each.
enum ExampleFiles {
    /// By path in the repository, so that the files find each other when they are written out.
    static let all: [(path: String, bytes: [UInt8])] = paths.map {
        ($0, EmbeddedFile.example(String($0.split(separator: "/").last ?? "")))
    }

    private static let paths = [
        "simulator/calibration/default.json",
        "simulator/scenarios/capacity/arrivals.csv",
        "simulator/scenarios/capacity/gala.yaml",
        "simulator/scenarios/capacity/gala-show.yaml",
        "simulator/scenarios/capacity/gala-silent.yaml",
        "simulator/scenarios/capacity/herd-after-loss.yaml",
        "simulator/scenarios/capacity/overload-es256.yaml",
        "simulator/scenarios/capacity/rain-10m-16384.yaml",
        "simulator/scenarios/capacity/rain-10m-500.yaml",
        "simulator/scenarios/capacity/rain-1m-50.yaml",
        "simulator/scenarios/capacity/rain-journal-losses.yaml",
        "simulator/scenarios/capacity/rain-recorded.yaml",
        "simulator/scenarios/capacity/room-1m-50.yaml",
        "simulator/scenarios/capacity/show-6.yaml",
        "simulator/scenarios/capacity/sold-out-50.yaml",
        "simulator/scenarios/faults/cluster.yaml",
        "simulator/scenarios/faults/node.yaml",
        "simulator/scenarios/faults/replicas.yaml",
        "simulator/scenarios/shows/evening.yaml",
        "simulator/scenarios/smoke/calm.yaml",
        "topology/deploy/downpour.sysusers",
        "topology/deploy/downpour@.service",
        "topology/deploy/haproxy.cfg",
        "topology/deploy/nginx.conf",
        "topology/deploy/secrets.env.example",
        "topology/deploy/topology.yaml",
        "topology/examples/local-3.yaml",
        "topology/examples/one-machine.yaml",
        "topology/examples/two-regions.yaml",
    ]
}
