"""Locks: RESP, the admin API and the CLI; waiters; and what restarts and failovers keep."""

import collections
import contextlib
import itertools
import random
import resource
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

import coordination
from cluster import Cluster
from coordination import (
    HOUR_MS, SLACK_MS, SPREAD, admin, api, cli, insist, now_ms, pipeline, start_three)
from node import eventually
from operators import operate
from raw_websocket import PATIENCE_SECONDS
from resp import Failure, encode
from rooms import command, error_code, metric, wait_for

FREE = {"owner": None, "token": None, "expires": None, "waiters": 0}
FREE_IN_JSON = {"owner": None, "token": None, "expiresAt": None, "waiters": 0}


def acquire(node, lock, owner, ttl_ms=HOUR_MS):
    """Takes a lock that must be free, and returns its token."""
    outcome, token, _ = command(node, "LOCK.ACQUIRE", lock, owner, ttl_ms)
    assert outcome == "acquired"
    return token


def await_waiters(node, lock, count):
    wait_for(lambda: command(node, "LOCK.INFO", lock)["waiters"], count, f"the waiters of {lock}")


@pytest.fixture
def wait_in_line():
    """Sends an ACQUIRE with the longest WAIT, and returns its connection without reading."""
    with contextlib.ExitStack() as stack:
        def send(node, lock, owner):
            connection = stack.enter_context(node.resp(timeout=60))
            connection.send(encode("LOCK.ACQUIRE", lock, owner, HOUR_MS, "WAIT", 30_000))
            return connection
        yield send


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_lock_is_acquired_renewed_and_released(shared, name, protocol):
    with shared.resp(protocol) as resp:
        assert resp.mapping("LOCK.INFO", name) == FREE
        began = now_ms()
        outcome, token, expires = resp.call("LOCK.ACQUIRE", name, "ann", 600_000)
        assert outcome == "acquired" and 0 < token < 2**53
        assert began - SLACK_MS <= expires - 600_000 <= now_ms() + SLACK_MS
        held = pytest.approx(expires, abs=SLACK_MS)
        assert resp.call("LOCK.ACQUIRE", name, "ann", HOUR_MS) == ["repeat", token, held]
        assert resp.call("lock.acquire", name, "bob", HOUR_MS) == ["busy", None, held]
        assert resp.mapping("LOCK.INFO", name) == {
            "owner": "ann", "token": token, "expires": held, "waiters": 0}

        began = now_ms()
        outcome, expires = resp.call("LOCK.RENEW", name, "ann", token, HOUR_MS)
        assert outcome == "renewed"
        assert began - SLACK_MS <= expires - HOUR_MS <= now_ms() + SLACK_MS
        assert resp.call("LOCK.RELEASE", name, "ann", token) == ["released"]
        assert resp.call("LOCK.RELEASE", name, "ann", token) == ["lost"]
        assert resp.mapping("LOCK.INFO", name) == FREE


def test_only_the_owner_with_the_current_token_renews_or_releases(shared, resp, name):
    former = acquire(shared, name, "ann")
    resp.call("LOCK.RELEASE", name, "ann", former)
    token = acquire(shared, name, "ann")
    assert token > former
    for owner, given in (("ann", former), ("ann", token + 1), ("bob", token), ("Ann", token)):
        assert resp.call("LOCK.RENEW", name, owner, given, 1) == ["lost", None]
        assert resp.call("LOCK.RELEASE", name, owner, given) == ["lost"]
    assert resp.call("LOCK.ACQUIRE", name, "ann", 1)[:2] == ["repeat", token]


def test_an_expired_lock_goes_to_its_waiter_and_not_before_its_time(resp, name):
    _, token, expires = resp.call("LOCK.ACQUIRE", name, "ann", 300)
    outcome, later, _ = resp.call("LOCK.ACQUIRE", name, "bob", HOUR_MS, "WAIT", 30_000)
    assert now_ms() >= expires - SLACK_MS
    assert outcome == "acquired" and later > token
    assert resp.call("LOCK.RENEW", name, "ann", token, HOUR_MS) == ["lost", None]
    assert resp.call("LOCK.RELEASE", name, "ann", token) == ["lost"]
    assert resp.mapping("LOCK.INFO", name)["owner"] == "bob"


