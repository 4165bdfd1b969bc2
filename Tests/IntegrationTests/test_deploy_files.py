"""`downpour init --hosts`, and the example files in topology/deploy that are its output."""

import json
import re
import shutil
import socket
import stat
import subprocess

import pytest
import yaml

from cluster import free_ports
from front import DEPLOY, own_network
from node import BINARY, clean_environment, downpour
from servers import MariaDB, Redis

HOSTS = "10.0.0.11,10.0.0.12,10.0.0.13"
STORE = "mysql://downpour:secret@10.0.0.31/downpour"


def init(folder, *options, hosts=HOSTS, cores=4, store=STORE):
    """It connects to nothing."""
    return downpour("init", folder, "--offline", "--hosts", hosts, "--cores", cores,
                    "--store", store, *options)


def settings_in(path):
    """As a shell reads the file."""
    script = 'set -a; . "$0"; env -0'
    listed = subprocess.check_output(["sh", "-c", script, path], env=clean_environment(), text=True)
    return dict(item.split("=", 1) for item in listed.split("\0") if item.startswith("DOWNPOUR_"))


def test_the_shipped_examples_are_what_init_writes(directory):
    assert init(directory).returncode == 0
    shipped = {"topology.yaml": "topology.yaml", "install": "install.sh"}
    for folder, place in {"nginx": ".", "haproxy": ".", "prometheus": "monitoring"}.items():
        for path in (directory / folder).iterdir():
            shipped[f"{folder}/{path.name}"] = f"{place}/{path.name}"
    assert len(shipped) == 10
    assert [name for name, example in shipped.items()
            if (directory / name).read_bytes() != (DEPLOY / example).read_bytes()] == []
    assert "loop-ports" in yaml.safe_load((DEPLOY / "topology.yaml").read_text())

    secrets, example = (path.read_text() for path in
                        (directory / "secrets.env", DEPLOY / "secrets.env.example"))
    values = re.compile(r"(?m)^#?(DOWNPOUR_\w+)=.*")
    assert values.sub(r"\1", secrets) == values.sub(r"\1", example)
    assert "replace-me" not in "".join(settings_in(directory / "secrets.env").values())
    assert "\nDOWNPOUR_EXTERNAL_WALLETS=external:bank," in secrets
    for name in ("secrets.env", "operator.env", "accounts.txt"):
        assert stat.S_IMODE((directory / name).stat().st_mode) == 0o600


def idle_loops(topology):
    checked = downpour("topology", "check", topology, "--json")
    assert checked.returncode == 0, checked.stderr
    nodes = json.loads(checked.stdout)["nodes"]
    return [(len(node["primariesByLoop"]), node["primariesByLoop"].count(0)) for node in nodes]


def test_every_event_loop_leads_shards(directory):
    assert init(directory / "even", cores=16).returncode == 0
    assert idle_loops(directory / "even/topology.yaml") == [(16, 0)] * 3
    assert init(directory / "mixed", cores="8,16,64").returncode == 0
    assert idle_loops(directory / "mixed/topology.yaml") == [(8, 0), (16, 0), (64, 0)]

    file = directory / "topology.yaml"
    file.write_text(re.sub(r"(?m)^cores: \d+", "cores: 16", (DEPLOY / "topology.yaml").read_text()))
    assert idle_loops(file) == [(16, 0)] * 3
    assert idle_loops(DEPLOY / "compose/topology.yaml") == [(4, 0)] * 3


