"""The JavaScript client, installed from `npm pack` outside the checkout, against real nodes.

The scenarios for Node.js are in Tests/PhoneClient, and the examples come from the manual.
"""

import functools
import gzip
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import expect

import console
import test_front_export
import tokens
from cluster import Cluster
from node import ROOT, SEED, downpour, eventually
from servers import program
from test_cluster_layouts import call, is_as_planned, total

browser, proxies = console.browser, test_front_export.proxies

SOURCE = ROOT / "Sources/JavaScript"
SIGNED = {"DOWNPOUR_TOKEN_KEY": tokens.KEY}
WAIT_MS = 90_000
GAME = SOURCE / "example"


def run(folder, name, *arguments, **env):
    result = subprocess.run(
        [program(name), *map(str, arguments)], cwd=folder, capture_output=True, text=True,
        timeout=400, check=False, env={**os.environ, "NODE_PATH": "/usr/share/nodejs", **env})
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def app(tmp_path_factory):
    """A team's project, with the package installed."""
    folder = tmp_path_factory.mktemp("app")
    shutil.copytree(ROOT / "Tests/PhoneClient", folder, dirs_exist_ok=True)
    (folder / "package.json").write_text("{}")
    options = ["--offline", "--no-audit", "--no-update-notifier", "--cache", folder / "cache"]
    package = run(folder, "npm", "pack", SOURCE, *options).strip()
    run(folder, "npm", "install", f"./{package}", *options)
    return folder


def url_of(node):
    return f"http://127.0.0.1:{node.port('http')}"


def edge_of(nodes):
    """What the scenarios read from EDGE."""
    return json.dumps({"key": tokens.KEY, "nodes": [
        {"url": url_of(node), "resp": node.port("resp"), "admin": node.port("admin"),
         "pid": node.process.pid} for node in nodes
    ]})


def play(app, nodes, script, *arguments, **env):
    print(run(app, "node", "--experimental-vm-modules", f"{script}.mjs", *arguments,
              EDGE=edge_of(nodes), **env), end="")


def example(language, page="Phones.md", place=0):
    text = (ROOT / "Sources/Manual/guides" / page).read_text()
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.DOTALL | re.MULTILINE)[place]


def write_example(path, node, text=None):
    text = text or example(path.suffix[1:])
    path.write_text(text.replace("https://live.example.com", url_of(node)))


def game_commands():
    return example("sh", place=-1).replace("redis-cli -p 7601 ", "").splitlines()


def start_cluster(directory, make_node, spare=(), zones=None, **env):
    """Nodes with public addresses, once the first lists them all."""
    cluster = Cluster(directory, make_node, replicas=2, spare=spare, env=SIGNED | env)
    cluster.names += spare
    cluster.file = cluster.file_of(cluster.names)
    cluster.file.write_text(re.sub(
        r"http: (\d+)", r'\g<0>, public: "http://127.0.0.1:\1"', cluster.file.read_text()))
    for name, zone in (zones or {}).items():
        text = cluster.file.read_text()
        cluster.file.write_text(text.replace(f"zone: {name},", f"zone: {zone},"))
    cluster.nodes = {name: cluster.make(name, cores=1) for name in cluster.names}
    first = cluster.start().nodes["n1"]
    eventually(lambda: len(first.request("GET", "/v1/nodes").json()["nodes"]) == len(cluster.names))
    return cluster


def test_the_package_has_this_version_and_no_dependencies(app):
    installed = app / "node_modules/downpour-client"
    manifest = json.loads((installed / "package.json").read_text())
    assert manifest["version"] == downpour("--version").stdout.strip()
    assert "dependencies" not in manifest


@pytest.mark.long
def test_the_package_is_typed_and_small(app):
    installed = app / "node_modules/downpour-client"
    # The size counts the code without its comments and type annotations, but not minified.
    shutil.copytree(installed / "src", app / "copy", ignore=shutil.ignore_patterns("*.ts"))
    run(app, "tsc", "typed.ts", "copy/index.js", "--strict", "--allowJs", "--removeComments",
        "--target", "es2018", "--lib", "es2018", "--moduleResolution", "node", "--outDir", "out",
        "--skipDefaultLibCheck")
    code = b"".join((app / "out/copy" / file.name).read_bytes()
                    for file in sorted(SOURCE.glob("src/*.js")))
    size = len(gzip.compress(code))
    print(f"{size} bytes gzipped")
    assert size <= 19_500


