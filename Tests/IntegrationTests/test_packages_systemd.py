"""The .deb on machines with real systemd and sshd: the deployment guide, an upgrade, a big evening.

The machines are described in systemd_machines.py. The guides' commands run as they are written.
"""

import contextlib
import itertools
import json
import re

import pytest

import quick_packages
from install_runs import Show, install_with_kills
from node import BINARY, ROOT, eventually
from releases import FORMER, TODAYS, previous_binary
from remote_shell import script_with
from sandbox import needs_root
from systemd_site import boot, install, prepared_site
from test_deploy_guide import DATABASE, STEPS, TRIAL, follow, grab, output_of
from test_manual import DEPLOY_GUIDE, EVENING_GUIDE, steps_of

pytestmark = [pytest.mark.long, pytest.mark.load, needs_root]

ADMIN = "--admin 10.0.0.11:7603"
STATUS = f"downpour cluster status {ADMIN}"
SHOP = "downpour-market"
EXEMPTION = "/etc/needrestart/conf.d/downpour.conf"
users = itertools.count(100)


@pytest.fixture(scope="module")
def deb(tmp_path_factory):
    return quick_packages.current("deb", tmp_path_factory.mktemp("deb"))


def unit_of(node):
    return f"downpour@{node.name}"


def process_of(node):
    process = node.unit(unit_of(node), "MainPID")
    assert process != "0", node.logs()
    return process


def healthy(site, count):
    """Waits for that many healthy nodes, and returns the status."""
    def status():
        text = output_of(site, STATUS)
        assert f"{count} of {count} nodes are healthy" in text, text
        return text

    return eventually(status, 180, "a healthy cluster")


def restart(site, node):
    node.output(f"systemctl restart {unit_of(node)}")
    node.output(f"downpour health --ready --admin {node.address}:7603")
    return healthy(site, len(site.nodes))


def win(site):
    """A new user wins a packet through nginx."""
    user = next(users)
    eventually(lambda: grab(site, user, TRIAL), what="a grab")


def audited_claims(site):
    def audit():
        return json.loads(output_of(site, f"downpour audit --json {ADMIN}"))

    report = eventually(audit, 120, "a clean audit")
    assert report["clean"] is True
    return report["claims"]


def stored_claims(site):
    return int(site.database.output("mariadb -N -e 'SELECT count(*) FROM claims' downpour"))


def assert_claims(site, count):
    eventually(lambda: stored_claims(site) == count, what=f"{count} claims in the database")
    assert audited_claims(site) == count


