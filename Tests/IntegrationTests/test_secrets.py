"""Secrets as people save them, and secrets that protect nothing."""

import base64
import secrets

import pytest

import tokens
from issuer import verdict
from node import downpour
from test_proxies_tls import certificate

A, B, C, D = (secrets.token_hex(32) for _ in range(4))
GOOD = {
    "DOWNPOUR_TOKEN_KEY": A,
    "DOWNPOUR_RESP_USERS": f"shop:{B}:app",
    "DOWNPOUR_ADMIN_TOKEN": C,
    "DOWNPOUR_ADMIN_READ_TOKEN": D,
}
# A check opens no listener.
PUBLIC = ["--http", "0.0.0.0:0", "--resp", "0.0.0.0:0", "--admin", "0.0.0.0:0",
          "--cluster-tls", "off"]


def check(changes, *options):
    return downpour("node", "--check-config", *options, env={**GOOD, **changes})


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("TOKEN_KEY", "replace-me"),
        ("TOKEN_KEY", "your-256-bit-secret"),
        ("TOKEN_KEY", f"old:{A},new:CHANGE_ME_CHANGE_ME_CHANGE_ME_CHANGE_ME"),
        ("TOKEN_KEY", "base64:" + base64.b64encode(b"changeme").decode()),
        ("ADMIN_TOKEN", "replace-me"),
        ("ADMIN_TOKEN", "<admin token>"),
        ("ADMIN_READ_TOKEN", "${READ_TOKEN}"),
        ("RESP_USERS", f"shop:{B}:app,ops:ChangeIt:operator"),
    ],
    ids=lambda text: text[:12] if text[:4] not in ("old:", "shop") else "list",
)
def test_a_placeholder_is_refused_on_a_public_address(variable, value):
    changes = {"DOWNPOUR_" + variable: value}
    public, local = check(changes, *PUBLIC), check(changes)
    assert public.returncode == 78 and f"{variable} is a placeholder" in public.stderr
    assert local.returncode == 0 and f"{variable} is weak" in local.stderr


@pytest.mark.parametrize("listener", ["--resp", "--admin"])
def test_a_listener_for_other_machines_needs_a_certificate(directory, listener):
    cert, key = certificate(directory, "node")
    both = directory / "both.pem"
    both.write_text(cert.read_text() + key.read_text())
    public = listener, "0.0.0.0:0"
    rejected = check({}, *public)
    assert rejected.returncode == 78 and "DOWNPOUR_CLUSTER_TLS" in rejected.stderr
    assert check({"DOWNPOUR_CLUSTER_TLS": "off"}, *public).returncode == 0
    assert check({}, *public, "--cluster-cert", both).returncode == 0
    phones = check({}, *public, "--tls-cert", cert, "--tls-key", key)
    assert phones.returncode == {"--resp": 0, "--admin": 78}[listener]


def test_the_check_says_that_a_standard_endpoint_in_clear_gets_no_traces():
    for end in "", "?tls=off":
        result = check({"OTEL_EXPORTER_OTLP_ENDPOINT": "http://traces.invalid:4318" + end})
        assert result.returncode == 0 and ("traces are off" in result.stderr) == (end == "")


@pytest.mark.parametrize("variable", ["WEBHOOKS", "CHAT_REVIEW_URL", "OTLP_ENDPOINT"])
def test_a_url_of_another_machine_needs_tls(variable):
    secret = "whsec_" + base64.b64encode(secrets.token_bytes(32)).decode()
    for url, status in [("http://hook.invalid/a", 78), ("http://hook.invalid/a?tls=off", 0),
                        ("https://hook.invalid/a", 0), ("http://127.0.0.1/a", 0)]:
        changes = {f"DOWNPOUR_{variable}": f"a {url} {secret}" if variable == "WEBHOOKS" else url}
        if variable == "CHAT_REVIEW_URL":
            changes["DOWNPOUR_CHAT_REVIEW_SECRET"] = secret
        result = check(changes)
        assert result.returncode == status, result.stderr
        assert ("tls=off" in result.stderr) == (status == 78)