def test_a_renewal_can_shorten_a_lock_and_cannot_revive_it(shared, resp, name):
    token = acquire(shared, name, "ann")
    assert resp.call("LOCK.RENEW", name, "ann", token, 1)[0] == "renewed"
    wait_for(lambda: resp.mapping("LOCK.INFO", name), FREE, "the expiry")
    assert resp.call("LOCK.RENEW", name, "ann", token, HOUR_MS) == ["lost", None]


def test_a_wait_that_runs_out_is_busy_and_leaves_the_queue(shared, resp, name):
    token = acquire(shared, name, "ann")
    began = now_ms()
    assert resp.call("LOCK.ACQUIRE", name, "bob", HOUR_MS, "WAIT", 200)[:2] == ["busy", None]
    assert now_ms() - began >= 200 - SLACK_MS
    assert resp.call("LOCK.RELEASE", name, "ann", token) == ["released"]
    assert resp.mapping("LOCK.INFO", name) == FREE


@pytest.mark.long
def test_waiters_at_any_node_are_served_in_order(trio, name, wait_in_line):
    owner, token = "ann", acquire(trio[0], name, "ann")
    waiters = []
    for number in range(6):
        waiters.append(wait_in_line(trio[number % 3], name, f"w{number}"))
        await_waiters(trio[0], name, number + 1)
    for number, waiter in enumerate(waiters):
        _, late = pipeline(trio[1], [
            ["LOCK.RELEASE", name, owner, token], ["LOCK.ACQUIRE", name, "late", HOUR_MS]])
        assert late[0] == "busy", "a newcomer overtook the queue"
        info = command(trio[2], "LOCK.INFO", name)
        assert (info["owner"], info["waiters"]) == (f"w{number}", 5 - number)
        assert waiter.read()[:2] == ["acquired", info["token"]] and info["token"] > token
        owner, token = info["owner"], info["token"]


def test_a_wait_delays_the_later_replies_of_its_connection(shared, resp, name, wait_in_line):
    token = acquire(shared, name, "ann")
    waiter = wait_in_line(shared, name, "bob")
    waiter.send(encode("PING") + encode("LOCK.INFO", name))
    await_waiters(shared, name, 1)
    resp.call("LOCK.RELEASE", name, "ann", token)
    acquired, pong, info = (waiter.read() for _ in range(3))
    assert (acquired[0], pong, info[:2]) == ("acquired", "PONG", ["owner", "bob"])


def test_a_pipeline_takes_effect_in_order_at_any_node(trio, name):
    for number, node in enumerate(trio):
        locks = [f"{name}-{number}-{index}" for index in range(200)]
        replies = pipeline(node, [f"LOCK.ACQUIRE {lock} {owner} {HOUR_MS}"
                                  for lock in locks for owner in ("ann", "bob", "ann")])
        assert [reply[0] for reply in replies] == ["acquired", "busy", "repeat"] * len(locks)
        tokens = [reply[1] for reply in replies[::3]]
        replies = pipeline(node, [line for lock, token in zip(locks, tokens) for line in (
            f"LOCK.RELEASE {lock} ann {token}", f"LOCK.ACQUIRE {lock} bob 1000")])
        assert [reply[0] for reply in replies] == ["released", "acquired"] * len(locks)
        assert all(reply[1] > token for reply, token in zip(replies[1::2], tokens))


