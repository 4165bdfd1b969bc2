"""Client libraries with their default settings, and what they and health checks ask a server."""

import asyncio
import json
import time

import glide
import pytest
import redis

# Each program takes a port and a rain. It prints the node's role, the outcome of one grab, and the
# outcomes of two grabs in a transaction.
RUBY = """
require "json"
require "redis"
client = Redis.new(host: "127.0.0.1", port: ARGV[0].to_i)
single = client.call("RAIN.GRAB", ARGV[1], 1)
both = client.multi { |batch| [1, 2].each { |user| batch.call("RAIN.GRAB", ARGV[1], user) } }
puts JSON.generate([client.info["role"], single[0], *both.map(&:first)])
"""
PHP = """
$client = new Redis();
$client->connect("127.0.0.1", (int) $argv[1]);
$single = $client->rawCommand("RAIN.GRAB", $argv[2], 1);
$both = $client->multi()->rawCommand("RAIN.GRAB", $argv[2], 1)
    ->rawCommand("RAIN.GRAB", $argv[2], 2)->exec();
echo json_encode([$client->info()["role"], $single[0], $both[0][0], $both[1][0]]);
"""
NODE = """
process.env.NODE_PATH = "/usr/share/nodejs";  // Only Debian's build of Node looks there by itself.
require("module").Module._initPaths();
const [port, rain] = process.argv.slice(1);
(async () => {
  const client = require("redis").createClient({url: `redis://127.0.0.1:${port}`});
  await client.connect();
  const single = await client.sendCommand(["RAIN.GRAB", rain, "1"]);
  const both = await client.multi().addCommand(["RAIN.GRAB", rain, "1"])
    .addCommand(["RAIN.GRAB", rain, "2"]).exec();
  console.log(JSON.stringify([(await client.role()).role, single[0], both[0][0], both[1][0]]));
  await client.quit();
})();
"""
PROGRAMS = {"ruby": ("-e", RUBY), "php": ("-r", PHP), "node": ("-e", NODE)}


@pytest.fixture
def port(trio, room):
    """The RESP port of a cluster's node. The cluster has a rain named `room`."""
    with trio[0].resp() as connection:
        connection.call(f"RAIN.CREATE {room} AMOUNT 1000 COUNT 10")
    return trio[1].port("resp")


@pytest.mark.parametrize("language", [
    pytest.param(name, marks=[] if name == "php" else pytest.mark.long) for name in PROGRAMS])
def test_the_clients_of_debian(run_tool, port, room, language):
    printed = run_tool(language, *PROGRAMS[language], port, room).stdout
    assert json.loads(printed) == ["master", "granted", "repeat", "granted"]


def test_valkey_glide(port, room):
    async def use():
        addresses = [glide.NodeAddress("127.0.0.1", port)]
        client = await glide.GlideClient.create(glide.GlideClientConfiguration(addresses))
        try:
            single = await client.custom_command(["RAIN.GRAB", room, "1"])
            batch = glide.Batch(is_atomic=True)
            for user in "12":
                batch.custom_command(["RAIN.GRAB", room, user])
            return [single, *await client.exec(batch, raise_on_error=True)]
        finally:
            await client.close()

    assert [reply[0] for reply in asyncio.run(use())] == [b"granted", b"repeat", b"granted"]


@pytest.mark.parametrize("protocol", [2, 3])
def test_what_health_checks_ask(port, protocol):
    with redis.Redis("127.0.0.1", port, protocol=protocol, client_name="probe") as client:
        info = client.info()
        assert (info["role"], info["redis_mode"], info["loading"]) == ("master", "standalone", 0)
        assert (info["cluster_enabled"], info["downpour_nodes"]) == (0, 3)
        assert info["redis_version"].startswith("7.") and info["tcp_port"] == port
        assert info["used_memory"] > 1 << 20 and info["downpour_ready"] == 1
        assert client.info("all").keys() == info.keys()
        some = client.info("REPLICATION", "persistence")
        assert {"role", "loading"} <= some.keys() and "redis_version" not in some
        assert client.info("nonsense") == {}
        assert client.role() == [b"master", 0, []]
        assert abs(client.time()[0] - time.time()) < 60
        assert client.dbsize() == 0
        assert client.readonly() and client.readwrite() and client.client_no_evict("on")
        own = client.client_info()
        assert own["id"] == client.client_id()
        assert (own["name"], own["lib-name"]) == ("probe", "redis-py")
        with pytest.raises(redis.ResponseError, match="cluster support disabled"):
            client.execute_command("CLUSTER", "SLOTS")


def test_a_node_of_a_cluster_says_hello_as_a_single_server(trio):
    with trio[2].resp() as connection:
        fields = connection.mapping("HELLO 3")
    assert (fields["mode"], fields["role"]) == ("standalone", "master")