class TestDeployed:
    """These share four nodes, and each leaves them healthy. n2 has a data disk."""

    @pytest.fixture(scope="class")
    def site(self, deb):
        with prepared_site(4, [deb], [BINARY]) as site:
            # A container has no block devices, so a bind mount is the disk.
            mounting = script_with(DEPLOY_GUIDE, "/etc/fstab").replace("UUID=…", "/srv/disk")
            site.nodes[1].output("mkdir /srv/disk")
            site.nodes[1].output(mounting.replace("ext4 defaults", "none bind"))
            follow(site, STEPS)
            yield site

    def test_the_guide_leaves_four_confined_nodes_that_serve_phones(self, site):
        healthy(site, 4)
        before = stored_claims(site)
        assert before >= 1001
        win(site)
        assert_claims(site, before + 1)
        for node in site.nodes:
            assert node.unit(unit_of(node), "NRestarts") == "0"
            process = process_of(node)
            assert node.output(f"ps -o user= {process}") == "downpour\n"
            assert "Seccomp:\t2" in node.output(f"cat /proc/{process}/status")

    def test_a_reload_keeps_the_process_and_systemd_replaces_a_killed_one(self, site):
        node = site.nodes[3]
        process = process_of(node)
        node.output(f"systemctl reload {unit_of(node)}")
        win(site)
        assert process_of(node) == process
        node.output(f"kill -KILL {process}")
        eventually(lambda: process_of(node) != process)
        healthy(site, 4)

    def test_a_deleted_file_of_settings_is_set_aside_and_its_warning_has_a_level(self, site):
        node = site.nodes[1]

        def has_variable():
            environment = node.output(f"tr '\\0' ' ' </proc/{process_of(node)}/environ")
            return "DOWNPOUR_COLOUR=red" in environment
        # An unknown variable causes a warning.
        output_of(site, "echo DOWNPOUR_COLOUR=red >live/n2.env && live/install nodes")
        restart(site, node)
        journal = f"journalctl --quiet --output cat --unit {unit_of(node)} --priority"
        warnings = node.output(f"{journal} warning")
        assert '"level":"warning"' in warnings and '"level":"info"' not in warnings, warnings
        assert '"level":"info"' in node.output(f"{journal} info..info")

        assert "n2.env~" in output_of(site, "rm live/n2.env && live/install nodes")
        assert has_variable()
        restart(site, node)
        assert not has_variable()

    def test_data_in_another_directory_needs_the_remedy_that_the_error_names(self, site):
        node = site.nodes[0]
        before = audited_claims(site)
        node.output("systemctl stop downpour@n1 && mkdir /data && mv /var/lib/downpour/n1 /data/")
        output_of(site, "echo DOWNPOUR_DATA=/data/n1 >live/n1.env")
        assert site.run("live/install n1=root@10.0.0.11")[0] == 1
        assert node.unit("downpour@n1", "ExecMainStatus") == "78"
        assert node.unit("downpour@n1", "ActiveState") == "failed"
        assert "ReadWritePaths=/data/n1" in node.output("journalctl -u downpour@n1 -p err")

        node.output(script_with(DEPLOY_GUIDE, "ReadWritePaths"))
        assert "n1 is running" in output_of(site, "live/install n1=root@10.0.0.11")
        healthy(site, 4)
        win(site)
        assert_claims(site, before + 1)

    def test_a_proxy_in_the_environment_gets_no_call_to_a_node(self, site):
        # Nothing listens there, so a call through it fails.
        proxy = "http_proxy=http://127.0.0.1:9"
        output_of(site, f"{proxy} {STATUS}")
        output_of(site, f"{proxy} downpour health {ADMIN}")

    def test_the_shop_has_started_when_it_listens_and_names_an_unreadable_file(self, site):
        node = site.nodes[2]
        prepare_shop(site, node)
        ready = f"curl -fsS http://{node.address}:7700/readyz"
        node.output(f"systemctl enable --now {SHOP} && curl -sS http://{node.address}:7700/healthz")
        eventually(lambda: '"edge":"reachable"' in node.output(ready))
        warnings = node.output(f"journalctl --quiet --output cat --unit {SHOP} --priority warning")
        assert "COLOUR is not a setting" in warnings and "listening" not in warnings

        node.output("chmod 600 /etc/downpour/tls/store-ca.pem")
        try:
            assert node.run(f"systemctl restart {SHOP}")[0] != 0
        finally:
            node.output("chmod 644 /etc/downpour/tls/store-ca.pem")
        assert node.unit(SHOP, "ExecMainStatus") == "78"
        assert node.unit(SHOP, "ActiveState") == "failed"
        assert "/etc/downpour/tls/store-ca.pem" in node.output(f"journalctl -u {SHOP} -p err")
        node.output(f"systemctl disable {SHOP} && systemctl reset-failed {SHOP}")

    def test_after_a_reboot_everything_waits_for_a_late_database(self, site):
        shop, with_disk = site.nodes[2], site.nodes[1]
        prepare_shop(site, shop)
        shop.output(f"systemctl enable --now {SHOP}")
        before = audited_claims(site)
        win(site)
        site.nodes[0].shut_down()
        for machine in (*site.nodes[1:], site.nginx, site.database):
            machine.switch_off()

        boot(*site.nodes, site.nginx)
        eventually(lambda: int(shop.unit(SHOP, "NRestarts")) > 0, 120, "the shop's second start")
        assert shop.unit(SHOP, "ActiveState") == "activating"
        for node in site.nodes:
            eventually(lambda node=node: node.output(
                f"journalctl -b -u {unit_of(node)} -p warning | grep -F {DATABASE}"))
            assert node.unit(unit_of(node), "ActiveState") in ("activating", "active")

        boot(site.database)
        healthy(site, 4)
        win(site)
        assert_claims(site, before + 2)
        eventually(lambda: '"edge":"reachable"' in shop.output(
            f"curl -fsS http://{shop.address}:7700/readyz"))
        assert "var-lib-downpour.mount" in with_disk.unit("downpour@n2", "Requires")
        assert with_disk.output("ls /srv/disk") == "n2\n"
        shop.output(f"systemctl disable --now {SHOP}")