@pytest.mark.parametrize(("variable", "value", "problem"), [
    ("TOKEN_KEY", "abc123", "is weak"),
    ("TOKEN_KEY", f"new:{A},old:{'ab' * 32}", "is weak"),
    ("ADMIN_TOKEN", "admin", "is weak"),
    ("RESP_USERS", "till:123456:pay", "is weak"),
    ("ADMIN_READ_TOKEN", C, "are identical"),
    ("RESP_USERS", f"ship:{B}:events,till:{B}:pay", "are identical"),
    ("PAYMENT_PROVIDERS", '{"play": {"format": "demo"}}', "has the format demo"),
], ids=["short", "repetitive", "admin", "password", "same-token", "same-password", "demo"])
def test_a_weak_or_shared_secret_or_play_money_is_refused_in_public(variable, value, problem):
    changes = {"DOWNPOUR_" + variable: value}
    public = check(changes, *PUBLIC)
    assert public.returncode == 78 and problem in public.stderr
    assert check(changes).returncode == check(changes, *PUBLIC, "--insecure").returncode == 0


def test_good_secrets_get_no_warning():
    result = check({"DOWNPOUR_ADMIN_TOKEN": "exchange-merchant-rabbit-secret-" + C}, *PUBLIC)
    assert result.returncode == 0 and "warning" not in result.stderr


def test_weak_and_identical_secrets_get_a_warning_that_quotes_none(start_node):
    changes = {"DOWNPOUR_ADMIN_READ_TOKEN": C, "DOWNPOUR_RESP_USERS": "shop:hunter2:app",
               "DOWNPOUR_TOKEN_KEY": "ab" * 32}
    node = start_node(env={**GOOD, **changes})
    assert node.stop() == 0
    log = node.log()
    assert "DOWNPOUR_ADMIN_READ_TOKEN and DOWNPOUR_ADMIN_TOKEN are identical" in log
    assert "shop in DOWNPOUR_RESP_USERS is weak" in log
    assert "DOWNPOUR_TOKEN_KEY is weak" in log
    assert [secret for secret in (C, "hunter2", "abab") if secret in log] == []


def test_a_check_says_how_the_token_key_was_read():
    encoded = base64.b64encode(bytes(range(200, 232))).decode()
    for key, reading in (
        (A, "one key of 64 bytes, as text"),
        (encoded, "write base64: before it"),
        ("base64:" + encoded, "one key of 32 bytes, decoded from base64"),
        (f"{B}:{A}", "a ring of 1 key"),
        (f"k1:{A},k2:{B}", 'a ring of 2 keys: kid "k1" of 64 bytes'),
    ):
        said = check({"DOWNPOUR_TOKEN_KEY": key}).stderr
        assert reading in said
        assert [secret for secret in (A, B, encoded) if secret in said] == []


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-be"])
def test_a_secret_in_utf_16_stops_the_start_with_the_remedy(directory, encoding):
    (directory / "key").write_text(A, encoding=encoding)
    result = downpour("node", "--check-config", env={"DOWNPOUR_TOKEN_KEY_FILE": f"{directory}/key"})
    assert result.returncode == 78 and "UTF-8" in result.stderr


def test_files_of_secrets_may_be_saved_by_windows(start_node, directory):
    texts = {
        "TOKEN_KEY": f"k1:{A}\nk2:{D}\n",
        "RESP_USERS": f"# back ends\nshop:{B}:app \n\nops:密:码{C}:operator\n",
        "ADMIN_TOKEN": C + "\n",
        "CLUSTER_KEY": f"{B}\n{D}\n",
    }
    for name, text in texts.items():
        (directory / name).write_text(text, encoding="utf-8-sig", newline="\r\n")
    env = {f"DOWNPOUR_{name}_FILE": str(directory / name) for name in texts}
    node = start_node(env=env)
    with node.resp() as connection:
        assert connection.call("AUTH", "shop", B) == "OK"
        assert connection.call("AUTH", "ops", f"密:码{C}") == "OK"
    for kid, key in (("k1", A), ("k2", D)):
        assert verdict(node, tokens.user_token(7, key, header={"kid": kid})) == "ok"
    assert node.request("GET", "/v1/status", tokens.bearer(C), listener="admin").status == 200
    assert downpour("rain", "list", "--admin", node.ready["admin"], env=env).returncode == 0


@pytest.mark.parametrize(
    ("content", "cause"),
    [(b"\xe9\xff\x81", "UTF-8"), (b"a" * 2**21, "1 MiB"), (b"# nobody\n,", "no user")],
    ids=["binary", "large", "no-user"],
)
def test_a_file_that_holds_no_secret_is_refused(directory, content, cause):
    (file := directory / "users").write_bytes(content)
    result = downpour("node", "--check-config", env={"DOWNPOUR_RESP_USERS_FILE": str(file)})
    assert result.returncode == 78 and cause in result.stderr