def test_the_examples_are_short_and_the_same_in_chinese():
    assert example("html").count("\n") <= 20
    assert (example("js") + example("xml")).count("\n") <= 20
    texts = "No rain yet|Grab(?=\")"
    examples = ("html", 0), ("js", 0), ("xml", 0), ("sh", -1)
    for language, place in examples:
        chinese = re.sub("[一-鿿]+", "", example(language, "PhonesChinese.md", place))
        assert chinese == re.sub(texts, "", example(language, place=place))


@pytest.mark.long
def test_the_rules_that_depend_on_time(app):
    play(app, [], "timing")


@pytest.mark.long
def test_the_way_back_from_a_lost_zone(app):
    play(app, [], "spares")


def test_calls_give_way_to_an_overloaded_node(app):
    play(app, [], "overload")


def test_the_clients_ranks_follow_the_nodes_classes():
    table = (ROOT / "Sources/Manual/reference/WebSocket.md").read_text()  # It is generated.
    classes = dict(re.findall(r"(?m)^\| `([\w.]+)` \|.*\| (low|normal|critical) \|", table))
    assert len(classes) >= 30
    ranks = run(SOURCE, "node", "--input-type=module", "--eval", f"""
        import {{ rankOf }} from "./src/downpour-ranks.js";
        console.log(JSON.stringify({list(classes)}.map(rankOf)));""")
    names = ["low", "low", "normal", "critical", "critical"]
    assert {method: names[rank] for method, rank in zip(classes, json.loads(ranks))} == classes


def test_the_scenarios_and_the_manuals_mini_program_and_game(app, start_node):
    # Some scenarios do not retry, so a slow machine must not make the node shed.
    node = start_node("--room-guests", env=SIGNED | {"DOWNPOUR_REQUEST_TIMEOUT": "30s"})
    write_example(app / "page.js", node)
    (app / "game-rules.mjs").write_text((GAME / "game.js").read_text())
    scripts = [["requests"], ["connection"], ["sleep"],
               *[["mini-program", name] for name in ("wx", "tt", "uni")],
               ["game", *game_commands()], ["random", SEED, 8, 60]]
    # They mostly wait, so they run side by side.
    with ThreadPoolExecutor(len(scripts)) as pool:
        runs = [pool.submit(play, app, [node], *script) for script in scripts]
    failures = [str(one.exception()) for one in runs if one.exception()]
    assert not failures, "\n".join(failures)


@pytest.fixture
def site(app):
    """The origin of a web server for the project, whose user is Ann."""
    (app / "token").write_text(tokens.user_token("ann", seconds=3600) + "\n")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=app)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.long
def test_the_manuals_page_wins_once_through_a_kill(app, site, directory, make_node, browser):
    nodes = list(start_cluster(directory, make_node, DOWNPOUR_CORS_ORIGINS=site).nodes.values())
    write_example(app / "index.html", nodes[0])
    for line in ("RAIN.CREATE gala AMOUNT 26640000 COUNT 30000 KIND equal LIMIT 5 OPENS +1s",
                 "ROOM.ATTACH lobby RAIN gala"):
        assert call(nodes[0], *line.split()) == "OK"
    tab, sockets, errors = browser.new_page(), [], []
    tab.on("websocket", lambda socket: sockets.append(socket.url))
    tab.on("pageerror", lambda error: errors.append(error))
    tab.goto(site)
    expect(tab.locator("button")).to_have_text("Grab", timeout=WAIT_MS)
    victim = next(node for node in nodes if f":{node.port('http')}/" in sockets[-1])
    # Frozen first, so that it dies with the grab under way.
    victim.signal(signal.SIGSTOP)
    tab.locator("button").click()
    victim.kill()
    expect(tab.locator("output")).to_have_text("¥8.88", timeout=WAIT_MS)
    nodes.remove(victim)
    assert [claim[1] for claim in call(nodes[0], "RAIN.CLAIMS", "gala", "ann")] == [888]
    assert not errors
    tab.close()


@pytest.mark.long
def test_a_node_that_stands_in_for_a_dead_one_is_not_listed_first(directory, make_node):
    nodes = start_cluster(directory, make_node).nodes
    eventually(lambda: all(map(is_as_planned, nodes.values())))

    def listing():
        headers = tokens.bearer(tokens.user_token("ann"))
        return nodes[min(nodes)].request("GET", "/v1/nodes", headers).json()

    def first_urls():
        replies = [listing() for _ in range(20)]
        return {reply["nodes"][0]["url"] for reply in replies if reply["node"] in nodes}

    own = eventually(lambda: listing()["node"])
    eventually(lambda: first_urls() == {url_of(nodes[own])})
    nodes.pop(own).kill()
    eventually(lambda: first_urls() == set(map(url_of, nodes.values())))


