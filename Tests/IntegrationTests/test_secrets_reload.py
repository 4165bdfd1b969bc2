"""A node replaces the secrets whose files change, and keeps those whose files are unusable."""

import signal
from datetime import UTC, datetime, timedelta
from secrets import token_hex

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from standardwebhooks import Webhook

import tokens
from cluster import KEY, Cluster, free_ports
from node import eventually
from observed import Collector, by_label
from resp import Closed, Failure
from rooms import command
from servers import MariaDB, Redis
from sinks import Kafka, Receiver, fire, make_secret, metric
from test_proxies_tls import certificate, serial

SMALL = ("--cores", 1, "--shards", 4, "--segment-bytes", 1 << 20)
REPLACED, ENDED = "replaced a secret", "overlap of a replaced secret has ended"


def write(directory, **texts):
    """Writes files of secrets, and returns the variables that name them."""
    for name, text in texts.items():
        (directory / name).write_text(text + "\n")
    return {f"DOWNPOUR_{name}_FILE": str(directory / name) for name in texts}


def reload(node, line, count=1):
    """The node may have noticed the change before the signal, so lines count from the last call."""
    start = getattr(node, "reloaded_at", 0)
    node.signal(signal.SIGHUP)
    eventually(lambda: node.log()[start:].count(line) >= count, what=line)
    node.reloaded_at = len(node.log())


def client_secrets():
    return {"ADMIN_TOKEN": token_hex(32), "ADMIN_READ_TOKEN": token_hex(32),
            "TOKEN_KEY": token_hex(32), "RESP_USERS": f"shop:{token_hex(32)}:app",
            "PAYMENT_SECRETS": f"acme:{make_secret()}"}


def accepted(node, secrets):
    """The names of the secrets with which a client gets in."""
    now, body = datetime.now(UTC), "{}"
    signed = {"webhook-id": "1", "webhook-timestamp": str(int(now.timestamp())),
              "webhook-signature": Webhook(secrets["PAYMENT_SECRETS"][5:]).sign("1", now, body)}
    user = tokens.bearer(tokens.user_token(1, secrets["TOKEN_KEY"]))
    replies = {name: node.request("GET", "/v1/status", tokens.bearer(secrets[name]), None, "admin")
               for name in ("ADMIN_TOKEN", "ADMIN_READ_TOKEN")}
    replies["TOKEN_KEY"] = node.request("POST", "/v1/rains/r/grab", user)
    replies["PAYMENT_SECRETS"] = node.request("POST", "/v1/payments/acme", signed, body)
    names = {name for name, reply in replies.items() if reply.status != 401}
    with node.resp() as connection:
        try:
            connection.call("AUTH", *secrets["RESP_USERS"].split(":")[:2])
        except Failure:
            return names
    return names | {"RESP_USERS"}


@pytest.mark.parametrize("overlap, line", [("1h", REPLACED), ("100ms", ENDED)])
def test_an_old_secret_is_valid_until_the_overlap_ends(directory, start_node, overlap, line):
    old, new = client_secrets(), client_secrets()
    node = start_node(*SMALL, "--secret-overlap", overlap, env=write(directory, **old))
    assert accepted(node, new) == set()
    write(directory, **new)
    reload(node, line, len(new))
    assert accepted(node, new) == set(new)
    assert accepted(node, old) == (set(old) if line == REPLACED else set())


@pytest.mark.long
def test_a_swapped_link_replaces_secrets_and_certificates_without_a_signal(directory, start_node):
    def mount(version):
        """As the kubelet does it."""
        (folder := directory / version).mkdir()
        secrets = client_secrets()
        write(folder, **secrets)
        certificate(folder, "node")
        (directory / "next").symlink_to(version)
        (directory / "next").replace(directory / "..data")
        return secrets

    old = mount("first")
    for name in [*old, "node.pem", "node.key"]:
        (directory / name).symlink_to(f"..data/{name}")
    node = start_node(*SMALL, "--secret-overlap", "0s", env={
        f"DOWNPOUR_{name}_FILE": str(directory / name) for name in old})
    secured = start_node(*SMALL, "--tls-cert", directory / "node.pem",
                         "--tls-key", directory / "node.key", name="secured")
    shown = serial(secured, directory / "node.pem")
    new = mount("second")
    eventually(lambda: accepted(node, new) == set(new) and accepted(node, old) == set())
    eventually(lambda: "reloaded the certificate" in secured.log())
    assert serial(secured, directory / "node.pem") != shown
    assert "keeping the previous" not in node.log() + secured.log()