def test_urls_and_their_files_reach_the_nodes_and_the_operator(directory):
    home = directory / "it's here"
    (authority := directory / "my ca.pem").write_text("certificate\n")
    store = "mysql://downpour:a$b'c%40@db.internal/downpour?ca={}&tls=verify"
    made = init(home, "--balancers", "10.0.0.8， 10.0.1.0/24", hosts="fd00::1 n-2.internal",
                store=store.format(str(authority).replace(" ", "%20")))
    assert made.returncode == 0, made.stderr
    on_nodes, own = settings_in(home / "secrets.env"), settings_in(home / "operator.env")
    assert on_nodes["DOWNPOUR_STORE_URL"] == store.format("/etc/downpour/tls/store-ca.pem")
    assert own["DOWNPOUR_STORE_URL"] == store.format(f"{directory}/it%27s%20here/tls/store-ca.pem")
    assert (home / "tls/store-ca.pem").read_text() == "certificate\n"
    assert on_nodes["DOWNPOUR_TRUSTED_PROXIES"] == "10.0.0.8,10.0.1.0/24"
    assert yaml.safe_load((home / "machines.yaml").read_text())["nginx"] == [{"host": "10.0.0.8"}]
    # Each secret stands once.
    assert on_nodes["DOWNPOUR_RESP_USERS"].endswith(f",{own['DOWNPOUR_RESP_USER']}:operator")
    assert "DOWNPOUR_RESP_USER" not in on_nodes and "a$b" not in (home / "operator.env").read_text()
    assert "DOWNPOUR_REDIS_URL" not in on_nodes
    checked = downpour("node", "--check-config", "--topology", home / "topology.yaml",
                       "--name", "n1", "--cluster-tls", "off", env=own)
    assert checked.returncode == 0, checked.stderr


@pytest.mark.parametrize("wrong, message", [
    ({"hosts": "10.0.0.11,10.0.0.256"}, "'10.0.0.256' is not a machine's address"),
    ({"hosts": "10.0.0.11:7600"}, "without a port"),
    ({"hosts": "a,b,A"}, "given twice"),
    ({"hosts": "10.0.0.11,localhost"}, "cannot reach localhost"),
    ({"cores": "4,4"}, "one for each of --hosts"),
    ({"cores": 65}, "expected 1 to 64"),
    ({"store": "sqlite:store.db"}, "machines cannot share a file"),
    ({"store": "postgres://downpour:secret@10.0.0.31/downpour"}, "--store"),
    ({"store": "mysql://downpour:secret@127.0.0.1/downpour"}, "cannot reach 127.0.0.1"),
    ({"store": STORE + "?ca=/missing.pem"}, "/missing.pem"),
    (["--redis", "http://:secret@10.0.0.32"], "--redis"),
    (["--etcd", "10.0.0.41"], "--etcd"),
    (["--etcd", "http://127.0.0.1:2379"], "cannot reach 127.0.0.1"),
    (["--regions", "east,west"], "3 nodes cannot be divided equally"),
    (["--regions", "east,east,west"], "region west has 1 nodes"),
    (["--regions", "a@b"], "'a@b' must have 1 to 24"),
    (["--balancers", "lb"], "'lb' is not an address"),
])
def test_a_wrong_option_is_named_and_no_file_is_written(directory, wrong, message):
    home = directory / "live"
    result = init(home, **wrong) if isinstance(wrong, dict) else init(home, *wrong)
    assert result.returncode == 64 and message in result.stderr, result.stderr
    assert "secret" not in result.stderr and not home.exists()


def test_regions_get_their_hosts_zones_names_and_a_local_rain(directory):
    made = init(directory, "--regions", "hz,hz,hz,cd,cd", hosts="a,b,c,d,e")
    assert made.returncode == 0, made.stderr
    topology = yaml.safe_load((directory / "topology.yaml").read_text())
    assert topology["arbiter-region"] == "hz"
    assert [(one["name"], one["weight"], one["homes"],
             [node["host"] + node["zone"] for node in one["nodes"]])
            for one in topology["regions"]] == [
        ("hz", 3, ["hz"], ["aa", "bb", "cc"]), ("cd", 2, ["cd"], ["da", "eb"])]
    assert yaml.safe_load((directory / "pools.yaml").read_text())["rains"][0]["regions"] == "all"


def test_the_capacity_model_follows_the_regions_of_the_pool_file(directory):
    assert downpour("init", directory, "--regions", "east,west").returncode == 0
    show, pools = directory / "scenario.yaml", directory / "pools.yaml"
    (scenario := directory / "rain.yaml").write_text(
        "kind: capacity\nname: r\ntopology: topology.yaml\npool-file: pools.yaml\n"
        "pools: [{name: rain, users: 400, arrivals: {reaction: 1ms}}]\n")
    assert yaml.safe_load(show.read_text())["show"]["pools"][0]["regions"] == "all"

    def crossed():
        report = downpour("simulate", "capacity", scenario, "--no-range").stdout
        return int(re.search(r"(\d+) requests crossed", report)[1]), "not served locally" in report
    assert crossed() == (0, False)
    pools.write_text(pools.read_text().replace("regions: all", ""))
    count, is_named = crossed()
    assert 150 < count < 250 and is_named


