"""Where chat and reads share a loop or a limit with grabs and payments, they give way."""

import contextlib
import json
import time

import pytest

import crowd
import rooms
import wallets
from crowd import connections, frozen, send_each, wait_ms
from raw_http import Client, request
from raw_websocket import Rejected
from rooms import command, metric, wait_for
from viewer import Refused

pytestmark = pytest.mark.load

PROVIDER = {"DOWNPOUR_PAYMENT_SECRETS": f"acme:{wallets.SECRET}"}
GRAB = ("rpc", {"method": "rain.grab", "data": {"id": "rain"}})
LIKE = ("rpc", {"method": "room.like", "data": {"room": "show"}})
CHAT = ("publish", {"channel": "room:show", "data": {"text": "hello"}})


@pytest.fixture
def stack():
    crowd.allow_many_files()
    with contextlib.ExitStack() as opened:
        yield opened


@pytest.fixture
def start(start_node, stack):
    def with_rain(*options, keys=None):
        node = start_node("--cores", 1, *options,
                          env={**rooms.UNLIMITED, **PROVIDER, **(keys or {})})
        command(node, crowd.RAIN)
        command(node, "RAIN.WARM rain")
        return node
    return with_rain


def shed(node, kind):
    return metric(node, "downpour_admission_shed_by_class_total", f'class="{kind}"')


def callback(payment):
    body = json.dumps({"payment": payment, "fen": 1, "wallet": "user:ann"}).encode()
    headers = [f"{name}: {value}" for name, value in wallets.signed(body).items()]
    return request("POST", "/v1/payments/acme", *headers, body=body)


def test_grabs_and_bans_pass_a_crowd_of_reads_that_chat_is_shed_with(start, stack, join):
    node = start("--max-wait", "800ms", keys=crowd.KEYS)
    talkers = [join(node, f"talker-{n}", "show", protobuf=n % 2 == 0) for n in range(10)]
    players = [join(node, f"player-{n}", "show", protobuf=n % 2 == 0) for n in range(10)]
    moderator = join(node, "moderator", "show", claims={"mod": ["show"]})
    readers, [buyer] = connections(stack, node), connections(stack, node, 1)
    reads = [request("GET", "/v1/wallet", f"Authorization: Bearer {crowd.token(user)}")
             for user in range(crowd.SIZE)]
    with frozen(node):
        send_each(readers[:1000], reads[:1000])
        said = []
        for talker, first in zip(talkers, range(1000, crowd.SIZE, 100), strict=True):
            send_each(readers[first:first + 100], reads[first:first + 100])
            said.append(talker.send(CHAT, LIKE))
        tapped = [player.send(LIKE) + player.send(LIKE, GRAB) for player in players]
        acts = moderator.send(CHAT) + moderator.send(
            ("rpc", {"method": "room.ban", "data": {"room": "show", "user": "troll"}}))
        buyer.send(crowd.grab("buyer"))
    for player, ids in zip(players, tapped, strict=True):
        assert player.result(ids[-1])["data"]["outcome"] == "granted"
    assert buyer.read().json()["outcome"] == "granted"
    for act in acts:
        moderator.result(act)
    # The lane goes on serving its first client, so a talker may get through just before its time
    # is over.
    unheard = []
    for number, (talker, ids) in enumerate(zip(talkers, said, strict=True)):
        errors = [talker.until(lambda talker=talker, one=one: talker.replies.get(one)).get("error")
                  for one in ids]
        if errors[0]:
            unheard.append(number)
            for error, code in zip(errors, (111, 429), strict=True):
                assert (error["code"], error["temporary"]) == (code, True)
                wait_ms(error["message"])
    assert {number % 2 for number in unheard} == {0, 1}, "both encodings are shed"
    replies = [reader.read() for reader in readers]
    statuses = [reply.status for reply in replies]
    # After a 503 whose text ends in "wait N ms", released clients hold back their grabs.
    rejection = replies[statuses.index(503)]
    assert rejection.json()["detail"].endswith(f"try again in {rejection.headers['Retry-After']} s")
    assert set(statuses) == {200, 503}
    assert shed(node, "low") >= statuses.count(503) + 2 * len(unheard)
    assert shed(node, "critical") == shed(node, "normal") == 0
    assert metric(node, "downpour_room_chat_total") == 1 + len(talkers) - len(unheard)
    talkers[0].say("show", "again")


