"""Revoked tokens, banned users, and pools that only some users may win."""

import time

import pytest

import rooms
import tokens
import wallets
from cluster import Cluster
from issuer import socket_verdict, verdict
from node import downpour, eventually
from resp import Failure
from room_fixtures import start_cluster
from rooms import command
from viewer import Refused


def create_pools(node, name, *options):
    command(node, "RAIN.CREATE", name, "AMOUNT", 5000, "COUNT", 50, *options)
    command(node, "STOCK.CREATE", name, "UNITS", 50, *options)


def over_http(node, name, user, **claims):
    headers = tokens.bearer(rooms.token(user, **claims)) | {"Idempotency-Key": "k"}

    def post(path, body=None):
        return wallets.insisting(lambda: node.request("POST", path, headers, body)).json()[
            "outcome"
        ]

    return post(f"/v1/rains/{name}/grab"), post(f"/v1/stock/{name}/reserve", '{"qty":1}')


def over_socket(viewer, name):
    return (
        viewer.rpc("rain.grab", id=name)["outcome"],
        viewer.rpc("stock.reserve", sku=name, qty=1, key="k")["outcome"],
    )


def over_resp(node, name, user):
    return (
        command(node, "RAIN.GRAB", name, user)[0],
        command(node, "STOCK.RESERVE", name, user, 1, "k")[0],
    )


def await_verdict(nodes, token, start):
    eventually(lambda: all(verdict(node, token).startswith(start) for node in nodes))


def await_saved(node, entries):
    file = node.data / "revocations"
    eventually(lambda: file.exists() and file.stat().st_size == 32 + 16 * entries)


def kill_holder_of_list(nodes):
    """Returns the node that had shard 0, and one that still runs."""
    for turn, node in enumerate(nodes):
        other = nodes[turn - 1]
        command(other, "USER.ACCESS", 1)
        node.kill()
        try:
            with other.resp() as connection:
                connection.call("USER.ACCESS", 1)
        except Failure:
            return node, other
        node.start()
    raise AssertionError("no node has the list")


def cannot_spend(viewer):
    try:
        viewer.rpc("gift.send", room="hall", gift="rose", price=100, key="k")
    except Refused as refused:
        return refused.code == 503 and "revoked tokens" in str(refused)
    return False


def readiness(node):
    return node.request("GET", "/readyz").body.decode()


WON, DENIED = ("granted", "reserved"), ("denied", "denied")


def test_a_revocation_ends_old_tokens_but_not_one_of_the_same_second(trio, join, room):
    user, issued = f"{room}-安安", time.time() - 1
    viewers = [join(node, user, room, claims={"iat": issued}) for node in trio]
    revoked_ms = command(trio[0], "USER.REVOKE", user)
    fresh = join(trio[1], user, room, claims={"iat": revoked_ms / 1000})
    assert [viewer.close_code() for viewer in viewers] == [3005] * 3
    assert "ahead" in verdict(trio[2], rooms.token(user, iat=issued + 8 * 3600))
    for claims in ({}, {"iat": issued}, {"iat": (revoked_ms - 1) / 1000}):
        await_verdict(trio, rooms.token(user, **claims), "401 the token was revoked")
    assert "109" in socket_verdict(trio[2], rooms.token(user))
    assert verdict(trio[2], rooms.token(user, iat=revoked_ms / 1000)) == "ok"
    assert fresh.rpc("wallet.info")["balance"] == 0
    command(trio[2], "USER.REVOKE", user)
    assert fresh.close_code() == 3005


@pytest.mark.parametrize("user", ["880088", "banned-安"])
def test_a_ban_holds_on_every_node_and_listener(trio, join, room, user):
    create_pools(trio[0], room)
    viewers = [join(node, user, room) for node in trio]
    assert command(trio[1], "USER.BAN", user) == "OK"
    assert [viewer.close_code() for viewer in viewers] == [3503] * 3
    await_verdict(trio, rooms.token(user), "403")
    for node in trio:
        assert over_http(node, room, user) == over_resp(node, room, user) == DENIED
        assert wallets.phone(node, user, "/v1/wallet").status == 403
        assert "3503" in socket_verdict(node, rooms.token(user))
        assert wallets.rejection(node, "GIFT.SEND", room, user, "rose", 1, "k") == "NOPERM"
    assert user in command(trio[2], "USER.BANS")[1]
    command(trio[2], "USER.UNBAN", user)
    await_verdict(trio, rooms.token(user), "ok")
    assert over_http(trio[0], room, user) == WON