def test_each_balancer_gets_the_nodes_of_its_region(directory):
    made = init(directory, "--regions", "west,east", "--balancers", "10.0.0.8,10.1.0.8",
                hosts="10.0.0.11,10.0.0.12,10.1.0.11,10.1.0.12", cores=1)
    assert made.returncode == 0 and "--regions all" not in made.stdout, made.stderr
    assert yaml.safe_load((directory / "machines.yaml").read_text())["nginx"] == [
        {"host": "10.0.0.8", "region": "west"}, {"host": "10.1.0.8", "region": "east"}]
    for program, name in (("nginx", "nginx-nodes.conf"), ("haproxy", "haproxy-nodes.cfg")):
        listed = (directory / program / "east" / name).read_text()
        assert set(re.findall(r"10\.\d\.0\.1\d", listed)) == {"10.1.0.11", "10.1.0.12"}


def test_nodes_on_this_machine_use_the_database_that_is_given(directory):
    def store_of(name):
        return settings_in(directory / name / "secrets.env")["DOWNPOUR_STORE_URL"]
    file = f"sqlite:{directory}/mine.sqlite"
    for _ in range(2):
        assert downpour("init", directory / "flag", "--store", file).returncode == 0
    made = downpour("init", directory / "variable", "--offline", env={"DOWNPOUR_STORE_URL": STORE})
    assert made.returncode == 0 and "using DOWNPOUR_STORE_URL" in made.stderr, made.stderr
    assert (store_of("flag"), store_of("variable")) == (file, STORE)
    other = downpour("init", directory / "flag", "--store", file + "2")
    assert other.returncode == 64 and "names another database" in other.stderr
    wrong = downpour("init", directory / "wrong", "--store", "postgres://127.0.0.1/db")
    assert wrong.returncode == 64 and not (directory / "wrong").exists()


def test_repeated_lists_add_up(directory):
    made = init(directory, "--hosts", "b", "--hosts=c", "--cores", "2,1", "--zones", "x",
                "--zones", "y", "--balancers", "10.0.0.8", "--balancers", "10.0.0.9", hosts="a")
    assert made.returncode == 0 and "warning" not in made.stderr, made.stderr
    nodes = yaml.safe_load((directory / "topology.yaml").read_text())["regions"][0]["nodes"]
    assert [(node["host"], node["zone"], node.get("cores")) for node in nodes] == [
        ("a", "x", None), ("b", "y", 2), ("c", "x", 1)]
    assert settings_in(directory / "secrets.env")["DOWNPOUR_TRUSTED_PROXIES"] == "10.0.0.8,10.0.0.9"


def test_other_repeated_lists_keep_the_last_with_a_warning(directory):
    checked = downpour("node", "--check-config", "--insecure", "--trusted-proxies", "no-network",
                       "--trusted-proxies", "127.0.0.1")
    assert checked.returncode == 0 and "--trusted-proxies is repeated" in checked.stderr
    once, twice = directory / "once", directory / "twice"
    options = ("--offline", "--store", STORE, "--hosts", "a,b")
    assert downpour("init", once, *options, "--cores", 4).returncode == 0
    made = downpour("init", twice, *options, "--cores", 2, "--cores", 4)
    assert made.returncode == 0 and "--cores is repeated" in made.stderr
    first, second = (yaml.safe_load((home / "topology.yaml").read_text()) for home in (once, twice))
    assert first | {"cluster": ""} == second | {"cluster": ""}


def test_an_ignored_variable_of_etcd_gets_a_warning(directory):
    made = downpour("init", directory, "--offline", "--store", STORE, "--hosts", "a,b",
                    "--cores", 1, env={"DOWNPOUR_ETCD_URLS": "http://127.0.0.1:1"})
    assert made.returncode == 0 and "DOWNPOUR_ETCD_URLS is ignored" in made.stderr


def test_a_space_in_a_list_is_an_error_and_a_single_copy_gets_a_warning(directory):
    home = directory / "b"
    split = downpour("init", "--offline", "--cores", 1, "--store", STORE, "--hosts", "a,", home)
    assert split.returncode == 64 and "without spaces" in split.stderr and not home.exists()
    single = init(home, hosts="a")
    assert single.returncode == 0 and "a single copy" in single.stderr


