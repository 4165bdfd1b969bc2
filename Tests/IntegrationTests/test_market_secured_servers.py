"""The market with servers as they are run in production: with TLS, passwords and replicas."""

import ssl
from contextlib import ExitStack

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from pymongo import MongoClient

from cluster import free_ports
from market import DAY_MS
from market_detail_support import MongoDB
from node import eventually
from store_fixtures import make_certificates

pytestmark = pytest.mark.long


class Mailbox:
    def __init__(self):
        self.logins, self.recipients = [], []

    def sign_in(self, server, session, envelope, mechanism, login):
        is_encrypted = server.transport.get_extra_info("ssl_object") is not None
        self.logins.append((login.login, login.password, is_encrypted))
        return AuthResult(success=True)

    async def handle_DATA(self, server, session, envelope):
        self.recipients += envelope.rcpt_tos
        return "250 OK"


@pytest.mark.parametrize("scheme, option", [("smtp", "tls_context"), ("smtps", "ssl_context")])
def test_mail_waits_until_the_servers_certificate_is_trusted(marketplace, scheme, option):
    # The market does not count this address as loopback, so it demands STARTTLS.
    address, mailbox = "127.0.0.2", Mailbox()
    files = make_certificates(marketplace.directory, address)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(files.cert, files.key)
    server = Controller(
        mailbox,
        hostname=address,
        port=free_ports(1)[0],
        authenticator=mailbox.sign_in,
        auth_require_tls=False,
        **{option: context},
    )
    server.start()
    try:
        url = f"{scheme}://market:secret@{address}:{server.port}"
        market = marketplace.start(smtp_url=url, mail_from="market@example.com")
        operator = market.operator
        market.set_clock(market.now() + 26 * DAY_MS)
        (job,) = eventually(lambda: operator.get("/v1/jobs")["items"])
        assert "certificate" in job["error"] and mailbox.logins == []

        market.stop()
        market.variables["SSL_CERT_FILE"] = str(files.ca)
        market.start()
        assert eventually(lambda: mailbox.recipients, 60) == [operator.email]
        assert mailbox.logins == [(b"market", b"secret", True)]
    finally:
        server.stop()


def test_mail_without_a_user_is_not_sent_in_clear(marketplace):
    mailbox = Mailbox()
    server = Controller(mailbox, hostname="127.0.0.2", port=free_ports(1)[0])
    server.start()
    try:
        market = marketplace.start(
            smtp_url=f"smtp://127.0.0.2:{server.port}", mail_from="market@example.com")
        operator = market.operator
        market.set_clock(market.now() + 26 * DAY_MS)
        (job,) = eventually(lambda: operator.get("/v1/jobs")["items"])
        assert "offers no STARTTLS" in job["error"] and mailbox.recipients == []
    finally:
        server.stop()


@pytest.fixture
def replica_set(marketplace):
    """Three servers that demand TLS and a password: by address, and the file of their authority."""
    directory = marketplace.directory
    files = make_certificates(directory)
    identity, shared_key = directory / "identity.pem", directory / "shared-key"
    identity.write_text(files.cert.read_text() + files.key.read_text())
    shared_key.write_text("keyofthereplicaset")
    shared_key.chmod(0o600)
    options = ["--replSet", "comments", "--keyFile", shared_key, "--tlsMode", "requireTLS"]
    options += ["--tlsCertificateKeyFile", identity, "--tlsCAFile", files.ca]
    options += ["--tlsAllowConnectionsWithoutCertificates"]
    with ExitStack() as stack:
        servers = {}
        for port in free_ports(80)[-3:]:
            server = servers[f"127.0.0.1:{port}"] = MongoDB(directory / str(port), port, options)
            stack.callback(server.kill)
            server.start()
        members = [{"_id": number, "host": host} for number, host in enumerate(servers)]
        members[0]["priority"] = 2
        url = f"mongodb://{members[0]['host']}/?directConnection=true&tlsCAFile={files.ca}&tls=true"
        with MongoClient(url) as first:
            first.admin.command("replSetInitiate", {"_id": "comments", "members": members})
            eventually(lambda: first.admin.command("hello")["isWritablePrimary"], 60)
            first.admin.command("createUser", "root", pwd="root", roles=["root"])
        with MongoClient(url, username="root", password="root") as root:
            root.market.command("createUser", "market", pwd="p@ss", roles=["readWrite"])
        yield servers, files.ca


def test_comments_survive_the_loss_of_mongodbs_primary(marketplace, replica_set):
    servers, authority = replica_set
    place = f"{','.join(servers)}/market?replicaSet=comments&tls=true&tlsCAFile={authority}"
    market = marketplace.start(comments_url=f"mongodb://market:p%40ss@{place}", comment_rate=10_000)
    user, route = market.user(), f"/v1/listings/{market.publish()['id']}/comments"
    user.post(route, {"text": "before"})

    stranger = marketplace.start(comments_url=f"mongodb://market:hunter2@{place}")
    assert stranger.guest.problem("GET", route)[0] == 503
    eventually(lambda: "Authentication failed" in stranger.log_tail(100_000))
    assert "hunter2" not in stranger.log_tail(100_000)
    stranger.kill()

    # The first server is the primary, and the election takes longer than the market waits.
    next(iter(servers.values())).kill()
    assert user.problem("POST", route, {"text": "during"})[0] == 503
    eventually(lambda: market.guest.request("GET", route).status == 200, 60)
    user.post(route, {"text": "after"})
    assert [one["text"] for one in market.guest.get(route)["items"]] == ["after", "before"]