def test_a_restarted_node_never_accepts_a_revoked_token(start_node):
    node = start_node(env=rooms.SIGNED)
    wallets.retried(node, [["USER.REVOKE", user] for user in range(1100)])
    assert downpour("user", "ban", "bo", "--admin", node.ready["admin"]).returncode == 0
    await_verdict([node], rooms.token("bo"), "403")
    await_saved(node, 1101)
    for end in (node.kill, node.stop):
        end()
        node.start()
        for user, status in (("1099", 401), ("bo", 403), ("1100", 200)):
            assert wallets.phone(node, user, "/v1/wallet").status == status


@pytest.mark.long
def test_a_node_without_shard_0_accepts_no_revoked_token(directory, make_node, join):
    env = {**rooms.UNLIMITED, "DOWNPOUR_STRICT_REVOCATIONS": "false"}
    cluster = Cluster(directory, make_node, cores=1, arbiter="store", env=env).start()
    nodes, revoked, good = list(cluster.nodes.values()), rooms.token("1"), rooms.token("2")
    command(nodes[0], "USER.REVOKE", 1)
    for node in nodes:
        await_saved(node, 1)
    holder, node = kill_holder_of_list(nodes)
    viewer = join(node, "2")
    eventually(lambda: cannot_spend(viewer), 30, "a stale list")
    assert not cannot_spend(join(node, "2", claims={"wallet_region": "here"}))

    node.kill()
    node.start()
    assert verdict(node, revoked).startswith("401 the token was revoked")
    assert cannot_spend(join(node, "2", claims={"wallet_region": "here"}))

    node.kill()
    (node.data / "revocations").unlink()
    node.start()
    for token in (revoked, good):
        assert (said := verdict(node, token)).startswith("503 ") and "no current list" in said
    eventually(lambda: "no token is accepted" in readiness(node), what="the warning")
    assert node.request("GET", "/servingz").status == 503

    holder.start()
    cluster.wait_settled()
    await_verdict([node], revoked, "401")
    await_verdict([node], good, "ok")
    assert not cannot_spend(join(node, "2"))
    assert (readiness(node), node.request("GET", "/servingz").status) == ("ready\n", 200)


@pytest.mark.long
def test_a_node_spends_nothing_on_a_stale_empty_list(directory, make_node, join):
    cluster = Cluster(directory, make_node, cores=1, arbiter="store", env=rooms.UNLIMITED).start()
    _, node = kill_holder_of_list(list(cluster.nodes.values()))
    for claims in ({}, {"wallet_region": "here"}):
        viewer = join(node, "2", claims=claims)
        eventually(lambda viewer=viewer: cannot_spend(viewer), 30, "a stale list")
    assert "new revocations" in readiness(node)
    assert rooms.metric(node, "downpour_access_list_stale") == 1


@pytest.mark.long
def test_bans_outlast_the_failure_of_each_node(directory, make_node):
    cluster = start_cluster(directory, make_node)
    nodes = list(cluster.nodes.values())
    for turn, node in enumerate(nodes):
        node.kill()
        command(nodes[turn - 1], "USER.BAN", turn)
        node.start()
        cluster.wait_settled()
        for user in range(turn + 1):
            await_verdict(nodes, rooms.token(str(user)), "403")


@pytest.mark.parametrize("slices", [1, 4])
def test_a_pool_can_require_a_tag(trio, join, room, slices):
    create_pools(trio[0], room, "REQUIRE", "粉丝团", "SLICES", slices)
    assert command(trio[1], "STOCK.INFO", room)["require"] == "粉丝团"
    for number, node in enumerate(trio):
        for claims in ({}, {"tags": ["粉丝"]}, {"tags": None}, {"tags": {"粉丝团": False}}):
            assert over_http(node, room, "1", **claims) == DENIED
        assert over_http(node, room, f"1{number}", tags=["new", "粉丝团"]) == WON
        assert over_http(node, room, f"fan-{number}", tags="new 粉丝团") == WON
        viewer = join(node, f"{room}-{number}")
        assert over_socket(viewer, room) == DENIED
        viewer.call("refresh", token=rooms.token(f"{room}-{number}", tags=["粉丝团"]))
        assert over_socket(viewer, room) == WON
        for line in (f"RAIN.GRAB {room} 2{number}", f"STOCK.RESERVE {room} back-{number} 1 k"):
            assert wallets.rejection(node, line) == "BADARG"
            assert command(node, f"{line} TAGS -")[0] == "denied"
            assert command(node, f"{line} TAGS new,粉丝团")[0] in WON


