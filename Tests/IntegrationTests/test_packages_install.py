"""`live/install` under real systemd, during a show. Each job is killed once in each of its steps.

The tests share the machines, and run in their order. test_packages_systemd.py has the upgrade.
"""

import json
import re

import pytest

import quick_packages
from install_runs import Show, install_with_kills
from node import BINARY, eventually
from sandbox import needs_root
from systemd_site import boot, prepared_site
from test_deploy_guide import DATABASE, NGINX, STEPS, follow, grab, output_of

pytestmark = [pytest.mark.long, pytest.mark.load, needs_root]

# The first node of the topology.
ADMIN = "--admin $(grep -om1 '10.0.0.1.' live/topology.yaml):7603"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    deb = quick_packages.current("deb", tmp_path_factory.mktemp("deb"))
    with prepared_site(5, [deb], [BINARY]) as site:
        follow(site, STEPS[:1])
        output_of(site, STEPS[1].command.replace("--cores 4", "--cores 1"))
        output_of(site, "echo DOWNPOUR_DRAIN=2s >>live/secrets.env && cp edge.* live/nginx/")
        status, plan, _ = site.run("live/install")
        assert status == 1 and "start n1, n2, n3" in plan and running(site) == {}
        assert "start n1, n2, n3" in install_with_kills(site)
        output_of(site, ". live/operator.env")
        yield site


@pytest.fixture(scope="module")
def show(site):
    with Show(site) as show:
        yield show


@pytest.fixture(autouse=True)
def afterwards(site, show):
    yield
    assert output_of(site, "live/install --dry-run") == "the machines match the folder\n"
    output_of(site, f"downpour cluster status {ADMIN}")
    if not show.is_over.is_set():
        show.check()


def running(site):
    """By the last byte of a machine's address: its node, and the id of the process."""
    found = {}
    for machine in site.nodes:
        if machine.is_on and (listed := machine.run("pgrep -f '^/usr/bin/downpour node'")[1]):
            name = re.search(r"downpour@(\w+)", machine.output(f"cat /proc/{int(listed)}/cgroup"))
            found[int(machine.address[-2:])] = name[1], int(listed)
    return found


def listed(site):
    """The last bytes of the addresses that nginx has, which must be those of Prometheus."""
    texts = (site.nginx.output("cat /etc/nginx/nginx-nodes.conf"),
             output_of(site, "cat live/prometheus/prometheus-nodes.yaml"))
    nginx, prometheus = ({int(byte) for byte in re.findall(r"10\.0\.0\.(1\d)", text)}
                         for text in texts)
    assert nginx == prometheus
    return nginx


def edit(site, script):
    output_of(site, f"sed -i '{script}' live/topology.yaml")


def test_growing_and_shrinking_restart_no_node(site):
    before = running(site)
    edit(site, "$a\\      - {name: n4, zone: a, host: 10.0.0.14}")
    assert "apply the topology" in install_with_kills(site)
    assert listed(site) == set(running(site)) == {11, 12, 13, 14}
    edit(site, "/n4/d")
    assert "stop n4 on 10.0.0.14" in install_with_kills(site)
    assert running(site) == before and listed(site) == {11, 12, 13}
    assert site.nodes[3].unit("downpour@n4", "UnitFileState") == "disabled"
    assert "journal" in site.nodes[3].output("ls /var/lib/downpour/n4")


def test_a_wrong_setting_reaches_no_machine_and_a_right_one_restarts_each_node(site):
    before = running(site)
    status, _, errors = site.run("echo DOWNPOUR_DRAIN=soon >>live/secrets.env; live/install --yes")
    assert status == 78 and "soon" in errors and running(site) == before, errors
    assert "soon" not in site.nodes[0].output("cat /etc/downpour/secrets.env")
    output_of(site, "sed -i s/=soon/=1s/ live/secrets.env")
    assert "restart n1\nrestart n2\nrestart n3" in re.sub(
        r"(?m)^(?!restart).*\n", "", install_with_kills(site))
    for machine, (_, process) in zip(site.nodes, running(site).values(), strict=False):
        assert "DOWNPOUR_DRAIN=1s" in machine.output(f"tr '\\0' ' ' </proc/{process}/environ")


@pytest.mark.parametrize(("mistake", "code", "message"), [
    ("echo export DOWNPOUR_DRAIN=3s >>copy/secrets.env", 65, "expected NAME=value"),
    ("echo DOWNPOUR_DRAIN=3s | iconv -t UTF-16 >copy/n1.env", 65, "n1.env:1: expected"),
    ("sed -i '/n2/d; s/n3/n2/' copy/topology.yaml", 1, "n3 runs at the address of n2"),
    ("sed -i 's/^cluster:.*/cluster: trial/' copy/topology.yaml", 65, "belongs to live"),
    ("sed -Ei 's/(_KEY|_TOKEN)=..../\\1=0123/' copy/secrets.env", 78, "another cluster's"),
    ("sed -i '/n3/d; s/10.0.0.11/10.0.0.14/; s/10.0.0.12/10.0.0.15/' copy/topology.yaml && "
     "rm copy/progress.json && sed -Ei 's/(_KEY)=..../\\1=0123/' copy/secrets.env",
     78, "this nginx serves another cluster"),
], ids=["export", "utf-16", "renumbered", "other name", "other secrets", "a drill's"])
def test_a_mistaken_folder_changes_no_machine(site, mistake, code, message):
    def state():
        return running(site), listed(site), [machine.output("tar -C /etc -c downpour | sha256sum")
                                             for machine in site.nodes[:3]]

    before = state()
    output_of(site, f"rm -rf copy && cp -a live copy && {mistake}")
    status, _, errors = site.run("copy/install --yes")
    assert status == code and message in errors and state() == before, errors


