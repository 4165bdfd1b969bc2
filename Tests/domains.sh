# shellcheck shell=bash disable=SC2034
# Sourced by Tests/run: the tests of each domain. A full run fails if a test is in none.

domains=(
    pools rains stock wallets rooms coordination core cluster stores journal base server admin
    client market simulator operations
)

# Sets domain_units and domain_files. A unit is a Swift test target, or TARGET:PATTERN for some of
# its suites. A file is a pattern for the NAME of Tests/IntegrationTests/test_NAME.py.
select_domain() {
    case $1 in
        pools)
            domain_units=(PoolsTests EdgeLedgerTests Core{Pools,Rains,Stock}Tests)
            domain_files=('conformance_*' 'archive*' quarantine 'retired*' text_users values 'draws*'
                pool_definitions)
            ;;
        rains)
            domain_units=(CoreRainsTests 'PoolsTests:Rain|RedPacket|Door|Rejection|Treasury')
            domain_files=(conformance_rain quarantine retired access winners own_wins)
            ;;
        stock)
            domain_units=(CoreStockTests 'PoolsTests:Stock|Order|Correction|SaleBooks')
            domain_files=(conformance_stock corrections due_refunds sale_books carts)
            ;;
        wallets)
            domain_units=(CoreWalletsTests OrderExplorerTests)
            domain_files=('wallets*' corrections)
            ;;
        rooms)
            domain_units=({Rooms,CoreRooms,ViewerProtocol,WordFilter,EdgeWebSocket}Tests)
            domain_files=('rooms*' viewer_page)
            ;;
        coordination)
            domain_units=(TimersTests CoreCoordinationTests)
            domain_files=(locks 'timers*' rate_limits)
            ;;
        core)
            domain_units=(EdgeCoreTests)
            domain_files=('released_*')
            ;;
        cluster)
            domain_units=(EdgeClusterTests EdgeReplicaTests TopologyFileTests KubernetesTests)
            domain_files=(
                'cluster*' 'clocks*' replicas 'region*' arbiter 'topology*' 'upgrade*' namespaces
            )
            ;;
        stores)
            domain_units=(EdgeStoresTests EdgeLedgerTests)
            domain_files=(
                stores 'redis*' 'database_*' 'archive*' remote_audit 'event_*' 'sinks_*'
                'backup*' store_schema store_migrate store_start retention
            )
            ;;
        journal)
            domain_units=(EdgeJournalTests EdgeRecoveryTests)
            domain_files=(
                durability disk_stands_still short_logs data_directory journal_retention checkpoints
                older_copies
            )
            ;;
        base)
            domain_units=(EdgeMemoryTests EdgeWireTests QuantitiesTests TextFilesTests JSONTests ChildNodesTests)
            domain_files=(input_files)
            ;;
        server)
            domain_units=(EdgeServerTests AdmissionTests EdgeWireTests)
            domain_files=(
                'http*' 'resp*' proxies_tls 'settings*' logs operators misbehaving_clients secrets
                socket_paths 'token*' deadlines limits secrets_reload 'crowd*' '*_bench' node_allocator
            )
            ;;
        admin)
            domain_units=(EdgeAdminTests)
            domain_files=('console*' 'observability*' operators command_line admin_replies
                replies_by_node doors)
            ;;
        client)
            domain_units=(DownpourClientTests)
            domain_files=(client_library java java_shop 'phones*' declared_replies)
            ;;
        market)
            domain_units=(MarketTests)
            domain_files=('market_*')
            ;;
        simulator)
            domain_units=(SimulatorTests CapacityTests)
            domain_files=(simulate 'capacity_*' 'load*')
            ;;
        operations)
            domain_units=(RolloutTests)
            domain_files=(
                'front*' 'packages*' 'deploy*' build_progress container_health 'manual*'
                without_checkout systems supervision outbound_proxy run_script chart kubernetes
            )
            ;;
        *) return 1 ;;
    esac
}

# A pattern for the ids of the selected domain's Swift tests.
domain_filter() {
    local unit patterns=() IFS='|'
    for unit in "${domain_units[@]}"; do
        case $unit in
            *:*) patterns+=("^${unit%%:*}\\.[A-Za-z0-9]*(${unit#*:})") ;;
            *) patterns+=("^$unit\\.") ;;
        esac
    done
    echo "${patterns[*]}"
}

# The Swift test targets but those of the domain `simulator`, with commas between them.
product_test_targets() (
    select_domain simulator
    basename -a Tests/*Tests | grep -vxFf <(printf '%s\n' "${domain_units[@]}") | paste -sd,
)

domain_paths() {
    local name
    for name in "${domain_files[@]}"; do compgen -G "Tests/IntegrationTests/test_$name.py"; done
}

# Each file of integration tests is in a domain, and so is the whole of each Swift test target.
check_domains() {
    local name missing
    missing=$(
        for name in "${domains[@]}"; do
            select_domain "$name"
            printf 'Tests/%s\n' "${domain_units[@]}"
            domain_paths
        done | grep -vxFf - <(ls -d Tests/*Tests Tests/IntegrationTests/test_*.py) |
            grep -vx Tests/IntegrationTests
    ) || true
    [[ -n $missing ]] || return 0
    printf 'Add these to a domain in Tests/domains.sh:\n%s\n' "$missing" >&2
    return 1
}
