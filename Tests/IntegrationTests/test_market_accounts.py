"""The market's accounts, and its tokens at the edge."""

import base64
import time
from concurrent.futures import ThreadPoolExecutor

import jwt
import pytest

from market import DAY_MS, PASSWORD, TOKEN_KEY, Market, User
from node import Node, eventually


def sign_in(market, email, password=PASSWORD):
    return User(market, market.guest.post("/v1/sessions", {"email": email, "password": password}))


def test_the_edge_accepts_the_markets_token(market):
    user = market.user()
    with market.node.resp() as edge:
        edge.call("RAIN.CREATE", "welcome", "AMOUNT", 100, "COUNT", 1)
        reply = market.node.request(
            "POST", "/v1/rains/welcome/grab", {"Authorization": f"Bearer {user.token}"}
        )
        assert reply.json()["outcome"] == "granted"
        assert len(edge.call("RAIN.CLAIMS", "welcome", user.id)) == 1


@pytest.mark.long
def test_a_key_that_ends_in_a_line_break_is_the_same_key_for_the_edge(directory):
    variables = {"DOWNPOUR_TOKEN_KEY": TOKEN_KEY + "\n"}
    node = Node(directory / "node", env=variables).start()
    market = Market(directory, node)
    market.variables = variables
    try:
        headers = {"Authorization": f"Bearer {market.start().user().token}"}
        assert node.request("GET", "/v1/wallet", headers).status == 200
    finally:
        market.kill()
        node.kill()


def test_a_key_ring_an_audience_and_an_issuer_are_shared_with_the_edge(directory):
    binary = base64.b64encode(bytes(range(200, 232))).decode()
    (directory / "keys").write_text(
        f"new:base64:{binary}\nold:{TOKEN_KEY} \n", encoding="utf-8-sig", newline="\r\n")
    variables = {
        "DOWNPOUR_TOKEN_KEY_FILE": str(directory / "keys"),
        "DOWNPOUR_TOKEN_AUDIENCE": "shop,live",
        "DOWNPOUR_TOKEN_ISSUER": "cars",
    }
    node = Node(directory / "node", env=variables).start()
    market = Market(directory, node)
    market.variables = variables
    try:
        user = market.start().user()
        assert jwt.get_unverified_header(user.token)["kid"] == "new"
        assert (
            node.request("GET", "/v1/wallet", {"Authorization": f"Bearer {user.token}"}).status
            == 200
        )
        assert user.get("/v1/me")["id"] == user.id
    finally:
        market.kill()
        node.kill()


def test_an_address_registers_once_in_any_case(market):
    body = {"email": "Race@Example.com", "password": PASSWORD, "name": "Ann"}
    with ThreadPoolExecutor(8) as pool:
        statuses = sorted(
            pool.map(lambda _: market.guest.request("POST", "/v1/accounts", body).status, range(8))
        )
    assert statuses == [201] + [409] * 7
    assert sign_in(market, "race@example.COM").get("/v1/me")["email"] == "race@example.com"


def test_a_wrong_password_and_an_unknown_address_look_the_same(market):
    replies = [
        market.guest.request("POST", "/v1/sessions", {"email": email, "password": "wrong one"})
        for email in (market.user().email, "nobody@example.com")
    ]
    assert [one.status for one in replies] == [401, 401]
    assert replies[0].body == replies[1].body


def test_a_password_is_the_same_however_it_is_composed(market):
    user = market.user(password="caf\u00e9 密码密码")
    assert sign_in(market, user.email, "cafe\u0301 密码密码").id == user.id


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"email": "ann"}, "email"),
        ({"email": "a@b.c\r\nBcc: x@y.z"}, "email"),
        ({"email": "a>@b.c"}, "email"),
        ({"email": "\u212a@b.c"}, "email"),
        ({"password": "short"}, "password"),
        ({"name": " "}, "name"),
        ({"name": "a\0b"}, "name"),
        ({"name": None}, "name"),
        ({"seller": "yes"}, "seller"),
        ({"roles": ["operator"]}, "roles"),
    ],
)
def test_bad_input_names_the_field(market, change, field):
    body = {"email": "new@example.com", "password": PASSWORD, "name": "Ann", **change}
    assert market.guest.problem("POST", "/v1/accounts", body) == (400, field)


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"[]",
        b"{",
        b"\xff",
        b'{"\\ud800": 1}',
        b'{"name": "\\udc00"}',
        b'{"name": "\\x"}',
        b'{"\\u12": 1}',
        b'{"a\nb": 1}',
        b'{"name": 1e999}',
        b'{"name": -}',
        b"[" * 500 + b"]" * 500,
        b"[" * 60_000,
    ],
    ids=lambda body: repr(body[:20]),
)
def test_a_malformed_body_is_a_problem(market, body):
    assert market.guest.problem("POST", "/v1/accounts", body)[0] == 400


