// swift-tools-version: 6.2
import Foundation
import PackageDescription

// The targets of Sources are listed by layer, from the bottom up. Sources/README.md describes the
// layers and their modules.

let environment = ProcessInfo.processInfo.environment
// DOWNPOUR_CORE_ONLY=1 keeps only each layer's `core` targets, which need no other package. They
// build and test in seconds, which suits sanitizers and fuzzers.
let coreOnly = environment["DOWNPOUR_CORE_ONLY"] == "1"

// MARK: Other packages

let packages: [Package.Dependency] = [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    // Its default traits would build swift-configuration, which we do not use.
    .package(
        url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1",
        traits: ["FullFoundation"]),
    .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
    .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
]

// Targets name these products in `uses`, like our own modules.
let productsByPackage: [String: [String]] = [
    "swift-nio": [
        "NIOConcurrencyHelpers", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOTLS",
        "NIOWebSocket",
    ],
    "swift-nio-ssl": ["NIOSSL"],
    "swift-argument-parser": ["ArgumentParser"],
    "swift-log": ["Logging"],
    "swift-service-lifecycle": ["ServiceLifecycle", "UnixSignals"],
    "hummingbird": ["Hummingbird", "HummingbirdCore"],
    "GRDB.swift": ["GRDB", "GRDBSQLite"],
    "hdrhistogram-swift": ["Histogram"],
]

// MARK: Settings and helpers