def test_the_connection_of_a_removed_account_is_closed(directory, start_node):
    kept, removed = token_hex(32), token_hex(32)
    users = f"shop:{kept}:operator\nold:{removed}:operator"
    node = start_node(*SMALL, "--secret-overlap", "1s", env=write(directory, RESP_USERS=users))
    with node.resp() as staying, node.resp() as leaving:
        staying.call("AUTH", "shop", kept)
        leaving.call("AUTH", "old", removed)
        write(directory, RESP_USERS=f"shop:{kept}:app")
        reload(node, ENDED)

        def is_closed():
            try:
                return leaving.call("PING") != "PONG"
            except (OSError, Closed):
                return True

        def has_lost_its_role():
            try:
                return not staying.call("RAIN.CREATE r AMOUNT 5 COUNT 1")
            except Failure as failure:
                return "NOPERM" in str(failure)

        eventually(is_closed)
        eventually(has_lost_its_role)
        assert staying.call("PING") == "PONG"


def test_an_unusable_file_leaves_the_old_secret(directory, start_node):
    old = client_secrets()
    node = start_node(*SMALL, "--secret-overlap", "0s", env=write(directory, **old))
    weak = {"ADMIN_TOKEN": "short", "ADMIN_READ_TOKEN": "please-replace-me-at-once",
            "TOKEN_KEY": "xy" * 32, "RESP_USERS": "shop:1234:app",
            "PAYMENT_SECRETS": "acme:whsec_" + "A" * 44}
    for line, texts in (("is empty", dict.fromkeys(old, "")), ("is weak", weak),
                        ("is truncated", {name: text[:-8] for name, text in old.items()})):
        write(directory, **texts)
        reload(node, line, len(old))
        assert accepted(node, old) == set(old)
    write(directory, **old | {"PAYMENT_SECRETS": "nonsense", "RESP_USERS": "# nobody"})
    (directory / "TOKEN_KEY").unlink()
    reload(node, "keeping the previous", 3)
    eventually(lambda: metric(node, "downpour_reload_rejected") == 3)
    assert accepted(node, old) == set(old)
    assert not any(text[12:30] in node.log() for text in old.values())


def test_receivers_get_the_new_secrets(directory, start_node):
    with Receiver() as receiver, Collector() as collector:
        new = make_secret()
        node = start_node(*SMALL, "--otlp-endpoint", collector.url, "--trace-ratio", 1, env=write(
            directory, WEBHOOKS=receiver.env["DOWNPOUR_WEBHOOKS"], OTLP_HEADERS="key=old"))
        write(directory, WEBHOOKS=f"other {receiver.url} {new}")
        reload(node, "restart it for other changes")
        write(directory, WEBHOOKS=f"shop {receiver.url} {new}", OTLP_HEADERS="key=new")
        reload(node, REPLACED, 2)
        fire(node, "timer")
        request = eventually(lambda: receiver.requests)[0]
        for secret in (receiver.secret, new):
            Webhook(secret).verify(request.body, request.headers)
        assert eventually(lambda: collector.requests)[-1][1]["key"] == "new"


def test_a_good_certificate_is_not_replaced_by_an_invalid_one(directory, start_node):
    path, key_path = certificate(directory, "node")
    node = start_node(*SMALL, "--tls-cert", path, "--tls-key", key_path)
    trusted = path.rename(directory / "trusted.pem")
    good, shown = x509.load_pem_x509_certificate(trusted.read_bytes()), serial(node, trusted)
    key = serialization.load_pem_private_key(key_path.read_bytes(), None)

    def issue(*days):
        start, end = (datetime.now(UTC) + timedelta(days=day) for day in days)
        made = (x509.CertificateBuilder(good.subject, good.subject, key.public_key(), 7)
                .not_valid_before(start).not_valid_after(end).sign(key, hashes.SHA256()))
        path.write_bytes(made.public_bytes(serialization.Encoding.PEM))
        return int(end.timestamp())

    for days, line in (((-9, -1), "has expired"), ((1, 9), "not valid yet")):
        issue(*days)
        reload(node, line)
        assert serial(node, trusted) == shown
    end = issue(-900, 100)
    reload(node, "reloaded the certificate")
    assert metric(node, "downpour_certificate_expiry_timestamp_seconds") == end
    assert by_label(node, "downpour_limit_used_ratio", "limit")["certificate"] == 0.9