def test_a_large_body_another_type_and_another_method_are_problems(market):
    assert market.guest.problem("POST", "/v1/accounts", {"name": "x" * 70_000}) == (413, "body")
    assert market.guest.problem("POST", "/v1/accounts", {"name": [0] * 1_001}) == (413, "body")
    assert market.guest.problem("POST", "/v1/accounts", {"name": [[[[[[[[0]]]]]]]]}) == (
        400,
        "body",
    )
    assert market.guest.problem("POST", "/v1/accounts", {"email": '"[,' * 2_000}) == (400, "email")
    assert (
        market.guest.problem("POST", "/v1/accounts", b"{}", {"Content-Type": "text/plain"})[0]
        == 415
    )
    assert market.guest.problem("GET", "/v1/nothing")[0] == 404
    assert market.guest.request("PATCH", "/v1/accounts").headers["Allow"] == "GET, POST"


def test_forged_and_expired_tokens_are_rejected(market):
    claims = {"sub": str(market.user().id), "exp": int(time.time()) + 60, "ver": 0}

    def status(token):
        return market.guest.request(
            "GET", "/v1/me", headers={"Authorization": f"Bearer {token}"}
        ).status

    assert status(jwt.encode(claims, TOKEN_KEY)) == 200
    assert status(jwt.encode(claims, TOKEN_KEY + "x")) == 401
    assert status(jwt.encode(claims, None, "none")) == 401
    assert status(jwt.encode({**claims, "exp": int(time.time()) - 1}, TOKEN_KEY)) == 401
    assert status(jwt.encode({**claims, "aud": "another"}, TOKEN_KEY)) == 401


def test_a_refresh_token_has_one_successor_even_in_a_race(market):
    body = {"refreshToken": market.user().session["refreshToken"]}
    with ThreadPoolExecutor(6) as pool:
        replies = list(
            pool.map(lambda _: market.guest.request("POST", "/v1/sessions/refresh", body), range(6))
        )
    assert [one.status for one in replies] == [200] * 6
    [successor] = {one.json()["refreshToken"] for one in replies}
    renewed = {"refreshToken": successor}
    market.guest.post("/v1/sessions/end", renewed)
    assert market.guest.problem("POST", "/v1/sessions/refresh", renewed)[0] == 401


def test_signing_out_everywhere_ends_every_token(market):
    phone = market.user()
    laptop = sign_in(market, phone.email)
    phone.delete("/v1/me/sessions")
    for device in (phone, laptop):
        assert device.problem("GET", "/v1/me")[0] == 401
        assert (
            device.problem(
                "POST", "/v1/sessions/refresh", {"refreshToken": device.session["refreshToken"]}
            )[0]
            == 401
        )
    assert sign_in(market, phone.email).get("/v1/me")["id"] == phone.id


def test_only_operators_set_roles_and_tags(market):
    user = market.user()
    path = f"/v1/accounts/{user.id}"
    assert user.problem("PUT", f"{path}/roles", {"roles": ["operator"]})[0] == 403
    assert user.problem("PUT", f"{path}/tags", {"tags": ["vip"]})[0] == 403
    assert user.problem("GET", "/v1/accounts")[0] == 403
    market.operator.put(f"{path}/roles", {"roles": ["seller"]})
    market.operator.put(f"{path}/tags", {"tags": ["vip", "老客户"]})
    assert user.get("/v1/me")["roles"] == ["buyer", "seller"]
    assert market.operator.get("/v1/accounts", email=user.email)["items"][0]["tags"] == [
        "vip",
        "老客户",
    ]
    assert jwt.decode(sign_in(market, user.email).token, TOKEN_KEY, ["HS256"])["tags"] == [
        "vip",
        "老客户",
        "market:verified-account",
    ]
    assert market.command("operator", "nobody@example.com").returncode == 1