def test_bad_arguments_get_an_error_and_take_no_lock(resp, name):
    for words in [
            [name, "", 1000], [name, "o" * 65, 1000], [name, "a\nb", 1000], [name, b"\xff", 1000],
            [name, "ann", 0], [name, "ann", -1], [name, "ann", 24 * HOUR_MS + 1],
            [name, "ann", "soon"], [name, "ann", 2**64], [name, "ann", 1000, "WAIT", 30_001],
            [name, "ann", 1000, "WAIT", -1], [b"\xff", "ann", 1000], ["n" * 129, "ann", 1000]]:
        assert error_code(resp, "LOCK.ACQUIRE", *words) == "BADARG", words
    for line in ("RENEW x ann one 1000", "RENEW x ann 1 0", "RELEASE x ann -1",
                 "INFO " + "n" * 129):
        assert error_code(resp, f"LOCK.{line}") == "BADARG", line
    for line in ("ACQUIRE x ann", "ACQUIRE x ann 1000 WAIT", "ACQUIRE x ann 1000 SOON 1",
                 "ACQUIRE x ann 1000 WAIT 1 WAIT 1", "RENEW x ann 1", "RELEASE x ann", "INFO"):
        assert error_code(resp, f"LOCK.{line}") in ("ERR", "BADARG"), line
    longest = "host 1/pid:7 ".ljust(64, "~")
    assert resp.call("LOCK.ACQUIRE", name, longest, 24 * HOUR_MS, "WAIT", 0)[0] == "acquired"
    assert resp.mapping("LOCK.INFO", name)["owner"] == longest


def test_the_admin_api(trio, name):
    node, base = trio[1], f"/v1/locks/{name}"
    first = api(node, "POST", base + "/acquire", {"owner": "ann", "ttl": HOUR_MS})
    token, held = first["token"], pytest.approx(first["expiresAt"], abs=SLACK_MS)
    assert first == {"outcome": "acquired", "token": token, "expiresAt": held}
    assert api(node, "POST", base + "/acquire", {"owner": "bob", "ttl": 1000, "wait": 20}) == {
        "outcome": "busy", "token": None, "expiresAt": held}
    mine = {"owner": "ann", "token": token}
    assert api(node, "GET", base) == {**mine, "expiresAt": held, "waiters": 0}
    renewed = api(node, "POST", base + "/renew", {**mine, "ttl": 2 * HOUR_MS})
    assert renewed["outcome"] == "renewed" and renewed["expiresAt"] > first["expiresAt"]
    assert api(node, "POST", base + "/release", mine) == {"outcome": "released"}
    assert api(node, "POST", base + "/renew", {**mine, "ttl": 1000}) == {
        "outcome": "lost", "expiresAt": None}
    for path, body in [("/acquire", {"owner": "ann"}), ("/acquire", {"owner": "ann", "ttl": 0}),
                       ("/acquire", {"owner": "ann", "ttl": 1000, "tll": 1}),
                       ("/acquire", "{not json"), ("/release", {"owner": "ann"})]:
        assert admin(node, "POST", base + path, body).status == 400, body
    assert api(node, "GET", base) == FREE_IN_JSON


def test_the_openapi_document_names_the_keys_of_the_replies(shared, name):
    paths = yaml.safe_load(admin(shared, "GET", "/openapi.yaml").body)["paths"]
    for path, body in {
            "/v1/locks/{name}/acquire": {"owner": "ann", "ttl": 1},
            "/v1/locks/{name}/renew": {"owner": "bob", "token": 1, "ttl": 1},
            "/v1/locks/{name}/release": {"owner": "bob", "token": 1}, "/v1/locks/{name}": None,
            "/v1/timers/{name}/set": {"at": "+1h"}, "/v1/timers/{name}": None, "/v1/timers": None,
            "/v1/timers/{name}/cancel": {}, "/v1/rates/{key}/take": {"count": 1, "period": 1},
    }.items():
        method = "get" if body is None else "post"
        reply = api(shared, method.upper(), path.format(name=name, key=name), body)
        assert ", ".join(reply) in paths[path][method]["responses"]["200"]["description"], path


def test_the_command_line(shared, name):
    token = cli(shared, f"lock acquire {name} ann {HOUR_MS} --wait 10")["token"]
    assert cli(shared, f"lock renew {name} ann {token} {HOUR_MS}")["outcome"] == "renewed"
    assert "ann" in operate(shared, "lock", "info", name).stdout
    busy = operate(shared, "lock", "acquire", name, "bob", 1000, check=False)
    assert busy.returncode == 1 and "busy" in busy.stdout
    assert cli(shared, f"lock release {name} ann {token}") == {"outcome": "released"}
    assert cli(shared, f"lock info {name}") == FREE_IN_JSON
    cli(shared, f"lock acquire {name} bob {HOUR_MS}")
    assert cli(shared, f"lock break {name}") == {"broken": 1}
    bad = operate(shared, "lock", "acquire", name, "ann", 0, check=False)
    assert bad.returncode == 64 and "ttl" in bad.stderr