def prepare_shop(site, node):
    """Puts the shop on a node's machine, with the certificate that `install` has left there."""
    site.database.output("""mariadb -e "CREATE DATABASE IF NOT EXISTS market;
        GRANT ALL ON market.* TO market IDENTIFIED BY 'PASSWORD'" """)
    secrets = output_of(site, "cat live/secrets.env")
    user, password = re.search(r"(\w+):(\w+):operator", secrets).groups()
    settings = {
        "LISTEN": f"{node.address}:7700",
        **dict(re.findall(r"(?m)^(DOWNPOUR_TOKEN_KEY|DOWNPOUR_ADMIN_ERASE_TOKEN)=(.*)", secrets)),
        "DOWNPOUR_MARKET_EDGE_USER": user,
        "DOWNPOUR_MARKET_EDGE_PASSWORD": password,
        "DOWNPOUR_MARKET_METRICS_TOKEN": "the-token-of-prometheus",
        # The shop warns of it.
        "DOWNPOUR_MARKET_COLOUR": "red",
        "DOWNPOUR_MARKET_DATABASE_URL":
            f"mysql://market:PASSWORD@{DATABASE}/market?ca=/etc/downpour/tls/store-ca.pem",
    }
    example = node.output("grep -Ev 'SMTP|MAIL|PAYMENT' /usr/share/downpour/market.env.example")
    node.write("/etc/downpour/market.env",
               example + "".join(f"{name}={value}\n" for name, value in settings.items()))


def test_an_upgrade_from_the_previous_package_restarts_no_node_and_has_a_way_back(deb, tmp_path):
    old = quick_packages.released_deb(tmp_path)
    with prepared_site(3, [old, deb], [previous_binary(), BINARY]) as site, \
            contextlib.ExitStack() as stack:
        for step in STEPS[:2]:
            output_of(site, step.command)
        output_of(site, "live/install nodes && live/install nginx=root@10.0.0.8 edge.pem edge.key")
        output_of(site, ". live/operator.env")
        healthy(site, 3)
        first = site.nodes[0]

        def protocols():
            """The protocol that the cluster uses, and the lowest one that it admits."""
            view = json.loads(output_of(site, f"{STATUS} --json"))
            return view["protocol"], view["protocolFloor"]

        # Without the exemption a node is restarted, which shows that needrestart is at work here.
        process = process_of(first)
        first.output(f"mv {EXEMPTION} /root/exemption")
        install(first, old)
        eventually(lambda: process_of(first) != process, what="a restart by needrestart")
        first.output(f"mv /root/exemption {EXEMPTION}")
        healthy(site, 3)

        output_of(site, f"downpour backup /root/before {ADMIN}")
        show = stack.enter_context(Show(site))
        install(site.operator, deb)
        site.operator.write("live/install", (ROOT / "topology/deploy/install.sh").read_text())
        for node in site.nodes:
            process = process_of(node)
            printed = install(node, deb)
            assert "keep the old version" in printed and f"{unit_of(node)}.service" in printed
            assert node.unit(unit_of(node), "SubState") == "running"
            assert process_of(node) == process, printed
        assert f"pin protocol {FORMER}" in install_with_kills(site)
        for node in site.nodes:
            node.output(f"cmp /proc/{process_of(node)}/exe /usr/bin/downpour")
        assert protocols() == (FORMER, FORMER)

        for package in (old, deb):
            install(first, package)
            printed = output_of(site, "live/install --yes")
            assert "restart n1" in printed and "restart n2" not in printed, printed
            assert protocols() == (FORMER, FORMER)

        assert "finish the upgrade" in install_with_kills(site)
        eventually(lambda: protocols() == (TODAYS, TODAYS), what="the end of the upgrade")
        show.check()
        audited_claims(site)
        stack.close()
        output_of(site, "downpour backup verify /root/before")

        first.output("apt-get purge -y downpour")
        assert first.unit("downpour@n1", "MainPID") == "0"
        assert first.output("ls /var/lib/downpour") == "n1\n"


def test_the_big_evening_grows_to_five_machines_and_gives_two_back(deb):
    steps = steps_of(EVENING_GUIDE)
    audit = next(place for place, step in enumerate(steps) if "downpour audit" in step.command)
    with prepared_site(5, [deb], [BINARY]) as site:
        follow(site, STEPS[:1] + steps[:audit])
        deciding, winners = set(), []
        while deciding != {node.name for node in site.nodes}:
            assert len(winners) < 200, deciding
            winners.append(next(users))
            deciding.add(eventually(lambda: grab(site, winners[-1], TRIAL))[1])
        assert_claims(site, 1000 + len(winners))
        follow(site, steps[audit:])
        for node in site.nodes[3:]:
            node.shut_down()
        assert "store dumped" not in healthy(site, 3)
        assert {node.unit(unit_of(node), "NRestarts") for node in site.nodes[:3]} == {"0"}
        win(site)
        eventually(lambda: stored_claims(site) == 1000 + len(winners) + 1, what="all claims")
        # It counts the claims in these nodes' journals, and checks the others by their totals.
        assert audited_claims(site) > 0
