/// The repository's example files, compiled into the executable. `Examples/` holds a symbolic link to
/// each, and `Package.swift` lists them.
enum ExampleFiles {
    /// The service times that a capacity scenario uses if it names no others.
    static var calibration: [UInt8] { PackageResources.default_json }

    /// By path in the repository, so that the files find each other when they are written out.
    static let all: [(path: String, bytes: [UInt8])] = [
        ("simulator/calibration/default.json", PackageResources.default_json),
        ("simulator/scenarios/capacity/arrivals.csv", PackageResources.arrivals_csv),
        ("simulator/scenarios/capacity/gala.yaml", PackageResources.gala_yaml),
        ("simulator/scenarios/capacity/gala-show.yaml", PackageResources.gala_show_yaml),
        (
            "simulator/scenarios/capacity/herd-after-loss.yaml",
            PackageResources.herd_after_loss_yaml
        ),
        ("simulator/scenarios/capacity/overload-es256.yaml", PackageResources.overload_es256_yaml),
        ("simulator/scenarios/capacity/rain-10m-16384.yaml", PackageResources.rain_10m_16384_yaml),
        ("simulator/scenarios/capacity/rain-10m-500.yaml", PackageResources.rain_10m_500_yaml),
        ("simulator/scenarios/capacity/rain-1m-50.yaml", PackageResources.rain_1m_50_yaml),
        (
            "simulator/scenarios/capacity/rain-journal-losses.yaml",
            PackageResources.rain_journal_losses_yaml
        ),
        ("simulator/scenarios/capacity/rain-recorded.yaml", PackageResources.rain_recorded_yaml),
        ("simulator/scenarios/capacity/room-1m-50.yaml", PackageResources.room_1m_50_yaml),
        ("simulator/scenarios/capacity/show-6.yaml", PackageResources.show_6_yaml),
        ("simulator/scenarios/capacity/sold-out-50.yaml", PackageResources.sold_out_50_yaml),
        ("simulator/scenarios/faults/cluster.yaml", PackageResources.cluster_yaml),
        ("simulator/scenarios/faults/node.yaml", PackageResources.node_yaml),
        ("simulator/scenarios/faults/replicas.yaml", PackageResources.replicas_yaml),
        ("simulator/scenarios/shows/evening.yaml", PackageResources.evening_yaml),
        ("simulator/scenarios/smoke/calm.yaml", PackageResources.calm_yaml),
        ("topology/deploy/downpour.sysusers", PackageResources.downpour_sysusers),
        ("topology/deploy/downpour@.service", PackageResources.downpour_service),
        ("topology/deploy/haproxy.cfg", PackageResources.haproxy_cfg),
        ("topology/deploy/nginx.conf", PackageResources.nginx_conf),
        ("topology/deploy/secrets.env.example", PackageResources.secrets_env_example),
        ("topology/deploy/topology.yaml", PackageResources.topology_yaml),
        ("topology/examples/local-3.yaml", PackageResources.local_3_yaml),
        ("topology/examples/one-machine.yaml", PackageResources.one_machine_yaml),
        ("topology/examples/two-regions.yaml", PackageResources.two_regions_yaml),
    ]
}
