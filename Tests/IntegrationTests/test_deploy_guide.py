"""Follows Sources/Manual/operating/Deploying.md and BigEvening.md word for word, on namespaces."""

import contextlib
import itertools
import json
import re
import shlex
import shutil
import subprocess

import pytest

from machines import Machine, OperatorShell, write_script
from node import eventually
from servers import MariaDB, Redis, program
from store_fixtures import make_certificates
from test_manual import DEPLOY_GUIDE, EVENING_GUIDE, steps_of
from test_namespaces import inside, ip, network  # noqa: F401

NODES = {f"n{number}": f"10.0.0.1{number}" for number in range(1, 6)}
OPERATOR, NGINX, DATABASE, REDIS = "10.0.0.2", "10.0.0.8", "10.0.0.31", "10.0.0.32"
DOMAIN = "edge.example.com"
TRIAL = "downpour-load.trial"
STEPS = steps_of(DEPLOY_GUIDE)
GRAB = next(place for place, step in enumerate(STEPS) if "/grab" in step.command)


def test_a_grab_takes_at_most_eight_different_commands():
    """From an empty database, which the first step creates."""
    script = "\n".join(step.command for step in STEPS[1 : GRAB + 1])
    script = re.sub(r"\\\n|\b(until|do|done)\b|\w+=\"[^$]*", " ", script)
    commands = {
        re.match(r"downpour \w+|\S+", part.strip())[0]
        for part in re.split(r"[\n;|]|&&|\$\(", script)
        if part.strip()
    }
    assert "curl" in commands and len(commands) <= 8, commands


@pytest.fixture
def site(network, directory):  # noqa: F811
    """What step 1 prepares: the operator's shell, MariaDB and Redis."""
    ip("-n", network.hub, "link", "set", "lo", "up")
    for address in (OPERATOR, DATABASE, REDIS):
        ip("-n", network.hub, "addr", "add", f"{address}/24", "dev", "bridge")
    home = directory / "operator"
    home.mkdir()
    tls = make_certificates(directory, DATABASE)
    shutil.copy(tls.ca, home / "db-ca.pem")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-subj", f"/CN={DOMAIN}", "-addext", f"subjectAltName=DNS:{DOMAIN}",
         "-keyout", home / "edge.key", "-out", home / "edge.pem"], check=True, capture_output=True)
    (home / ".curlrc").write_text(f"resolve = {DOMAIN}:443:{NGINX}\ncacert = {home}/edge.pem\n")
    maria = MariaDB(directory / "maria", 3306, options=[
        f"--bind-address={DATABASE}", "--skip-name-resolve", f"--ssl-cert={tls.cert}",
        f"--ssl-key={tls.key}"])
    redis = Redis(directory / "redis", 6379, ["--bind", "127.0.0.1", REDIS], password="PASSWORD")
    write_script(home / "bin/mariadb", f'#!/bin/sh\nexec {shlex.join(maria.client)} "$@"\n')
    dump = shlex.join([program("mariadb-dump", "mysqldump"), *maria.client[1:]])
    write_script(home / "bin/mariadb-dump", f'#!/bin/sh\nexec {dump} "$@"\n')
    with contextlib.ExitStack() as stack:
        stack.callback(maria.kill)
        stack.callback(redis.kill)
        with inside(network.hub):
            maria.start(creates_account=False)
            redis.start()
        machines = [
            stack.enter_context(Machine(directory, network, name, address)).boot()
            for name, address in {**NODES, "nginx": NGINX}.items()
        ]
        shell = stack.enter_context(contextlib.closing(OperatorShell(home, network, machines)))
        yield shell, maria, redis


def output_of(shell, command):
    status, out, errors = shell.run(command)
    assert status == 0, f"$ {command}\n{out}{errors}{shell.logs()}"
    return out


def follow(shell, steps):
    """Returns what each step printed."""
    printed = []
    for step in steps:
        status, out, errors = shell.run(step.command)
        report = f"$ {step.command}\n{out}{errors}{shell.logs()}"
        assert step.matches(out), report
        # The load test's latencies depend on the machine. Its checks are in the audit too.
        assert status == 0 or (status == 1 and "downpour load" in step.command), report
        printed.append(out + errors)
    return printed


def hops(shell, nodes):
    """The grabs that went on to another node or event loop."""
    urls = " ".join(f"http://{NODES[name]}:7603/metrics" for name in nodes)
    pages = output_of(shell, f'curl -fsS --oauth2-bearer "$DOWNPOUR_ADMIN_READ_TOKEN" {urls}')
    counts = re.findall(r"(?m)^downpour_grabs_(?:forwarded|changed_loop)_total\S* (\S+)", pages)
    assert len(counts) >= 2 * len(nodes)
    return sum(map(float, counts))


def grab(shell, user, rain):
    """Returns the user's node, and the node that granted the user a packet."""
    curl = f'curl -fsS --oauth2-bearer "$(downpour token {user})"'
    found = json.loads(output_of(shell, f"{curl} https://{DOMAIN}/v1/nodes"))
    url = f"https://{DOMAIN}/v1/rains/{rain}/grab?{found['route']}"
    reply = output_of(shell, f"{curl} --retry 9 -i -X POST '{url}'")
    assert '"granted"' in reply, reply
    return found["node"], re.findall(r"(?i)downpour-node: (\w+)", reply)[-1]