def test_windows_line_ends_in_the_secrets_are_named(directory):
    assert downpour("init", directory).returncode == 0
    # As a shell reads them from a file with CRLF.
    settings = {name: value + "\r"
                for name, value in settings_in(directory / "secrets.env").items()}
    result = downpour("node", "--check-config", env=settings)
    assert result.returncode == 78 and "Windows line ends (CRLF)" in result.stderr
    assert r"accounts.txt\r" in result.stderr
    secret = downpour("node", "--check-config",
                      env={"DOWNPOUR_ADMIN_TOKEN": settings["DOWNPOUR_ADMIN_TOKEN"]})
    assert secret.returncode == 0 and "CRLF" in secret.stderr


def test_a_folder_with_one_of_the_files_is_left_as_it_is(directory):
    (directory / "pools.yaml").write_text("mine")
    result = init(directory)
    assert result.returncode == 78 and "pools.yaml already" in result.stderr, result.stderr
    assert {path.name: path.read_text() for path in directory.iterdir()} == {"pools.yaml": "mine"}


@pytest.mark.long
def test_init_checks_the_hosts_the_database_and_redis(directory, request):
    ports, host, home = free_ports(3), own_network() + ".11", directory / "live"
    maria = MariaDB(directory / "maria", ports[0])
    redis = Redis(directory / "redis", ports[1], password="secret")
    for server in (maria, redis):
        request.addfinalizer(server.kill)
        server.start()

    def fails(message, store=maria.url, mirror=redis.url):
        result = downpour("init", home, "--hosts", host, "--cores", 1, "--store", store,
                          "--redis", mirror)
        assert result.returncode != 0 and message in result.stderr, result.stderr
        assert "No file was written" in result.stderr and not home.exists()
        return result.stderr

    with socket.create_server((host, 7603)):
        assert "--offline" not in fails(f"port 7603 of {host} is in use")
    fails("--store", store=maria.url.replace("secret", "wrong"))
    fails("--store", store=maria.url + "_missing")
    assert "--offline" in fails("--store", store=maria.url.replace(str(ports[0]), str(ports[2])))
    fails("--redis", mirror=redis.url.replace("secret", "wrong"))
    fails("--redis", mirror=redis.url.replace(str(ports[1]), str(ports[2])))
    urls = {"DOWNPOUR_STORE_URL": maria.url, "DOWNPOUR_REDIS_URL": redis.url}
    made = downpour("init", home, "--hosts", host, "--cores", 1, env=urls)
    assert made.returncode == 0, made.stderr
    assert urls.items() <= settings_in(home / "secrets.env").items()
    assert maria.sql("SHOW TABLES", "dp") == [] and redis.client.keys() == []
    shutil.rmtree(home)
    redis.client.set("downpour:store", "another")
    assert "--offline" not in fails("holds another store's data")


def test_systemd_keeps_starting_a_node_whose_address_comes_late(directory):
    if subprocess.run(["unshare", "--net", "true"], check=False).returncode:
        pytest.skip("needs a network namespace")
    assert init(directory).returncode == 0
    store = {"DOWNPOUR_STORE_URL": f"sqlite:{directory}/store.sqlite"}
    result = subprocess.run(
        [shutil.which("unshare"), "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh",
         BINARY, "node", "--topology", directory / "topology.yaml", "--name", "n1", "--cores", "1",
         "--data", directory / "n1", "--cluster-tls", "off"],
        capture_output=True, text=True, timeout=120, check=False,
        env=clean_environment(settings_in(directory / "operator.env") | store))
    assert "not have that address" in result.stderr, result.stderr
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (DEPLOY / "downpour@.service").read_text()))
    assert str(result.returncode) not in ["0", *unit["RestartPreventExitStatus"].split()]
    assert (unit["Restart"], unit["StartLimitIntervalSec"]) == ("on-failure", "0")


def test_no_balancer_limits_how_long_viewers_stay_after_a_reload():
    limits = r"(?m)^\s*(hard-stop-after|mworker-max-reloads|worker_shutdown_timeout)"
    for name in ("haproxy.cfg", "nginx.conf"):
        assert re.findall(limits, (DEPLOY / name).read_text()) == []