def test_roles_and_metrics(start_node, run_tool):
    node = start_node(env=coordination.ACCOUNTS)

    def figure(kind):
        return metric(node, f"downpour_domain_{kind}", 'domain="locks"')
    with node.resp() as app:
        assert error_code(app, "LOCK.INFO a") == "NOAUTH"
        app.call("AUTH shop s-secret")
        token = app.call(f"LOCK.ACQUIRE a ann {HOUR_MS}")[1]
        app.call("LOCK.ACQUIRE brief ann 1")
        assert app.call(f"LOCK.RENEW a ann {token} {HOUR_MS}")[0] == "renewed"
        assert app.mapping("LOCK.INFO a")["owner"] == "ann"
        wait_for(lambda: (figure("items"), figure("commands_total")), (1, 4), "the metrics")
        mine = {"owner": "ann", "token": token}
        assert admin(node, "GET", "/v1/locks/a").status == 401
        assert admin(node, "GET", "/v1/locks/a", token="read-secret").status == 200
        assert admin(node, "POST", "/v1/locks/a/release", mine, "read-secret").status == 403
        assert app.call(f"LOCK.RELEASE a ann {token}") == ["released"]
    wait_for(lambda: figure("items"), 0, "the gauge")
    assert figure("records_total") >= 3
    run_tool("promtool", "check", "metrics", stdin=admin(node, "GET", "/metrics").body.decode())


def test_a_restart_keeps_owners_and_tokens(start_node):
    node = start_node()
    held = acquire(node, "held", "ann", 600_000)
    command(node, "LOCK.RENEW", "held", "ann", held, HOUR_MS)
    former = {"expired": acquire(node, "expired", "ann", 1), "free": acquire(node, "free", "ann")}
    command(node, "LOCK.RELEASE", "free", "ann", former["free"])
    wait_for(lambda: command(node, "LOCK.INFO expired"), FREE, "the expiry")
    before = command(node, "LOCK.INFO held")["expires"]

    coordination.restart(node, "kill")
    info = command(node, "LOCK.INFO held")
    assert (info["owner"], info["token"]) == ("ann", held)
    assert before < info["expires"] <= now_ms() + HOUR_MS + SLACK_MS, "not the renewed ttl again"
    assert command(node, "LOCK.ACQUIRE held bob 1000")[0] == "busy"
    assert command(node, "LOCK.RELEASE", "held", "ann", held) == ["released"]
    for lock, token in {**former, "held": held}.items():
        assert acquire(node, lock, "bob") > token


class Contest:
    """Workers who compete for locks, and check that each has one owner and that its tokens grow."""

    def __init__(self, nodes):
        self.nodes, self.locks = nodes, [f"contested-{number}" for number in range(12)]
        self.guard, self.ends = threading.Lock(), threading.Event()
        self.owners, self.tokens, self.turns = {}, collections.Counter(), collections.Counter()

    def work(self, worker):
        for attempt in itertools.count():
            if self.ends.is_set():
                return
            lock, owner = random.choice(self.locks), f"w{worker}-{attempt}"
            outcome, token, _ = insist(self.nodes, "LOCK.ACQUIRE", lock, owner, HOUR_MS, "WAIT", 50)
            if outcome == "busy":
                continue
            with self.guard:
                assert self.owners.setdefault(lock, owner) == owner, f"{lock} has two owners"
                assert token > self.tokens[lock], f"the token of {lock} did not grow"
                self.tokens[lock] = token
            assert insist(self.nodes, "LOCK.RENEW", lock, owner, token, HOUR_MS)[0] == "renewed"
            with self.guard:
                del self.owners[lock]
                self.turns[lock] += 1
            insist(self.nodes, "LOCK.RELEASE", lock, owner, token)

    @contextlib.contextmanager
    def running(self):
        with ThreadPoolExecutor(4) as pool:
            self.workers = [pool.submit(self.work, worker) for worker in range(4)]
            try:
                yield self
            finally:
                self.ends.set()
                for worker in self.workers:
                    worker.result()

    def await_turns(self):
        """Waits until each lock has had two more owners, or a worker has failed."""
        before = self.turns.copy()
        eventually(lambda: any(worker.done() for worker in self.workers)
                   or all(self.turns[lock] >= before[lock] + 2 for lock in self.locks),
                   2 * PATIENCE_SECONDS, "new owners of every lock")