@pytest.mark.long
def test_copies_share_the_limits_on_signing_in(marketplace):
    copies = [marketplace.start(sign_in_rate=15, behind_proxy="true") for _ in range(2)]
    email = copies[0].user(verified=False).email

    def attempt(number, email, address):
        return copies[number % 2].guest.request(
            "POST",
            "/v1/sessions",
            {"email": email, "password": "a guess"},
            {"X-Forwarded-For": f"10.9.9.{number}, {address}"},
        )

    replies = [attempt(number, email, f"10.0.0.{number}") for number in range(11)]
    assert [one.status for one in replies] == [401] * 10 + [429]
    assert int(replies[-1].headers["Retry-After"]) > 0
    statuses = [
        attempt(number, f"u{number}@example.com", "10.1.0.1").status for number in range(30)
    ]
    assert statuses[:15] == [401] * 15 and 429 in statuses


@pytest.mark.long
def test_passwords_are_hashed_at_full_cost_and_sessions_expire(marketplace):
    market = marketplace.start(
        password_cost=None, database_url=f"sqlite:{marketplace.directory}/market.sqlite"
    )
    user = market.user(verified=False)
    ((stored,),) = market.sql("SELECT password_hash FROM market_accounts")
    assert stored.startswith("scrypt$17$8$1$") and PASSWORD not in stored
    assert user.session["refreshToken"] not in str(market.sql("SELECT * FROM market_sessions"))
    market.set_clock(market.now() + 31 * DAY_MS)
    assert (
        user.problem(
            "POST", "/v1/sessions/refresh", {"refreshToken": user.session["refreshToken"]}
        )[0]
        == 401
    )
    assert market.stop() == 0


@pytest.mark.long
def test_a_job_is_shown_while_it_fails_and_is_done_when_the_edge_is_back(marketplace):
    node = marketplace.node
    market = marketplace.start()
    user, operator = market.user(), market.operator
    node.options[node.options.index("--resp") + 1] = node.ready["resp"]
    node.stop()
    user.delete("/v1/me/sessions")
    eventually(lambda: len(operator.get("/v1/jobs")["items"]) == 2, 30)
    jobs = {job["kind"]: job["key"] for job in operator.get("/v1/jobs")["items"]}
    assert jobs == {"disconnect": str(user.id), "revoke": str(user.id)}
    assert market.guest.get("/readyz") == {"status": "ready", "edge": "unreachable"}
    assert (
        market.guest.problem("POST", "/v1/sessions", {"email": user.email, "password": PASSWORD})[0]
        == 503
    )
    node.start()
    eventually(lambda: not operator.get("/v1/jobs")["items"])


@pytest.mark.parametrize(
    ("setting", "value"),
    [
        ("database_url", "postgres://ann:hunter2@db/x"),
        ("database_url", "mysql://ann:hunter2@db/x?tsl=off"),
        ("read_urls", "mysql://ann:hunter2@db/x"),
        ("database_url", ""),
        ("edge", "no port"),
        ("edge_admin_url", ""),
        ("deposit_rate", "5%"),
        ("behind_proxy", "maybe"),
    ],
)
def test_a_wrong_setting_is_named_without_its_password(market, directory, setting, value):
    result = Market(directory, market.node, **{setting: value}).command(
        "serve", "--http", "127.0.0.1:0"
    )
    assert result.returncode == 78
    assert f"DOWNPOUR_MARKET_{setting.upper()}" in result.stderr and "hunter2" not in result.stderr


def test_a_port_in_use_is_an_error(market):
    result = market.command("serve", "--http", f"127.0.0.1:{market.port}")
    assert result.returncode == 69 and "--http" in result.stderr