def test_a_phone_learns_neither_the_excluded_tag_nor_the_room_of_a_pool(trio, room):
    create_pools(trio[0], room, "REQUIRE", "fan", "EXCLUDE", "doubted", "ROOM", "backstage")
    for family in "rains", "stock":
        reply = wallets.phone(trio[0], "1", f"/v1/{family}/{room}").json()
        assert reply["require"] == "fan" and not {"exclude", "room"} & set(reply)
    assert command(trio[0], "RAIN.INFO", room)["exclude"] == "doubted"


def test_a_refresh_with_another_users_token_lends_no_tag(trio, join, room):
    create_pools(trio[0], room, "REQUIRE", "vip")
    borrowed = rooms.token(f"{room}-vip", tags=["vip"])
    for number in range(6):
        viewer = join(trio[number % 3], f"{room}-{number}")
        viewer.send(
            ("rpc", {"method": "rain.grab", "data": {"id": room}}), ("refresh", {"token": borrowed})
        )
        assert viewer.close_code() == 3500
    for number in range(6):
        assert command(trio[0], f"RAIN.GRAB {room} {room}-{number} TAGS vip")[0] == "granted"


def test_a_pool_can_require_a_subscription(trio, join, room):
    create_pools(trio[0], room, "ROOM", room)
    member, banned = (join(trio[n], f"{room}-{n}", room) for n in range(2))
    command(trio[2], "ROOM.BAN", room, f"{room}-1")
    banned.until(lambda: banned.unsubscribe_codes(room))
    assert over_socket(banned, room) == DENIED
    assert over_socket(join(trio[2], f"{room}-2", f"{room}-other"), room) == DENIED
    assert over_http(trio[0], room, f"{room}-0") == DENIED
    assert over_socket(member, room) == WON
    # A retry after the connection was lost still learns of the win.
    assert over_http(trio[1], room, f"{room}-0") == WON
    wallets.fund(trio[0], 100, f"user:{room}-0")
    packet = member.rpc("rain.send", room=room, key="k", amount=100, count=2, subscribers=True)[
        "id"
    ]
    assert banned.rpc("rain.grab", id=packet)["outcome"] == "denied"
    assert member.rpc("rain.grab", id=packet)["outcome"] == "granted"


def test_calls_that_pass_a_subscribe_do_not_get_around_a_rooms_ban(trio, join, room):
    create_pools(trio[0], room, "ROOM", room)
    for number in range(6):
        command(trio[0], "ROOM.BAN", room, f"{room}-{number}")
        viewer = join(trio[number % 3], f"{room}-{number}")
        subscribe, *calls = viewer.send(
            ("subscribe", {"channel": f"room:{room}"}),
            ("rpc", {"method": "rain.grab", "data": {"id": room}}),
            ("rpc", {"method": "stock.reserve", "data": {"sku": room, "qty": 1, "key": "k"}}),
        )
        assert tuple(viewer.result(call)["data"]["outcome"] for call in calls) == DENIED
        with pytest.raises(Refused):
            viewer.result(subscribe)


def test_a_restriction_is_never_dropped_silently(solo, room):
    create = ("RAIN.CREATE", room, "AMOUNT", 10, "COUNT", 1)
    for option in (("REQUIRE", ""), ("REQUIRE", "a,b"), ("REQUIRE", "x" * 65), ("ROOM", "a b")):
        assert wallets.rejection(solo, *create, *option) == "BADARG"
    command(solo, *create)
    assert wallets.rejection(solo, *create, "REQUIRE", "vip") == "EXISTS"


def test_a_banned_host_earns_nothing_and_hosts_nothing(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    command(node, "GIFT.SET", "rose", "NAME", "Rose", "PRICE", 100)
    command(node, "WALLET.TRANSFER", "external:bank", "user:ann", 1000, "k")
    command(node, "ROOM.OPEN", "hall", "HOST", "mei")
    ann = join(node, "ann", "hall")
    assert ann.rpc("gift.send", room="hall", gift="rose", price=100, key="1")["outcome"] == "sent"
    command(node, "USER.BAN", "mei")
    await_verdict([node], rooms.token("mei"), "403")
    assert ann.rpc("gift.send", room="hall", gift="rose", price=100, key="2")["outcome"] == "closed"
    assert ann.rpc("gift.send", room="hall", gift="rose", price=100, key="1")["outcome"] == "repeat"
    assert ann.rpc("wallet.info")["balance"] == 900
    assert command(node, "ROOM.LIST")[1] == []
    ann.await_message("hall", "room", state="closed")
    with node.resp() as connection:
        assert rooms.error_code(connection, "ROOM.OPEN", "other", "HOST", "mei") == "NOPERM"