def test_a_running_host_is_replaced(site):
    edit(site, "s/10.0.0.13/10.0.0.15/")
    assert "stop n3 on 10.0.0.13" in install_with_kills(site)
    assert listed(site) == set(running(site)) == {11, 12, 15}


def test_a_silent_host_stops_it_until_that_host_is_replaced(site):
    site.nodes[1].switch_off()
    before = running(site)
    status, _, errors = site.run("echo DOWNPOUR_DRAIN=2s >live/n1.env; live/install --yes")
    assert status == 69 and "no reply from 10.0.0.12" in errors, errors
    assert running(site) == before and site.nodes[0].run("ls /etc/downpour/n1.env")[0]
    output_of(site, "rm live/n1.env")
    edit(site, "s/10.0.0.12/10.0.0.14/")
    assert "start n2" in install_with_kills(site)
    assert before.items() < running(site).items() and listed(site) == {11, 14, 15}


def test_a_dead_node_is_replaced_under_another_name(site):
    site.nodes[4].switch_off()
    edit(site, "s/n3\\(.*\\)10.0.0.15/n6\\110.0.0.13/")
    assert "start n6" in install_with_kills(site)
    assert listed(site) == set(running(site)) == {11, 13, 14}


def secrets(site):
    return dict(re.findall(r"(?m)^(\w+)=(.*)", output_of(site, "cat live/secrets.env")))


def test_all_secrets_and_the_databases_password_change_without_a_restart(site, show):
    processes, before = running(site), secrets(site)
    assert "drop the old cluster key" in install_with_kills(site, "rotate")
    output_of(site, ". live/operator.env")
    show.read_key()
    after = secrets(site)
    assert {name.removeprefix("DOWNPOUR_") for name in after if after[name] != before[name]} == {
        "CLUSTER_KEY", "TOKEN_KEY", "RESP_USERS", "ADMIN_TOKEN", "ADMIN_READ_TOKEN",
        "ADMIN_ERASE_TOKEN"}
    assert len(after["DOWNPOUR_CLUSTER_KEY"]) == 64

    output_of(site, "sed -i /STORE_URL/s/PASSWORD/ANOTHER/ live/secrets.env && live/install --yes")
    site.database.output("""mariadb -e "ALTER USER downpour IDENTIFIED BY 'ANOTHER';
        KILL USER downpour" """)
    output_of(site, ". live/operator.env")
    assert eventually(lambda: json.loads(output_of(site, f"downpour audit --json {ADMIN}")), 120)
    eventually(lambda: output_of(site, f"downpour cluster status {ADMIN}"), 120)
    assert running(site) == processes


def test_a_new_authority_waits_until_the_clients_have_it(site):
    def trusts(file):
        return site.run(f"curl -fsS --cacert {file} https://10.0.0.11:7603/healthz")[0] == 0

    processes = running(site)
    output_of(site, "cp live/tls/cluster-ca.pem old.pem")
    assert "add a new authority" in install_with_kills(site, "rotate authority")
    output_of(site, "cp live/tls/cluster-ca.pem both.pem")
    assert trusts("old.pem") and trusts("both.pem")
    assert "drop the old authority" in install_with_kills(site, "rotate authority")
    assert not trusts("old.pem") and trusts("both.pem")
    assert output_of(site, "grep -c BEGIN live/tls/cluster-ca.pem") == "1\n"
    key = output_of(site, "cat live/authority/hosts/10.0.0.11.pem")
    output_of(site, "live/install rotate certificates --yes")
    assert site.nodes[0].output("cat /etc/downpour/tls/node.pem") != key
    assert running(site) == processes


def test_a_backup_is_restored_onto_other_addresses(site, show):
    told = dict(show.amounts)
    output_of(site, f"downpour backup /root/monday {ADMIN}")
    show.is_over.set()
    status, _, errors = site.run("live/install restore /root/monday --yes")
    assert status == 1 and "a restore needs empty machines" in errors, errors

    for machine in site.nodes:
        machine.switch_off()
    boot(site.nodes[1], site.nodes[3], site.nodes[4])
    for machine in (site.nodes[1], site.nodes[3], site.nodes[4]):
        machine.output("""for unit in $(ls /var/lib/downpour); do
            systemctl disable --now downpour@$unit; done; rm -rf /var/lib/downpour/*""")
    hosts = iter(["10.0.0.12", "10.0.0.15", "10.0.0.14"])
    site.operator.write("live/topology.yaml", re.sub(
        r"10\.0\.0\.1\d", lambda _: next(hosts), output_of(site, "cat live/topology.yaml")))
    site.database.output("""mariadb -e 'CREATE DATABASE restored;
        GRANT ALL ON restored.* TO downpour'
        redis-cli -h 10.0.0.32 -a PASSWORD FLUSHDB""")
    output_of(site, f"sed -i s,{DATABASE}/downpour,{DATABASE}/restored, live/secrets.env")
    killed = install_with_kills(site, "restore /root/monday")
    assert "restore the database" in killed and f"reload nginx on {NGINX}" in killed
    output_of(site, ". live/operator.env")
    assert listed(site) == set(running(site)) == {12, 14, 15}
    eventually(lambda: told.items() <= show.stored("restored").items(), what="the earlier wins")
    output_of(site, f"downpour rain resume {show.RAIN} {ADMIN}")
    eventually(lambda: grab(site, 7, show.RAIN), what="a grab through nginx")