def test_a_grab_moves_its_connection_out_of_the_lane_of_likes(start, stack, join):
    node = start("--request-timeout", "120s", "--max-wait", "60s", keys=crowd.KEYS)
    player, witness = join(node, "player", "show"), join(node, "witness")
    greedy = join(node, "greedy", "show")
    readers = connections(stack, node)
    reads = [request("GET", "/v1/wallet", f"Authorization: Bearer {crowd.token(user)}")
             for user in range(crowd.SIZE)]
    with frozen(node):
        send_each(readers, reads)
        likes = player.send(LIKE)
        for _ in range(60):
            greedy.send(LIKE)
    # After each pong, the node has read what the player sent before it.
    witness.call("ping")
    likes += player.send(LIKE)
    witness.call("ping")
    assert player.rpc("rain.grab", id="rain")["outcome"] == "granted"
    assert metric(node, "downpour_admission_waiting", 'lane="phones_low"') > 0, "the grab waited"
    greedy.until(lambda: greedy.replies)
    assert metric(node, "downpour_admission_waiting") <= 2, "a pile of likes overtook the reads"
    for like in likes:
        with contextlib.suppress(Refused):
            player.result(like)
    assert {reader.read().status for reader in readers} == {200}
    assert metric(node, "downpour_admission_hung_up_total") == 0


def test_a_burst_of_callbacks_is_booked_or_rejected_and_none_times_out(start, stack):
    node = start()
    providers = connections(stack, node, 4000)
    callbacks = [callback(f"p{number}") for number in range(len(providers))]
    with frozen(node):
        send_each(providers, callbacks)
    assert metric(node, "downpour_payment_callbacks_running") <= 128
    statuses = [provider.read().status for provider in providers]
    assert set(statuses) <= {200, 503} and statuses.count(200) > 128
    wallets.await_balances(node, {"user:ann": statuses.count(200)})
    assert shed(node, "critical") == statuses.count(503)
    for gauge in ("running", "waiting"):
        assert metric(node, f"downpour_payment_callbacks_{gauge}") == 0


def test_a_node_that_is_full_of_viewers_serves_back_ends_providers_and_buyers(start, join):
    node = start("--max-connections", 20)
    wait_for(lambda: metric(node, "downpour_connections"), 0, "an empty node")
    viewers = [join(node, f"viewer-{number}") for number in range(20)]
    with pytest.raises(Rejected, match="503"):
        join(node, "late")
    assert command(node, "RAIN.GRAB rain ann")[0] == "granted"
    signed = rooms.token("buyer")
    for data, status in [
            (callback("p"), 200), (crowd.grab("buyer", signed=signed), 200), (b"", 503),
            (request("GET", "/v1/wallet", f"Authorization: Bearer {signed}"), 503),
            (request("GET", "/readyz"), 503), (request("GET", "/servingz"), 200)]:
        with Client(node.port("http")) as client:
            client.send(data)
            reply = client.read()
            assert (reply.status, reply.headers["Connection"]) == (status, "close")
    wait_for(lambda: metric(node, "downpour_spare_connections"), 0, "the spare connections")
    assert viewers[0].rpc("rain.grab", id="rain")["outcome"] == "granted"


def test_gifts_events_keep_to_the_rooms_budget_and_count_every_gift(start, join):
    node = start("--room-viewer-bytes", 512)
    command(node, "GIFT.SET rose PRICE 1")
    command(node, "ROOM.OPEN show HOST host")
    giver = join(node, "giver", "show", claims={"info": {"avatar": "x" * 400}})
    wallets.fund(node, 100_000, "user:giver")
    began, sent = time.monotonic(), 0
    while len(giver.messages("show", "gifts")) < 3:
        sent += 1
        giver.rpc("gift.send", room="show", gift="rose", price=1, key=f"k{sent}")
    assert time.monotonic() - began > 2
    giver.until(lambda: sent == sum(
        gift["count"] for event in giver.messages("show", "gifts") for gift in event["gifts"]))
    assert metric(node, "downpour_room_sent_bytes_total") > 3 * 400