@pytest.mark.long
@pytest.mark.load
def test_the_guide_leads_to_a_local_grab_a_load_test_and_a_fourth_node(site):
    shell, maria, redis = site
    printed = follow(shell, STEPS[: GRAB + 1])
    announced = re.findall(r"(?m)^  (\S.*)", printed[1])
    assert announced == [step.command for step in STEPS[2 : 2 + len(announced)]] != []
    users, winners = itertools.count(100), [42]

    def local_grabs(rain, nodes):
        """The nodes of twelve new winners. Fails while shards move, or nginx reloads."""
        before, places = hops(shell, nodes), []
        for user in itertools.islice(users, 12):
            places.append(grab(shell, user, rain))
            winners.append(user)
        assert all(own == granting for own, granting in places), places
        assert hops(shell, nodes) == before
        return {own for own, _ in places}

    first = ["n1", "n2", "n3"]
    eventually(lambda: local_grabs(TRIAL, first) == set(first), what="local grabs")

    grown = follow(shell, STEPS[GRAB + 1 :])[-1]
    assert "start n4" in grown and "restart" not in grown, grown
    admin = "--admin 10.0.0.11:7603"
    assert maria.sql("SELECT count(*) FROM v1_claims", "downpour") == [["0"]]
    assert maria.sql("SELECT pool FROM v1_rains WHERE pool NOT LIKE 'downpour-load.%'",
                     "downpour") == []
    output_of(shell, f"downpour rain create later --amount 1000000 --count 20000 {admin}")
    eventually(lambda: "n4" in local_grabs("later", [*first, "n4"]), what="a grab at n4")
    assert "4 of 4 nodes are healthy" in output_of(shell, f"downpour cluster status {admin}")
    claims = 1000 + len(winners)
    count = "SELECT count(*) FROM claims"
    eventually(lambda: maria.sql(count, "downpour") == [[str(claims)]])
    assert "journals of 4 of 4 nodes" in output_of(shell, f"downpour audit {admin}")
    assert redis.client.keys("downpour:*") and not redis.client.exists("downpour:events")

    kept = output_of(shell, f"ssh -- root@{NGINX} 'cat /etc/nginx/nginx-nodes.conf~'")
    assert "# n3" in kept and "# n4" not in kept
    result, *advice = output_of(shell, "live/install").splitlines()
    assert result == "the machines match the folder"
    # This machine may have other CPUs than the guide's.
    assert all("although its file says 4" in line for line in advice)
    again = output_of(shell, "live/install n1=root@10.0.0.11")
    assert "keeps its settings" in again and "systemctl restart downpour@n1" in again
    assert shell.run("live/install n5=root@10.0.0.14")[0] == 65
    assert shell.run("live/install nginx=root@10.0.0.8 edge.pem db-ca.pem")[0] == 78
    output_of(shell, "live/install nginx=root@10.0.0.8")
    grab(shell, next(users), "later")


@pytest.mark.long
@pytest.mark.load
def test_the_big_evening_uses_the_rented_nodes_and_needs_none_of_their_disks(site):
    shell, maria, _ = site
    steps, winners, admin = steps_of(EVENING_GUIDE), [], "--admin 10.0.0.11:7603"
    audit, dump = (next(place for place, step in enumerate(steps) if word in step.command)
                   for word in ("downpour audit", "mariadb-dump"))
    assert "".join(step.command for step in steps).count(NODES["n5"]) == 1
    small, status = ["n1", "n2", "n3"], f"downpour cluster status {admin}"

    def all_decide_locally(nodes):
        before, deciding = hops(shell, nodes), set()
        for _ in range(20):
            winners.append(len(winners) + 1)
            deciding.add(grab(shell, winners[-1], TRIAL)[1])
        assert (deciding, hops(shell, nodes)) == (set(nodes), before)
        return True

    def has_all_claims():
        return maria.sql("SELECT count(*) FROM claims", "downpour") == [[str(1000 + len(winners))]]

    follow(shell, STEPS[:1] + steps[:audit])
    eventually(lambda: all_decide_locally(NODES))
    follow(shell, steps[audit:dump])
    assert "n5" not in output_of(shell, "ssh -- root@10.0.0.11 'cat /etc/downpour/topology.yaml'")
    assert "downpour store dumped" in shell.run(status)[1]
    follow(shell, steps[dump:])
    assert "downpour store dumped" not in shell.run(status)[1]
    for name in ("n4", "n5"):
        probe = f"systemctl is-active --quiet downpour@{name}"
        assert shell.run(f"ssh -- root@{NODES[name]} '{probe}'")[0] == 1
    eventually(lambda: "3 of 3 nodes are healthy" in output_of(shell, status))
    eventually(lambda: all_decide_locally(small))
    eventually(has_all_claims)

    maria.sql("SET GLOBAL read_only = 1")
    output_of(shell, "mariadb downpour <evening.sql")
    assert not has_all_claims()
    maria.sql("SET GLOBAL read_only = 0")
    output_of(shell, "downpour cluster arbiter accept")
    feed = f'downpour store feed {admin} --store "$DOWNPOUR_STORE_URL"'
    eventually(lambda: output_of(shell, feed))
    eventually(has_all_claims)
    eventually(lambda: "clean" in output_of(shell, f"downpour audit {admin}"))