// For the marketplace, whose files would otherwise each import the modules behind Hummingbird.
let application: [SwiftSetting] = [
    .swiftLanguageMode(.v6), .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
]
let strict: [SwiftSetting] = application + [.enableUpcomingFeature("MemberImportVisibility")]
let lifetimes: [SwiftSetting] = strict + [.enableExperimentalFeature("Lifetimes")]
// For the library that other packages depend on: a newer compiler's warning must not break them.
let lenient: [SwiftSetting] = [
    .swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

func dependency(_ name: String) -> Target.Dependency {
    let owner = productsByPackage.first { $0.value.contains(name) }
    return owner.map { .product(name: name, package: $0.key) } ?? .byName(name: name)
}

func module(
    _ name: String, at path: String? = nil, uses: String..., exclude: [String] = [],
    settings: [SwiftSetting] = strict
) -> Target {
    .target(
        name: name, dependencies: uses.map(dependency), path: path, exclude: exclude,
        swiftSettings: settings)
}

func program(_ name: String, at path: String? = nil, uses: String..., exclude: [String] = [])
    -> Target
{
    .executableTarget(
        name: name, dependencies: uses.map(dependency), path: path, exclude: exclude,
        swiftSettings: strict)
}

func test(_ name: String, uses: String..., settings: [SwiftSetting] = strict) -> Target {
    .testTarget(name: name, dependencies: uses.map(dependency), swiftSettings: settings)
}

func systemLibrary(_ name: String, pkgConfig: String? = nil, apt: String) -> Target {
    .systemLibrary(name: name, pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// A module with the dependencies that every domain has, and those in `alsoUses`.
func domain(_ name: String, alsoUses: String...) -> Target {
    let target = module(name, uses: "EdgeMachine", "EdgeWire", "EdgeMemory", "EdgeTypes")
    target.dependencies += alsoUses.map(dependency)
    return target
}

/// A program with the dependencies that every fuzzer has, and those in `uses`.
func fuzzer(_ name: String, uses: String...) -> Target {
    let target = program(name, uses: "FuzzSupport", "EdgeMemory", "EdgeTypes")
    target.dependencies = uses.map(dependency) + target.dependencies
    return target
}

/// Places each target in a subfolder of `folder`: the one given by `at`, or else its own name.
/// Test targets keep SwiftPM's default folder.
func layer(_ folder: String, core: [Target] = [], others: [Target] = []) -> [Target] {
    let targets = coreOnly ? core : core + others
    for target in targets where target.type != .test {
        target.path = "\(folder)/\(target.path ?? target.name)"
    }
    return targets
}

// MARK: The layers of Sources

var targets = layer(
    "Sources/Base/C",
    core: [
        .target(name: "CChecksum"),
        .target(name: "CFileLinks"),
        .target(name: "CPrefetch"),
        systemLibrary("CZstd", pkgConfig: "libzstd", apt: "libzstd-dev"),
    ],
    others: [
        .target(name: "CFileBirth"),
        .target(name: "CLoad"),
        .target(name: "CSemaphore"),
        .target(name: "CSendRing"),
        systemLibrary("CCurl", apt: "libcurl4-openssl-dev"),
        systemLibrary("CHiredis", apt: "libhiredis-dev"),
        systemLibrary("CMariaDB", pkgConfig: "libmariadb", apt: "libmariadb-dev"),
        systemLibrary("COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
        systemLibrary("CYaml", apt: "libyaml-dev"),
        systemLibrary("CZip", apt: "libzip-dev"),
    ])

targets += layer(
    "Sources/Base",
    core: [
        module("EdgeTypes", uses: "Quantities"),
        module("EdgeMemory", uses: "EdgeTypes", "CPrefetch", "CChecksum", settings: lifetimes),
        // Parses times, money, durations and counts as people write them.
        module("Quantities"),
        module("JSON", uses: "EdgeMemory", "EdgeTypes"),
        module("EdgeWire", uses: "Quantities", "EdgeMemory", "EdgeTypes"),
    ],
    others: [
        // Text, secrets and CSV, as people and spreadsheets save them.
        module("TextFiles"),
        // Reads the files that people write: pools, settings, scenarios and topologies.
        module("StrictYAML", uses: "TextFiles", "Quantities", "CYaml"),
        // The client of MySQL and compatible engines, for the stores and the market.
        module("MySQLClient", uses: "CMariaDB", "COpenSSL"),
        // Requests to other servers, for the node, the market and the command line.
        module("HTTPCalls", uses: "CCurl"),
        // A program's duties towards systemd and container engines.
        module("Supervision", uses: "Logging"),
        // Starts nodes as child processes, for the demos and the calibration.
        module("ChildNodes"),
        // Embeds the files of the console, the storefront, the viewer's page and the examples.
        .plugin(name: "EmbedPages", capability: .buildTool()),
        .target(name: "Pages", swiftSettings: strict, plugins: ["EmbedPages"]),
    ])

targets += layer(
    "Sources/Log",
    core: [
        module(
            "EdgeCluster", uses: "EdgeMemory", "EdgeTypes",
            exclude: ["Links", "Membership", "Replication", "ShardMap", "Time"].map {
                $0 + "/README.md"
            }),
        module("EdgeMachine", uses: "EdgeCluster", "EdgeWire", "EdgeMemory", "EdgeTypes"),
        module("EdgeJournal", uses: "EdgeWire", "EdgeMemory", "EdgeTypes", "CFileLinks", "CZstd"),
    ],
    others: [
        module("TopologyFiles", uses: "StrictYAML", "EdgeCluster", "EdgeTypes")
    ])

// No domain imports another.
targets += layer(
    "Sources/Domains",
    core: [
        module("EdgeLedger", at: "Pools/EdgeLedger", uses: "EdgeMemory", "EdgeTypes"),
        module(
            "Pools", uses: "EdgeMachine", "EdgeCluster", "EdgeLedger", "EdgeWire",
            "EdgeMemory", "EdgeTypes", "Quantities", "JSON",
            exclude: ["EdgeLedger", "README.md", "Stored/README.md"]),
        // The ids and messages that rooms, inboxes and wallets share.
        module(
            "RoomTypes", at: "Rooms/RoomTypes", uses: "EdgeMachine", "EdgeWire", "EdgeMemory",
            "EdgeTypes"),
        // Centrifugo's client protocol, in JSON and Protobuf.
        module("ViewerProtocol", at: "Rooms/ViewerProtocol", uses: "JSON", "EdgeMemory"),
        module("WordFilter", at: "Rooms/WordFilter", exclude: ["generate-tables.py"]),
        module(
            "Rooms", uses: "RoomTypes", "EdgeMachine", "ViewerProtocol", "WordFilter",
            "EdgeWire", "EdgeMemory", "EdgeTypes", "JSON",
            exclude: ["README.md", "RoomTypes", "ViewerProtocol", "WordFilter"]),
        domain("Inboxes", alsoUses: "RoomTypes"),
        module(
            "Wallets", uses: "EdgeMachine", "EdgeWire", "EdgeMemory", "EdgeTypes", "RoomTypes",
            "EdgeCluster", "Quantities", "JSON", exclude: ["Orders/README.md"]),
        domain("Locks"),
        domain("Timers", alsoUses: "Quantities", "JSON"),
        domain("RateLimits"),
    ])

targets += layer(
    "Sources/Stores",
    core: [
        module(
            "EdgeReconciler", uses: "Quantities", "Timers", "Rooms", "Inboxes", "Wallets",
            "EdgeMachine",
            "EdgeJournal", "EdgeLedger", "Pools", "EdgeWire", "JSON", "EdgeMemory", "EdgeTypes"),
        module(
            "EventDelivery", uses: "EdgeMemory", "EdgeLedger", "EdgeMachine", "EdgeReconciler",
            "EdgeTypes",
            "EdgeWire", "Pools", "RedisSync", "Wallets", exclude: ["README.md"]),
        module("RedisSync", uses: "Quantities", "EdgeLedger", "EdgeReconciler", "EdgeTypes"),
    ],
    others: [
        module(
            "EdgeStores", uses: "EdgeReconciler", "EdgeJournal", "EdgeLedger", "EdgeWire",
            "Wallets", "EdgeMachine", "EdgeMemory", "EdgeTypes", "CMariaDB", "CSemaphore",
            "HTTPCalls", "MySQLClient", "RedisSync", "GRDB", "GRDBSQLite",
            exclude: ["README.md", "Stored/README.md"]),
        module(
            "RedisStore", uses: "CHiredis", "COpenSSL", "EdgeLedger", "EdgeReconciler",
            "EdgeStores", "EdgeTypes", "RedisSync"),
        module(
            "EventQueues", uses: "EdgeLedger", "EdgeReconciler", "EdgeStores", "EdgeTypes",
            "EventDelivery",
            "RedisSync", exclude: ["Stored/README.md"]),
        module(
            "Arbiters", uses: "Quantities", "CCurl", "EdgeCluster", "EdgeMemory", "EdgeReconciler",
            "EdgeStores",
            "EdgeTypes", "HTTPCalls", "GRDB"),
        module(
            "StoreDumps", uses: "Arbiters", "EdgeJournal", "EdgeLedger", "EdgeReconciler",
            "EdgeStores", "MySQLClient", "GRDB"),
        module(
            "Checkpoints", uses: "EdgeJournal", "EdgeLedger", "EdgeMemory", "EdgeReconciler",
            "EdgeStores", "EdgeTypes"),
        module(
            "StoreRetention", uses: "Quantities", "TextFiles", "COpenSSL", "CZstd", "EdgeLedger",
            "EdgeMachine",
            "EdgeReconciler", "EdgeStores", "EdgeTypes", "EdgeWire", "Wallets"),
        module(
            "StoreQueries", uses: "Checkpoints", "EdgeLedger", "EdgeMachine", "EdgeMemory",
            "EdgeReconciler", "EdgeStores", "EdgeTypes", "EdgeWire", "StoreRetention", "Wallets"),
        module(
            "PersonalData", uses: "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeReconciler",
            "EdgeStores", "EdgeTypes", "EdgeWire", "StoreQueries", "StoreRetention", "Wallets"),
        module(
            "Bills", uses: "CZip", "Quantities", "TextFiles", "CZstd", "EdgeMachine", "EdgeMemory",
            "EdgeReconciler", "EdgeStores",
            "EdgeTypes", "StoreQueries", "Wallets"),
        module(
            "Audit", uses: "Checkpoints", "EdgeJournal", "EdgeLedger", "EdgeMachine", "EdgeMemory",
            "EdgeReconciler", "EdgeStores", "EdgeTypes", "EdgeWire", "PersonalData", "RedisStore",
            "RedisSync", "StoreRetention", "Wallets"),
    ])

targets += layer(
    "Sources/Node",
    core: [
        module(
            "EdgeCore", uses: "Pools", "Locks", "Timers", "RateLimits", "Rooms",
            "Inboxes", "Wallets", "EdgeMachine", "EdgeCluster", "EdgeLedger", "EdgeWire",
            "EdgeMemory", "EdgeTypes"),
        module(
            "EdgeRecovery", uses: "EdgeCore", "Pools", "EdgeMachine", "EdgeJournal", "EdgeWire",
            "EdgeCluster", "EdgeReconciler", "EdgeLedger", "EdgeMemory", "EdgeTypes", "Wallets"),
        module(
            "EdgeReplica", uses: "Quantities", "EdgeRecovery", "EdgeCore", "Pools", "EdgeMachine",
            "EdgeJournal",
            "EdgeWire", "EdgeCluster", "EdgeReconciler", "EdgeLedger", "EdgeMemory", "EdgeTypes",
            exclude: ["README.md"]),
        module(
            "Procedures", uses: "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Inboxes",
            "Pools", "Quantities", "RoomTypes", "Rooms", "Wallets"),
        module(
            "Cashier", uses: "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Procedures",
            "Quantities", "Wallets", exclude: ["Stored/README.md"]),
        module("Admission", uses: "EdgeMachine"),
        module(
            "Coordinator", uses: "Admission", "Cashier", "EdgeCore", "EdgeLedger", "EdgeMachine",
            "EdgeMemory", "EdgeTypes", "EdgeWire", "JSON", "Pools", "Procedures", "RoomTypes",
            "Rooms", "Wallets"),
    ],
    others: [
        module("OutboundHTTP", uses: "HTTPCalls", "EdgeTypes", "NIOSSL"),
        module(
            "Authentication", uses: "COpenSSL", "EdgeMachine", "EdgeMemory", "EdgeTypes",
            "EdgeWire", "HTTPCalls", "JSON", "EdgeStores", "TextFiles", "OutboundHTTP", "Pools",
            "Quantities",
            "Logging", "NIOSSL"),
        module(
            "EdgeBus", uses: "Authentication", "COpenSSL", "EdgeCluster", "EdgeMemory", "EdgeTypes",
            "EdgeWire", "NIOCore", "NIOPosix", exclude: ["README.md"]),
        module(
            "EventRuntime", uses: "EdgeJournal", "EdgeLedger", "EdgeReconciler", "EdgeStores",
            "EdgeTypes",
            "EventDelivery", "EventQueues", "EdgeBus", "Logging", "NIOCore", "NIOPosix"),
        module(
            "Sinks", uses: "TextFiles", "EventDelivery", "EventRuntime", "Authentication",
            "EdgeMachine", "EdgeReconciler",
            "EdgeStores", "EdgeTypes", "EventQueues", "HTTPCalls", "EdgeBus", "OutboundHTTP",
            "RedisSync", "Logging", "NIOPosix"),
        module(
            "Providers", uses: "Quantities", "Cashier", "Authentication", "Bills", "COpenSSL",
            "EdgeMemory",
            "EdgeTypes", "HTTPCalls", "JSON", "EdgeWire", "TextFiles", "OutboundHTTP", "Procedures",
            "Wallets"),
        module(
            "EdgeWebSocket", uses: "EdgeMemory", "COpenSSL", "CZstd", "NIOCore", "NIOHTTP1",
            "NIOWebSocket"),
        module(
            "EdgeServer", uses: "Quantities", "TextFiles", "Coordinator", "Cashier", "EdgeRecovery",
            "EdgeCore",
            "EdgeJournal", "EdgeReconciler", "EdgeStores", "EdgeLedger", "EdgeWire", "Pools",
            "EdgeCluster", "EdgeMemory", "EdgeTypes", "Rooms", "EdgeMachine", "ViewerProtocol",
            "EdgeWebSocket", "COpenSSL", "Timers", "RoomTypes", "Wallets", "CSendRing", "JSON",
            "Locks", "Admission", "EdgeReplica", "HTTPCalls", "Arbiters", "Authentication", "Bills",
            "Checkpoints", "EdgeBus", "EventDelivery", "EventQueues", "EventRuntime",
            "OutboundHTTP", "Procedures",
            "Providers", "Sinks", "StoreQueries", "Logging", "NIOConcurrencyHelpers", "NIOCore",
            "NIOHTTP1", "NIOPosix", "NIOSSL", "NIOTLS", "NIOWebSocket",
            exclude: ["Cluster/README.md"]),
        module(
            "NodeRuntime", uses: "Coordinator", "Cashier", "Supervision", "Arbiters",
            "Audit", "Authentication", "COpenSSL", "Checkpoints", "EdgeBus", "EdgeCluster",
            "EdgeCore", "EdgeJournal", "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeReconciler",
            "EdgeRecovery", "EdgeReplica", "EdgeServer", "EdgeStores", "EdgeTypes", "EdgeWire",
            "JSON", "HTTPCalls", "TextFiles", "Pools", "Procedures", "Providers", "EventDelivery",
            "EventQueues", "EventRuntime", "RedisStore",
            "RedisSync", "Rooms", "Sinks", "StoreDumps", "StoreQueries", "StoreRetention",
            "Wallets", "WordFilter", "RoomTypes", "Logging", "NIOCore", "NIOPosix", "NIOSSL",
            "ServiceLifecycle", "UnixSignals", "CFileBirth"),
        module(
            "Backups", uses: "Arbiters", "EdgeJournal", "EdgeReconciler", "EdgeRecovery",
            "EdgeServer", "EdgeStores", "EdgeTypes", "NodeRuntime", "StoreDumps", "StoreRetention",
            "Logging", "NIOCore"),
        module(
            "UserRequests", uses: "Pools", "EdgeMachine", "EdgeServer", "EdgeStores", "EdgeTypes",
            "NodeRuntime", "PersonalData", "Procedures", "StoreRetention", "Wallets",
            "Logging", "NIOCore"),
        module(
            "EdgeAdmin", uses: "TextFiles", "Coordinator", "Cashier", "EdgeServer", "EdgeCore",
            "EdgeJournal", "EdgeReconciler", "EdgeStores", "EdgeLedger", "EdgeWire", "EdgeCluster",
            "EdgeMemory", "EdgeTypes", "Rooms", "EdgeMachine", "JSON", "Quantities", "Pools",
            "EdgeRecovery", "Wallets", "Pages", "Admission", "HTTPCalls", "Authentication",
            "Backups", "Checkpoints", "EdgeBus", "EventDelivery", "EventQueues", "EventRuntime",
            "NodeRuntime",
            "OutboundHTTP", "PersonalData", "Procedures", "RedisStore", "RedisSync", "Sinks",
            "StoreQueries", "UserRequests", "StrictYAML", "TopologyFiles", "EdgeReplica", "Bills",
            "Providers",
            "ChildNodes", "RoomTypes", "NIOCore", "NIOPosix", "NIOHTTP1", "Logging", "Hummingbird",
            "HummingbirdCore", "NIOSSL",
            exclude: ["Console/Page"]),
    ])

if !coreOnly {
    targets += [
        // The library for back ends. It imports no other target of this package.
        module(
            "DownpourClient", at: "Sources/Client", uses: "NIOCore", "NIOPosix", "NIOSSL",
            settings: lenient),
        // The marketplace. It reaches the edge only through DownpourClient.
        module(
            "Market", uses: "Quantities", "TextFiles", "DownpourClient", "WordFilter", "JSON",
            "ChildNodes", "CCurl",
            "COpenSSL", "MySQLClient", "Pages", "HTTPCalls", "Supervision",
            "ArgumentParser", "GRDB", "GRDBSQLite", "Hummingbird", "HummingbirdCore", "Logging",
            "NIOCore",
            "NIOPosix", "NIOSSL", "ServiceLifecycle",
            exclude: [
                "downpour-market", "Storefront/Page", "README.md", "Stored/README.md",
                "openapi.yaml",
            ],
            settings: application),
        program(
            "downpour-market", at: "Sources/Market/downpour-market", uses: "Market", "Supervision"),
    ]
}

// The command line: a module for each job, under a thin executable.
targets += layer(
    "Sources/downpour",
    core: [module("Rollout")],
    others: [
        module(
            "CLIShared", at: "Shared", uses: "Audit", "ChildNodes", "EdgeAdmin", "EdgeJournal",
            "EdgeLedger", "EdgeReconciler", "EdgeStores", "EdgeTypes", "HTTPCalls", "EdgeBus",
            "TextFiles", "NodeRuntime", "Quantities", "RedisStore", "RedisSync", "Supervision",
            "ArgumentParser", "Logging", "NIOCore"),
        module(
            "CLISettings", at: "Settings", uses: "CLIShared", "Authentication", "EdgeBus",
            "EdgeCluster", "EdgeMachine", "EdgeReconciler", "EdgeServer", "EdgeStores", "EdgeTypes",
            "EventDelivery", "HTTPCalls", "TextFiles", "NodeRuntime", "OutboundHTTP", "Quantities",
            "RedisSync",
            "Rooms", "Sinks", "StrictYAML", "TopologyFiles", "Wallets",
            "ArgumentParser"),
        module(
            "CLITopology", at: "Topology", uses: "CLIShared", "EdgeAdmin", "EdgeCluster",
            "EdgeMemory", "EdgeReconciler", "EdgeTypes", "Quantities", "Rollout", "StrictYAML",
            "TopologyFiles", "ArgumentParser"),
        module(
            "CLIPools", at: "Pools", uses: "CLIShared", "EdgeAdmin", "EdgeCluster", "EdgeCore",
            "EdgeMachine", "EdgeServer", "EdgeTypes", "Pools", "Quantities", "StrictYAML",
            "TopologyFiles", "ArgumentParser"),
        module(
            "CLIStore", at: "Store", uses: "Quantities", "TextFiles", "CLISettings", "CLIShared",
            "Arbiters", "Audit",
            "Backups", "Bills", "COpenSSL", "EdgeAdmin", "EdgeCore", "EdgeJournal", "EdgeLedger",
            "EdgeMemory", "EdgeReconciler", "EdgeRecovery", "EdgeServer", "EdgeStores", "EdgeTypes",
            "EventDelivery", "EventQueues", "HTTPCalls", "JSON", "NodeRuntime", "Procedures",
            "Providers",
            "RedisStore", "RedisSync", "StoreDumps", "StoreQueries", "StoreRetention", "Wallets",
            "ArgumentParser"),
        module(
            "CLIInit", at: "Init", uses: "CLISettings", "CLIShared", "CLITopology", "Arbiters",
            "Authentication", "EdgeCluster", "EdgeReconciler", "EdgeServer", "EdgeStores",
            "EdgeTypes", "EdgeWire", "HTTPCalls", "TextFiles", "NodeRuntime", "Pages", "RedisStore",
            "RedisSync", "Rollout", "StoreDumps", "StrictYAML", "TopologyFiles",
            "ArgumentParser", exclude: ["Examples"]),
        module(
            "CLIInstall", at: "Install", uses: "CLICluster", "CLIInit", "CLISettings", "CLIShared",
            "CLIStore", "CLITopology", "EdgeAdmin", "EdgeCluster", "EdgeServer", "EdgeTypes",
            "Pages", "Rollout", "StrictYAML", "TopologyFiles", "ArgumentParser"),
        module(
            "CLILoad", at: "Load", uses: "CLIPools", "CLISettings", "CLIShared", "CLITopology",
            "Authentication", "CLoad", "COpenSSL", "CapacitySimulator", "EdgeAdmin", "EdgeMemory",
            "EdgeTypes", "EdgeWire", "HTTPCalls", "JSON", "Pages", "Quantities", "ScenarioFiles",
            "Simulator", "StrictYAML", "TopologyFiles", "Wallets", "ArgumentParser", "Histogram",
            "NIOCore"),
        module(
            "CLIDeclared", at: "Declared", uses: "CLIPools", "CLIShared", "CLIStore", "EdgeAdmin",
            "EdgeCore", "EdgeMachine", "EdgeServer", "EdgeTypes", "EdgeWire", "JSON", "NodeRuntime",
            "Pools", "Quantities", "Rooms", "Timers", "Wallets", "ArgumentParser"),
        module(
            "CLICluster", at: "Cluster", uses: "CLIPools", "CLISettings", "CLIShared", "CLIStore",
            "Arbiters", "EdgeAdmin", "EdgeJournal", "EdgeReconciler", "EdgeRecovery", "EdgeServer",
            "EdgeStores", "EdgeTypes",
            "HTTPCalls", "NodeRuntime", "Pools", "Quantities", "Rooms", "ArgumentParser", "Logging"
        ),
        module(
            "CLIKubernetes", at: "Kubernetes", uses: "CLIShared", "CLIStore", "CLITopology",
            "COpenSSL", "EdgeAdmin", "EdgeCluster", "EdgeTypes", "HTTPCalls", "Rollout",
            "StrictYAML", "TopologyFiles", "ArgumentParser"),
        module(
            "CLIDemo", at: "Demo", uses: "Authentication", "CLILoad", "CLIPools", "CLIShared",
            "CLIStore", "Audit",
            "COpenSSL", "ChildNodes", "EdgeAdmin", "EdgeLedger", "EdgeReconciler", "EdgeServer",
            "EdgeStores", "EdgeTypes", "EdgeBus", "NodeRuntime", "Pages", "Pools", "Rooms",
            "StoreQueries", "ArgumentParser", "Histogram", "Hummingbird", "Logging",
            "NIOCore", "NIOHTTP1", "NIOPosix", "NIOWebSocket", exclude: ["Page"]),
        module(
            "CLISimulate", at: "Simulate", uses: "CLILoad", "CLIShared", "CLITopology",
            "Authentication", "CLoad", "COpenSSL", "CapacitySimulator", "ChildNodes", "EdgeAdmin",
            "EdgeCluster", "EdgeCore", "EdgeMemory", "EdgeServer", "EdgeTypes", "EdgeWire",
            "NodeRuntime", "ScenarioFiles", "Simulator", "StrictYAML", "TopologyFiles",
            "ArgumentParser", "Histogram"),
        program(
            "downpour", at: "Main", uses: "CLICluster", "CLIDeclared", "CLIDemo", "CLIInit",
            "CLIInstall",
            "CLILoad", "CLISettings", "CLIShared", "CLISimulate", "CLIStore", "CLITopology",
            "COpenSSL", "ChildNodes", "Market", "EdgeTypes", "Supervision", "ArgumentParser",
            "CLIKubernetes", "Logging"),
    ])

// MARK: Simulators and tests

// The simulators run the server's core with virtual clocks, disks, networks and stores.
targets += layer(
    "simulator",
    core: [
        module(
            "Simulator", uses: "Coordinator", "Cashier", "EdgeRecovery", "EdgeCore",
            "EdgeReconciler", "EdgeJournal", "EdgeLedger", "EdgeWire", "Pools", "EdgeCluster",
            "EdgeMemory", "EdgeTypes", "Rooms", "ViewerProtocol", "EdgeMachine", "Locks", "Timers",
            "RateLimits", "Inboxes", "RoomTypes", "Wallets", "JSON", "EdgeReplica", "Procedures",
            "EventDelivery", "RedisSync", "Quantities",
            exclude: ["Domains/Rooms/README.md"]),
        program("downpour-swarm", at: "Swarm", uses: "Simulator", "EdgeTypes"),
        program("downpour-replication", at: "ReplicationRuns", uses: "Simulator", "EdgeTypes"),
        program("downpour-gossip", at: "GossipRuns", uses: "Simulator", "EdgeCluster", "EdgeTypes"),
    ],
    others: [
        module(
            "CapacitySimulator", at: "Capacity", uses: "Simulator", "EdgeCore",
            "Pools",
            "EdgeCluster", "EdgeMemory", "EdgeTypes", "EdgeReconciler", "EdgeMachine", "Admission",
            "Rooms", "RoomTypes", "ViewerProtocol", "Histogram"),
        module(
            "ScenarioFiles", uses: "TextFiles", "StrictYAML", "CapacitySimulator", "Simulator",
            "EdgeTypes", "Quantities", "TopologyFiles", "EdgeCluster"),
    ])

targets += layer(
    "Tests",
    core: [
        module("TestRun"),
        .target(name: "CAllocationCounter"),
        program(
            "AllocationTest", uses: "CAllocationCounter", "EdgeCore", "EdgeMachine", "Pools",
            "EdgeWire", "EdgeMemory", "EdgeTypes"),
        program("JournalChild", uses: "EdgeJournal", "EdgeWire", "EdgeMemory", "EdgeTypes"),
        test("EdgeMemoryTests", uses: "EdgeMemory", "EdgeTypes"),
        test("QuantitiesTests", uses: "Quantities"),
        test("JSONTests", uses: "JSON", "EdgeMemory", "EdgeTypes"),
        test("EdgeWireTests", uses: "EdgeWire", "EdgeMemory", "EdgeTypes", "TestRun"),
        test("EdgeClusterTests", uses: "EdgeCluster", "EdgeMemory", "EdgeTypes", "TestRun"),
        test(
            "EdgeJournalTests", uses: "JournalChild", "EdgeJournal", "EdgeWire", "EdgeMemory",
            "EdgeTypes", "TestRun"),
        test("EdgeLedgerTests", uses: "EdgeLedger", "EdgeMemory", "EdgeTypes", "TestRun"),
        test(
            "PoolsTests", uses: "Pools", "EdgeCluster", "EdgeMachine", "EdgeWire", "EdgeMemory",
            "EdgeTypes", "TestRun"),
        test("ViewerProtocolTests", uses: "ViewerProtocol", "JSON", "EdgeMemory"),
        test("WordFilterTests", uses: "WordFilter", "TestRun"),
        test(
            "RoomsTests", uses: "Rooms", "Inboxes", "RoomTypes", "ViewerProtocol",
            "EdgeMachine", "EdgeMemory", "EdgeTypes"),
        test("TimersTests", uses: "Timers"),
        // Drives a node's cores as the server does, for the tests of each domain.
        module(
            "CoreTestSupport", uses: "EdgeCluster", "EdgeCore", "EdgeLedger",
            "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Pools", "Procedures", "Rooms",
            "ViewerProtocol", "Wallets"),
        test(
            "EdgeCoreTests", uses: "CoreTestSupport", "EdgeCluster", "EdgeCore", "EdgeMachine",
            "EdgeMemory", "EdgeTypes", "EdgeWire", "Pools"),
        test(
            "CorePoolsTests", uses: "CoreTestSupport", "EdgeCluster", "EdgeCore",
            "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Pools",
            "Procedures", "Quantities", "RoomTypes", "Timers", "Wallets"),
        test(
            "CoreRainsTests", uses: "CoreTestSupport", "EdgeCluster", "EdgeCore",
            "EdgeLedger",
            "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Pools", "Procedures"),
        test(
            "CoreStockTests", uses: "CoreTestSupport", "EdgeCluster", "EdgeCore",
            "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeReconciler", "EdgeTypes", "EdgeWire",
            "EventDelivery", "Pools"),
        test(
            "CoreWalletsTests", uses: "Cashier", "CoreTestSupport", "EdgeCluster",
            "EdgeCore", "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire",
            "Procedures", "RoomTypes", "Rooms", "Wallets"),
        test(
            "OrderExplorerTests", uses: "Cashier", "Coordinator", "CoreTestSupport", "EdgeCore",
            "EdgeLedger", "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Pools",
            "Procedures", "Rooms", "TestRun", "Wallets"),
        test(
            "CoreRoomsTests", uses: "CoreTestSupport", "EdgeCore", "EdgeMachine", "EdgeMemory",
            "EdgeTypes", "Rooms"),
        test(
            "CoreCoordinationTests", uses: "CoreTestSupport", "EdgeCore",
            "EdgeMachine", "EdgeMemory", "EdgeTypes", "EdgeWire", "Timers"),
        test("EdgeRecoveryTests", uses: "EdgeRecovery", "EdgeLedger", "EdgeCluster", "EdgeTypes"),
        test(
            "EdgeReplicaTests", uses: "EdgeReplica", "EdgeRecovery", "Pools", "EdgeMachine",
            "EdgeLedger", "EdgeCluster", "EdgeCore", "EdgeJournal", "EdgeMemory", "EdgeReconciler",
            "EdgeTypes"),
        test("AdmissionTests", uses: "Admission", "EdgeMachine"),
        test(
            "SimulatorTests", uses: "Simulator", "EdgeMachine", "EdgeReconciler",
            "EdgeRecovery", "EdgeCore", "EdgeJournal", "EdgeLedger", "EdgeWire", "Pools",
            "EdgeCluster", "EdgeReplica", "EdgeMemory", "EdgeTypes", "Rooms", "TestRun"),
    ],
    others: [
        module(
            "StoresTestSupport", uses: "EdgeReconciler", "EdgeLedger", "EdgeMemory", "EdgeTypes"),
        program("StoresTestChild", uses: "StoresTestSupport", "EdgeStores", "EdgeReconciler"),
        program("WebSocketEcho", uses: "EdgeWebSocket", "NIOPosix"),
        // A node inside the test's process, and a client that calls routes without a socket.
        module(
            "RouteTestSupport", uses: "DownpourClient", "NodeRuntime", "Hummingbird", "Logging",
            "NIOCore", "NIOEmbedded", settings: application),
        test("TextFilesTests", uses: "TextFiles"),
        test("ChildNodesTests", uses: "ChildNodes"),
        test("RolloutTests", uses: "Rollout"),
        test("TopologyFileTests", uses: "TopologyFiles", "StrictYAML", "EdgeCluster", "EdgeTypes"),
        test(
            "EdgeStoresTests", uses: "EdgeStores", "EdgeMachine", "EdgeReconciler", "EdgeJournal",
            "EdgeLedger", "EdgeWire", "EdgeMemory", "EdgeTypes", "Simulator", "StoresTestSupport",
            "StoresTestChild", "Wallets", "MySQLClient", "Arbiters", "Audit", "Checkpoints",
            "EventDelivery", "EventQueues", "PersonalData", "RedisStore", "RedisSync",
            "StoreQueries", "Bills",
            "StoreRetention", "TestRun", "EdgeCluster", "GRDB"),
        test(
            "KubernetesTests", uses: "CLIKubernetes", "EdgeCluster", "Rollout",
            "TopologyFiles"),
        test("EdgeWebSocketTests", uses: "EdgeWebSocket"),
        test(
            "EdgeServerTests", uses: "Coordinator", "EdgeServer", "EdgeStores", "EdgeWire",
            "EdgeCluster",
            "EdgeJournal", "EdgeMemory", "EdgeTypes", "EdgeMachine", "Pools", "Rooms", "COpenSSL",
            "CAllocationCounter", "EdgeReplica", "Authentication", "EdgeBus", "EventDelivery",
            "HTTPCalls", "NodeRuntime", "Providers", "RedisSync", "Sinks", "Cashier", "Wallets",
            "Logging",
            "NIOCore", "NIOEmbedded", "NIOPosix"),
        test(
            "EdgeAdminTests", uses: "EdgeAdmin", "DownpourClient", "RouteTestSupport",
            "Authentication", "NodeRuntime", "EdgeReconciler", "EdgeTypes", "TopologyFiles",
            settings: application),
        test("DownpourClientTests", uses: "DownpourClient", "NIOCore", "NIOPosix", "NIOSSL"),
        test(
            "MarketTests", uses: "Market", "DownpourClient", "RouteTestSupport", "EdgeAdmin",
            "TestRun", "HTTPCalls", "Supervision", settings: application),
        test(
            "CapacityTests", uses: "ScenarioFiles", "StrictYAML", "CapacitySimulator", "Simulator",
            "EdgeCluster", "EdgeMemory", "EdgeTypes", "EdgeMachine", "EdgeServer", "Rooms",
            "TestRun"),
    ])

// DOWNPOUR_FUZZ=1 adds the fuzzers, which only link under -sanitize=fuzzer: see Tests/fuzz.
if environment["DOWNPOUR_FUZZ"] == "1" {
    targets += layer(
        "Tests/Fuzzers",
        core: [
            .target(name: "CFuzz"),
            module("FuzzSupport", uses: "CFuzz"),
            fuzzer("FuzzRESP", uses: "Pools", "EdgeWire"),
            fuzzer("FuzzJournal", uses: "EdgeJournal", "EdgeWire"),
            fuzzer("FuzzReplay", uses: "EdgeCore", "EdgeWire"),
            fuzzer("FuzzBus", uses: "EdgeWire"),
            fuzzer("FuzzViewer", uses: "Rooms", "Inboxes", "EdgeMachine", "ViewerProtocol", "JSON"),
            fuzzer("FuzzRoomMessages", uses: "Rooms", "Inboxes", "EdgeMachine", "ViewerProtocol"),
        ],
        others: [
            fuzzer(
                "FuzzServer", uses: "EdgeServer", "EdgeCore", "EdgeWire", "NIOCore", "NIOEmbedded")
        ])
}

// MARK: Build variants

// Without the second flag, another process would read the module again for its interface.
let unoptimised = ["-Onone", "-no-emit-module-separately-wmo"]

// DOWNPOUR_BUILD=benchmark optimises only the node, exactly as the production build does.
if environment["DOWNPOUR_BUILD"] == "benchmark" {
    let folders = ["Sources/Client", "Sources/Market", "Sources/downpour", "simulator"]
    for target in targets
    where folders.contains(where: (target.path ?? "Sources/" + target.name).hasPrefix) {
        target.swiftSettings?.append(.unsafeFlags(unoptimised))
    }
}

// DOWNPOUR_BUILD=demo or tests makes the development build (see topology/swift.sh). Optimising a
// module takes over four times as long. So `demo`, which a plain Tests/run uses too, optimises
// nothing, and `tests` only what a node and the simulator spend their time in. Tests can import its internals, and it
// checks exclusive access.
if let purpose = environment["DOWNPOUR_BUILD"], purpose != "benchmark" {
    let optimised: Set<String> = [
        "Quantities", "EdgeTypes", "EdgeMemory", "EdgeWire", "JSON", "EdgeMachine", "EdgeCluster",
        "EdgeJournal",
        "Pools", "EdgeLedger", "RoomTypes", "ViewerProtocol", "WordFilter", "Inboxes", "Locks",
        "Timers", "RateLimits", "Wallets", "EdgeReconciler", "EdgeStores", "EdgeCore",
        "EdgeReplica",
        "Admission", "Authentication", "EdgeBus", "EdgeWebSocket", "EdgeServer",
        "Simulator", "CapacitySimulator", "AllocationTest",
    ]
    for target in targets where target.swiftSettings != nil {
        var flags = ["-Xfrontend", "-enforce-exclusivity=checked"]
        if target.type == .regular { flags.append("-enable-testing") }
        if purpose == "demo" || !optimised.contains(target.name) { flags += unoptimised }
        target.swiftSettings? += [.unsafeFlags(flags), .define("DEVELOPMENT_BUILD")]
        // The heaviest tests take smaller inputs then, as in a debug build.
        if purpose == "demo", target.type == .test {
            target.swiftSettings?.append(.define("DEBUG"))
        }
    }
}

// DOWNPOUR_TEST_TARGETS=A,B keeps only these test targets. All test targets are linked into one
// program, so testing one of them would otherwise compile them all.
if let kept = environment["DOWNPOUR_TEST_TARGETS"]?.split(separator: ",") {
    targets.removeAll { $0.type == .test && !kept.contains($0.name[...]) }
}

let products: [Product] = [
    .executable(name: "downpour", targets: ["downpour"]),
    .executable(name: "downpour-market", targets: ["downpour-market"]),
    .library(name: "DownpourClient", targets: ["DownpourClient"]),
]

let package = Package(
    name: "downpour", products: coreOnly ? [] : products, dependencies: coreOnly ? [] : packages,
    targets: targets, cLanguageStandard: .c11)
