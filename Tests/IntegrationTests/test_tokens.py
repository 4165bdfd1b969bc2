"""Tokens as real issuers write them: algorithms, forms of keys, and claims."""

import base64
import http.client
import json
import re
import socket
import tempfile
import time
from pathlib import Path

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

import tokens
from issuer import MAKERS, KeyPair, claims, jwks, socket_verdict, verdict
from node import Node, downpour

SECRET = "0123456789abcdef" * 4
PAIRS = {algorithm: KeyPair(algorithm) for algorithm in MAKERS}
OURS = {"aud": "shop", "iss": "https://login.example.com/"}
SETTINGS = {
    "DOWNPOUR_TOKEN_KEY": SECRET,
    "DOWNPOUR_TOKEN_AUDIENCE": "live, shop",
    "DOWNPOUR_TOKEN_ISSUER": OURS["iss"],
}


@pytest.fixture(scope="module")
def node():
    """Has a secret, a JWKS file that also holds keys of no use, an audience and an issuer."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as path:
        keys = json.loads(jwks(*PAIRS.values()))["keys"]
        keys += [{"kty": "oct", "k": tokens.part(b"o" * 32), "kid": "oct"}, {"kty": "future"}]
        keys += [{**PAIRS["RS256"].jwk(), "kid": "encrypts", "use": "enc"}]
        (file := Path(path, "jwks.json")).write_text(json.dumps({"keys": keys}))
        running = Node(path, env={**SETTINGS, "DOWNPOUR_TOKEN_PUBLIC_KEYS": str(file)}).start()
        with running.resp() as connection:
            connection.call("RAIN.CREATE", "r", "AMOUNT", 100_000, "COUNT", 1000)
        yield running
        running.kill()


def signed(**changes):
    return jwt.encode(claims(**{**OURS, **changes}), SECRET, "HS256")


def spelled(**texts):
    """A token whose claims have exactly these JSON texts."""
    fields = {name: json.dumps(value) for name, value in claims(**OURS).items()} | texts
    payload = "{" + ",\n ".join(f'"{name}" : {text}' for name, text in fields.items()) + "}"
    return jwt.api_jws.encode(payload.encode(), SECRET, "HS256")


def assert_grabs_as(node, token, user):
    grab = node.request("POST", "/v1/rains/r/grab", tokens.bearer(token)).json()
    assert grab.get("outcome") == "granted", grab
    with node.resp() as connection:
        assert connection.call("RAIN.GRAB", "r", user)[:2] == ["repeat", grab["amount"]]


@pytest.mark.parametrize("algorithm", ["HS256", "HS384", "HS512", *PAIRS])
def test_every_algorithm_signs_in_and_detects_other_claims(node, algorithm):
    def sign(user):
        if algorithm in PAIRS:
            return PAIRS[algorithm].token(sub=user, **OURS)
        return jwt.encode(claims(sub=user, **OURS), SECRET, algorithm)

    token = sign(algorithm)
    assert_grabs_as(node, token, algorithm)
    assert socket_verdict(node, token) == "ok"
    head, _, signature = token.split(".")
    altered = ".".join([head, sign("another").split(".")[1], signature])
    said = verdict(node, altered)
    assert said.startswith("401 ") and "signature" in said


def test_es256_signatures_with_leading_zeros_are_good(node):
    for half in (0, 32):
        while True:
            token = PAIRS["ES256"].token(**OURS)
            if jwt.utils.base64url_decode(token.split(".")[2])[half] == 0:
                break
        assert verdict(node, token) == "ok"


def test_a_token_cannot_choose_how_a_key_is_used(node):
    pair, stranger = PAIRS["RS256"], KeyPair("ES256")
    for token in (
        tokens.token(claims(**OURS), pair.pem(), {"kid": pair.kid}),
        tokens.token(claims(**OURS), "o" * 32, {"kid": "oct"}),
        tokens.token(claims(**OURS), SECRET, {"alg": "RS256"}),
        jwt.encode(claims(**OURS), None, "none"),
        jwt.encode(claims(**OURS), pair.private, "PS256", {"kid": pair.kid}),
        pair.token({"kid": "encrypts"}, **OURS),
        PAIRS["ES256"].token({"kid": pair.kid}, **OURS),
        stranger.token({"jwk": stranger.jwk()}, **OURS),
    ):
        assert verdict(node, token).startswith("401"), jwt.get_unverified_header(token)


@pytest.mark.parametrize(
    "texts",
    [
        {"exp": "4.1E9"},
        {"exp": "4100000000.25"},
        {"exp": "41000000000000e-4"},
        {"exp": "0.0041e+12"},
        {"exp": "1e400"},
        {"nbf": "1.5e9"},
        {"nbf": "-5"},
        {"nbf": "0e999999999999999999999"},
        {"nbf": "9e-9"},
        {"aud": '["backoffice", 7, "sh\\u006fp"]'},
        {"aud": '"live"'},
        {"iss": '"https:\\/\\/login.example.com\\/"'},
        {"nickname": '"cut \\ud83d"', "realm": '{"roles": [{"sub": null}, [true, -1.5]]}'},
        {f"claim{number}": '"' + "v" * 30 + '"' for number in range(100)},
    ],
    ids=lambda texts: str(texts)[:40],
)
def test_claims_may_be_written_in_any_way_that_json_allows(node, texts):
    assert verdict(node, spelled(**texts)) == "ok"


@pytest.mark.parametrize(
    ("text", "user"),
    [
        ("18446744073709551615", "18446744073709551615"),
        ("1.2345678E7", "12345678"),
        ("4200e-2", "42"),
        ('"\\u0037\\u0037"', "77"),
        ('"\\u5f20\\u00e9\\ud83d\\ude00\\/\\""', '张é😀/"'),
    ],
)
def test_a_subject_is_the_user_that_it_spells(node, text, user):
    assert_grabs_as(node, spelled(sub=text), user)


WRONG = [
    ("aud", signed(aud="backoffice")),
    ("aud", signed(aud=["shops", "Shop"])),
    ("aud", signed(aud=[["shop"]])),
    ("aud", signed(aud=[])),
    ("aud", signed(aud=None)),
    ("iss", signed(iss="https://login.example.com")),
    ("iss", signed(iss=None)),
    ("nbf", spelled(nbf="3.9E9")),
    ("nbf", spelled(nbf="1e30")),
    ("nbf", spelled(**{"n\\u0062f": "3900000000"})),
    ("nbf", spelled(nbf='"0"')),
    ("exp", signed(exp=None)),
    ("exp", spelled(exp='"4100000000"')),
    ("sub", signed(sub=None)),
    ("sub", spelled(sub="1.5")),
    ("sub", spelled(sub="-1")),
    ("sub", spelled(sub="1.8e19")),
    ("sub", spelled(sub="18446744073709551616")),
    ("sub", spelled(sub='"\\ud83d"')),
    ("reg", signed(reg="east china")),
    ("twice", spelled(**{"s\\u0075b": '"bob"'})),
    ("8192", signed(padding="p" * 7000)),
]


@pytest.mark.parametrize(("word", "token"), WRONG, ids=[word for word, _ in WRONG])
def test_a_refusal_names_the_claim(node, word, token):
    assert re.match(rf"401 .*\b{word}\b", verdict(node, token))
    assert re.search(rf"3500 invalid token: .*\b{word}\b", socket_verdict(node, token))


def test_a_refusal_names_the_claims_of_rooms_and_the_expiry(node):
    assert "rooms claim" in socket_verdict(node, signed(rooms="lobby"))
    assert "info claim" in socket_verdict(node, signed(info="i" * 600))
    for text in ("4100000000e-1", "-4100000000", "1.5E9"):
        assert verdict(node, spelled(exp=text)) == "401 the token has expired (exp)"
        assert "109" in socket_verdict(node, spelled(exp=text))


def test_an_expiry_in_milliseconds_passes(node):
    now_ms = int(time.time() * 1000)
    assert verdict(node, spelled(exp=str(now_ms - 5000))) == "401 the token has expired (exp)"
    assert verdict(node, spelled(exp=str(now_ms + 600_000))) == "ok"


def test_a_remembered_signature_does_not_outlast_the_expiry(node):
    expires = int(time.time()) + 2
    token = PAIRS["EdDSA"].token(exp=expires, **OURS)
    assert verdict(node, token) == "ok" or time.time() >= expires
    while (last := verdict(node, token)) == "ok":
        assert time.time() < expires + 30
        time.sleep(0.1)
    assert "expired" in last


@pytest.mark.load
def test_wrong_signatures_are_throttled_and_others_still_sign_in(node):
    """The throttle begins at a quarter of a processor, so the node must get that much."""
    good = PAIRS["EdDSA"].token(**OURS)
    wrong = KeyPair("EdDSA").token(**OURS)
    request = f"GET /v1/rains/none HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {wrong}\r\n\r\n"
    with socket.create_connection(("127.0.0.1", node.port("http")), 30) as flood:
        deadline, replies = time.monotonic() + 30, b""
        while b"HTTP/1.1 429" not in replies:
            assert time.monotonic() < deadline, "wrong signatures were never throttled"
            flood.sendall(request.encode() * 200)
            replies = b""
            while replies.count(b"HTTP/1.1 4") < 200:
                replies += (part := flood.recv(1 << 20))
                assert part
        assert b"HTTP/1.1 404" not in replies
        assert [verdict(node, good) for _ in range(4)] == ["ok"] * 4


def test_a_connection_may_carry_many_users(node):
    connection = http.client.HTTPConnection("127.0.0.1", node.port("http"), timeout=10)
    replayed = []
    for user in ("proxy-1", "proxy-2", "proxy-2", "proxy-1"):
        header = {"Authorization": f"bearer  {signed(sub=user, exp=2**32)}"}
        connection.request("POST", "/v1/rains/r/grab", headers=header)
        replayed.append(json.load(connection.getresponse()).get("replayed", False))
    connection.close()
    assert replayed == [False, False, True, True]


def test_pem_may_hold_keys_and_certificates(start_node, directory, run_tool):
    key, certificate = directory / "key.pem", directory / "certificate.pem"
    run_tool("openssl", "req", "-x509", "-newkey", "ed448", "-nodes", "-subj", "/CN=login",
             "-keyout", key, "-out", certificate)
    certified = KeyPair("EdDSA", private=serialization.load_pem_private_key(key.read_bytes(), None))
    older = KeyPair("RS256")
    text = "".join(pair.pem() for pair in PAIRS.values()) + certificate.read_text()
    text += older.pem(serialization.PublicFormat.PKCS1)
    (file := directory / "keys.pem").write_text(text, encoding="utf-8-sig", newline="\r\n")
    node = start_node("--token-public-keys", file)
    for pair in (*PAIRS.values(), certified, older):
        assert "aud claim" in verdict(node, pair.token(aud="any"))
        assert verdict(node, pair.token({})) == "ok"
    assert "(alg)" in verdict(node, tokens.token(claims(), text))
    assert node.as_user(7, "GET", "/v1/rains/none").status == 401
    assert node.stop() == 0
    assert node.log().count("check DOWNPOUR_TOKEN_AUDIENCE") == 1


def test_unusable_public_keys_are_refused_at_start(directory):
    private = PAIRS["ES256"].private.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    for text, cause in (
        (private.decode(), "private key"),
        (KeyPair("RS256", private=rsa.generate_private_key(65537, 1024)).pem(), "2048"),
        (KeyPair("ES256", private=ec.generate_private_key(ec.SECP256K1())).pem(), "P-256"),
        (PAIRS["RS256"].pem()[:200], "incomplete"),
        ('{"keys": [{"kty": "RSA", "n": "!", "e": "AQAB"}]}', "its n"),
        ('{"keys": []}', "no key"),
        ('{"keys": ' + "[" * 100_000, "JSON"),
        ('{"jwks_uri": "https://login.example.com/keys"}', "jwks_uri"),
        ("", "expected PEM"),
    ):
        (file := directory / "keys").write_text(text)
        result = downpour("node", "--check-config", "--token-public-keys", file)
        assert result.returncode == 78 and cause in result.stderr, result.stderr
    result = downpour("node", "--check-config", env={"DOWNPOUR_TOKEN_KEY": PAIRS["RS256"].pem()})
    assert result.returncode == 78 and "DOWNPOUR_TOKEN_PUBLIC_KEYS" in result.stderr


@pytest.mark.filterwarnings("ignore:The HMAC key")
def test_a_ring_may_hold_text_and_base64_of_any_length(start_node):
    keys = {str(size): bytes(range(255, 255 - size, -1)) for size in (32, 64, 65, 128, 129)}
    entries = [f"{kid}:base64:{base64.b64encode(key).decode()}" for kid, key in keys.items()]
    keys |= {"url": b"\xfb\xff" * 20, "text": b"a:key:with:colons:0123456789abcdef"}
    entries += [f"url:base64:{tokens.part(keys['url'])}", "text:" + keys["text"].decode()]
    node = start_node(env={"DOWNPOUR_TOKEN_KEY": ",".join(entries)})
    for kid, key in keys.items():
        for algorithm in ("HS256", "HS384", "HS512"):
            assert verdict(node, jwt.encode(claims(), key, algorithm, {"kid": kid})) == "ok"
    assert "(kid)" in socket_verdict(node, jwt.encode(claims(), SECRET, headers={"kid": "9"}))
    for _ in range(3):
        assert "signature" in verdict(node, jwt.encode(claims(), SECRET))
    assert node.stop() == 0
    assert "a ring of 7 keys" in node.log()
    assert node.log().count("signature is wrong") == 1


def test_the_token_command_signs_what_the_node_accepts(node):
    token = downpour("token", "张三", env=SETTINGS).stdout.strip()
    assert_grabs_as(node, token, "张三")
    options = ["--ttl", "90s", "--room", "a", "--region", "hz", "--algorithm", "HS512", "--json"]
    ring = f"old:{'o' * 64},new:base64:{base64.b64encode(SECRET.encode()).decode()}"
    result = downpour("token", "7", "--kid", "new", *options, env={"DOWNPOUR_TOKEN_KEY": ring})
    read = jwt.decode(json.loads(result.stdout)["token"], SECRET, ["HS512"])
    assert read == {"sub": "7", "iat": read["iat"], "exp": read["iat"] + 90, "rooms": ["a"],
                    "reg": "hz"}
    assert downpour("token", "7").returncode == 78
    assert downpour("token", "u" * 129, env=SETTINGS).returncode == 64