@pytest.mark.long
def test_phones_use_their_own_of_six_nodes_and_leave_a_frozen_one(app, directory, make_node):
    cluster, users = start_cluster(directory, make_node, ["n4", "n5", "n6"]), 200
    nodes = list(cluster.nodes.values())
    eventually(lambda: all(map(is_as_planned, nodes)))
    rain = ("RAIN.CREATE", "gala", "AMOUNT", 900_000, "COUNT", 30_000, "LIMIT", 5)
    assert call(nodes[0], *rain) == "OK"
    play(app, nodes, "crowd", "steady", users)
    forwarded = total(cluster, "downpour_grabs_forwarded_total")
    print(f"{forwarded:.0f} of {2 * users} grabs were forwarded")
    assert forwarded <= 0.02 * 2 * users
    play(app, nodes, "crowd", "frozen", 30)


@pytest.mark.long
def test_the_manuals_game_shows_the_wins_at_its_end(app, site, start_node, browser):
    node = start_node(env=SIGNED | {"DOWNPOUR_CORS_ORIGINS": site})
    for name in "game.js", "game.html":
        write_example(app / name, node, (GAME / name).read_text())
    tab, errors = browser.new_page(), []
    tab.on("pageerror", lambda error: errors.append(error))
    tab.goto(f"{site}/game.html")
    for line in game_commands():
        assert call(node, *line.split()) == "OK"
    tab.evaluate("""setInterval(() =>
        document.querySelector("button")?.dispatchEvent(new Event("pointerdown")), 300)""")
    expect(tab.locator("output")).not_to_be_empty(timeout=WAIT_MS)
    wins = [f"¥{claim[1] / 100:g}" if claim[1] else "coupon-20"
            for claim in call(node, "RAIN.CLAIMS", "game-1", "ann")]
    assert wins and tab.locator("output").text_content() == " + ".join(wins)
    assert not errors and tab.locator("button").count() == 0
    tab.close()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(SEED + 1, SEED + 4))
def test_what_random_phones_were_told_equals_the_books(app, directory, make_node, seed):
    nodes = list(start_cluster(directory, make_node).nodes.values())
    play(app, nodes, "random", seed, 20, 200)


@pytest.mark.long
@pytest.mark.load
def test_taps_on_a_frozen_zone_go_to_a_spare_and_happen_once(app, directory, make_node, request):
    cluster = start_cluster(directory, make_node, ["n4"], zones={"n4": "n3"})
    nodes = list(cluster.nodes.values())
    eventually(lambda: all(map(is_as_planned, nodes)), 120)
    fronts = request.getfixturevalue("proxies")
    for proxy in fronts:
        proxy.export(cluster.file, "--admin", f"127.0.0.1:{nodes[0].port('admin')}")
        proxy.start()
    (directory / "fronts.pem").write_text("".join(proxy.cert.read_text() for proxy in fronts))
    play(app, nodes, "zone", NODE_EXTRA_CA_CERTS=str(directory / "fronts.pem"),
         FRONTS=json.dumps([f"https://localhost:{proxy.port}" for proxy in fronts]))


@pytest.mark.long
def test_a_spare_and_a_limit_of_one_connection(app, directory, make_node):
    cluster = start_cluster(directory, make_node, DOWNPOUR_ROOM_CONNECTIONS_PER_USER="1")
    play(app, list(cluster.nodes.values()), "one-connection")


@pytest.mark.long
def test_phones_on_a_frozen_node_grab_an_announced_rain(app, directory, make_node):
    play(app, list(start_cluster(directory, make_node).nodes.values()), "failure", "freeze", 50)


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("front", [None, "nginx", "haproxy"])
def test_a_dead_nodes_phones_spread_over_eleven_others(app, directory, make_node, request, front):
    cluster = start_cluster(directory, make_node, [f"n{number}" for number in range(4, 13)])
    nodes, env = list(cluster.nodes.values()), {}
    eventually(lambda: all(map(is_as_planned, nodes)), 120)
    # They choose their ports only now that the nodes have theirs.
    for proxy in request.getfixturevalue("proxies"):
        if front == proxy.PROGRAM:
            proxy.export(cluster.file, "--admin", f"127.0.0.1:{nodes[0].port('admin')}")
            proxy.start()
            env = {"FRONT": f"https://localhost:{proxy.port}",
                   "NODE_EXTRA_CA_CERTS": str(proxy.cert)}
    play(app, nodes, "failure", "kill", 300, **env)