@pytest.mark.long
@pytest.mark.parametrize("victims", [1, pytest.param(3, marks=pytest.mark.long)])
def test_killed_primaries_leave_one_owner_and_growing_tokens(directory, make_node, victims):
    nodes = start_three(Cluster(directory, make_node, replicas=2))
    locks = [f"held-{number}" for number in range(SPREAD)]
    held = pipeline(nodes[0], [f"LOCK.ACQUIRE {lock} ann {HOUR_MS}" for lock in locks])
    with Contest(nodes).running() as contest:
        contest.await_turns()
        killed = now_ms()
        for node in nodes[:victims]:
            node.kill()
        if victims == len(nodes):
            coordination.start_together(nodes)
        contest.await_turns()

    extended = 0
    for lock, (_, token, expires) in zip(locks, held):
        outcome, _, later = insist(nodes, "LOCK.ACQUIRE", lock, "bob", HOUR_MS)
        assert outcome == "busy" and later >= expires - SLACK_MS
        extended += later > killed + HOUR_MS + SLACK_MS
        assert insist(nodes, "LOCK.RELEASE", lock, "ann", token) == ["released"]
        assert insist(nodes, "LOCK.ACQUIRE", lock, "bob", HOUR_MS)[1] > token
    assert extended >= (SPREAD if victims == len(nodes) else 1), "a new primary gives the full ttl"


@pytest.mark.long
def test_waiters_are_told_to_try_again_when_their_shard_moves(directory, make_node, wait_in_line):
    staying, leaving, _ = start_three(Cluster(directory, make_node, replicas=2))
    tokens = {f"lock-{n}": acquire(staying, f"lock-{n}", "ann") for n in range(SPREAD)}
    waiters = {lock: wait_in_line(staying, lock, "bob") for lock in tokens}
    for lock in tokens:
        await_waiters(staying, lock, 1)
    assert leaving.stop() == 0
    outcomes = collections.Counter()
    for lock, token in tokens.items():
        assert insist([staying], "LOCK.RELEASE", lock, "ann", token) == ["released"]
        reply = waiters[lock].read()
        outcome = reply.code if isinstance(reply, Failure) else reply[0]
        outcomes[outcome] += 1
        owner = insist([staying], "LOCK.INFO", lock)["owner"]
        assert owner == ("bob" if outcome == "acquired" else None)
    assert "TRYAGAIN" in outcomes and outcomes.keys() <= {"TRYAGAIN", "acquired"}, outcomes


@pytest.mark.long
def test_a_lock_takes_1024_waiters(start_node, wait_in_line):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    node = start_node()
    acquire(node, "popular", "ann")
    for number in range(1024):
        wait_in_line(node, "popular", f"w{number}")
    await_waiters(node, "popular", 1024)
    assert wait_in_line(node, "popular", "late").read().code == "FULL"
    assert command(node, "LOCK.ACQUIRE popular late 1000")[0] == "busy"


def test_a_lock_passes_over_waiters_that_have_hung_up(trio, name, wait_in_line):
    lock = f"order:张三/{name}".ljust(100, "+")
    token = acquire(trio[0], lock, "first")
    gone = [wait_in_line(node, lock, owner) for node, owner in zip(trio, ("a", "b", "retrier"))]
    await_waiters(trio[0], lock, 3)
    live = wait_in_line(trio[1], lock, "retrier")
    await_waiters(trio[0], lock, 4)
    for connection in gone:
        connection.close()
    await_waiters(trio[0], lock, 1)
    command(trio[0], "LOCK.RELEASE", lock, "first", token)
    assert live.read()[0] == "acquired"
    assert cli(trio[2], "lock info", lock)["owner"] == "retrier"