@pytest.mark.long
def test_a_running_cluster_changes_its_key(directory, make_node):
    env = write(directory, CLUSTER_KEY=KEY) | {"DOWNPOUR_SECRET_OVERLAP": "6s"}
    cluster = Cluster(directory, make_node, cores=1, shards=4, env=env).start()
    nodes = list(cluster.nodes.values())
    write(directory, CLUSTER_KEY=token_hex(32))
    for node in nodes:
        reload(node, REPLACED)
    eventually(lambda: all(ENDED in node.log() for node in nodes))
    assert not (nodes[0].data / "key-overlap").exists()
    # It comes back with the new key alone.
    assert nodes[0].stop() == 0
    nodes[0].start()
    cluster.wait_linked()
    assert command(nodes[0], "RAIN.CREATE r AMOUNT 90 COUNT 9 SLICES 4") == "OK"


@pytest.mark.parametrize("reloaded", [["n1"], ["n2", "n3"]], ids="-".join)
def test_a_node_that_restarts_during_the_keys_overlap_stays_in(directory, make_node, reloaded):
    env = write(directory, CLUSTER_KEY=KEY) | {"DOWNPOUR_SECRET_OVERLAP": "1h"}
    cluster = Cluster(directory, make_node, cores=1, shards=4, env=env)
    for node in cluster.nodes.values():
        node.directory.mkdir()
        node.env |= write(node.directory, CLUSTER_KEY=KEY)
    cluster.start()
    key = token_hex(32)
    for name in reloaded:
        write(cluster.nodes[name].directory, CLUSTER_KEY=key)
        reload(cluster.nodes[name], REPLACED)
    node = cluster.nodes["n1"]
    node.kill()
    node.start()
    cluster.wait_linked()
    assert command(node, "RAIN.CREATE r AMOUNT 90 COUNT 9 SLICES 4") == "OK"
    [kept] = cluster.nodes[reloaded[0]].data.glob("key-overlap")
    assert KEY not in kept.read_text()


@pytest.mark.long
def test_kafka_is_reached_with_new_properties(directory, start_node):
    with Kafka() as kafka:
        # The brokers speak no TLS.
        node = start_node(*SMALL, "--kafka-brokers", kafka.brokers, "--sink-timeout", "2s",
                          env=write(directory, KAFKA_PROPERTIES="security.protocol=ssl"))
        fire(node, "timer")
        write(directory, KAFKA_PROPERTIES="no.such.property=1")
        reload(node, "keeping the previous")
        write(directory, KAFKA_PROPERTIES="security.protocol=plaintext")
        reload(node, REPLACED)
        assert kafka.wait_for(1)[0].key == "timer"


@pytest.mark.long
def test_the_passwords_of_servers_may_change_after_the_files(request, directory, start_node):
    ports = free_ports(2)
    maria = MariaDB(directory / "maria", ports[0])
    redis = Redis(directory / "redis", ports[1], password="secret")
    for server in (maria, redis):
        request.addfinalizer(server.kill)
        server.start()
    urls = {"STORE_URL": maria.url, "REDIS_URL": redis.url}
    node = start_node(*SMALL, env=write(directory, **urls))
    write(directory, **{name: url + "1" for name, url in urls.items()})
    reload(node, "restart it for other changes", 2)
    new = token_hex(16)
    write(directory, **{name: url.replace("secret", new) for name, url in urls.items()})
    reload(node, REPLACED, 2)
    for count, password in enumerate(("secret", new), 1):
        maria.sql(f"ALTER USER dp@'127.0.0.1' IDENTIFIED BY '{password}'")
        maria.stop()
        maria.start()
        redis.client.config_set("requirepass", password)
        redis.client.client_kill_filter(_type="normal", skipme=True)
        fire(node, f"timer-{count}")
        eventually(lambda count=count: redis.client.xlen("downpour:events") == count, 60)
