"""The ways into a cluster. Each door says which commands it offers, and sends one.

A command is named as in RESP, or else as its door names it. Its arguments are named as RESP
declares them. A door returns its reply as text, whether or not that is an error.
"""

import base64
import functools
import json
import re
import subprocess
from pathlib import Path
from typing import Any
from urllib.parse import quote

import yaml

import tokens
import wallets
from market import TOKEN_KEY, Market, User
from node import BINARY, Node, downpour, eventually
from raw_websocket import Ended
from resp import Failure
from viewer import Refused, Viewer

Given = dict[str, Any]
SOURCES = Path(__file__).parents[2] / "Sources"
ADMIN_TOKEN, PASSWORD = "the-admin-token-of-the-table-of-doors", "a long password of staff"
STAFF = {"op": "operator", "fay": "finance,campaigns"}
PROVIDERS = '{"demo": {"format": "demo", "url": "http://127.0.0.1"}}'
LARGEST_TRANSFER = 1_000_000


@functools.cache
def declarations() -> dict[str, Any]:
    return {command["name"]: command for command in json.loads(downpour("declarations").stdout)}


@functools.cache
def names() -> dict[str, str]:
    """The commands' names in RESP, by their identifiers in clients and in OpenAPI."""
    return {command["identifier"]: name for name, command in declarations().items()}


def words(command: str, given: Given) -> list[Any]:
    """The command's arguments in RESP. Those that it does not declare come last, as options."""
    found, rest = [], dict(given)
    for argument in declarations()[command]["arguments"]:
        if argument["name"] in rest:
            keyword = [argument["name"]] if argument["form"] in ("keyword", "option") else []
            found += [*keyword, rest.pop(argument["name"])]
    return found + [word for pair in rest.items() for word in pair]


class Site:
    """One node with accounts and providers, and the shop beside it."""

    def __init__(self, directory: Path, make_node: Any) -> None:
        self.directory = directory
        accounts = "".join(
            subprocess.check_output([BINARY, "account", name, "--roles", role, "--limit", "none"],
                                    input=PASSWORD, text=True) for name, role in STAFF.items())
        self.node: Node = make_node(
            "--cores", 1, "--shards", 4, "--largest-transfer", LARGEST_TRANSFER, env={
                "DOWNPOUR_TOKEN_KEY": TOKEN_KEY, "DOWNPOUR_ADMIN_TOKEN": ADMIN_TOKEN,
                "DOWNPOUR_ADMIN_ACCOUNTS": accounts,
                "DOWNPOUR_PAYMENT_SECRETS": f"acme:{wallets.SECRET}",
                "DOWNPOUR_PAYMENT_PROVIDERS": PROVIDERS,
            }).start()
        self.shop = Market(directory, self.node, edge_admin_token=ADMIN_TOKEN).start()
        self.operations = functools.cache(self.read_operations)
        self.session = functools.cache(self.sign_in)
        self.connection = self.node.resp()
        self.connection.call("HELLO", 3)
        self.doors = {
            "resp": RESP(self), "admin": Admin(self), "console": Console(self),
            "cli": CommandLine(self), "file": PoolFile(self), "http": PhoneHTTP(self),
            "ws": PhoneSocket(self), "callback": Callback(self), "shop": Shop(self)}

    def __call__(self, line: str) -> Any:
        """Sends a back end's command, which must succeed."""
        return self.connection.call(*line.split())

    def fund(self, wallet: str, fen: int = 1_000) -> None:
        self(f"WALLET.TRANSFER external:bank {wallet} {fen} fund-{wallet}")
        eventually(lambda: self(f"WALLET.INFO {wallet}")["balance"])

    def read_operations(self, document: str) -> dict[str, tuple[str, str, str]]:
        """By command: the method, the path and the text of an operation in OpenAPI."""
        reply = self.node.request("GET", document, listener="admin")
        paths = yaml.load(reply.body, getattr(yaml, "CSafeLoader", yaml.SafeLoader))["paths"]
        return {
            names().get(one["operationId"], one["operationId"]): (method.upper(), path, str(one))
            for path, methods in paths.items() for method, one in methods.items()}

    def sign_in(self, person: str) -> str:
        basic = base64.b64encode(f"{person}:{PASSWORD}".encode()).decode()
        headers = {"Authorization": "Basic " + basic}
        return self.node.request("POST", "/v1/session", headers, listener="admin").json()["token"]

    @functools.cached_property
    def host(self) -> User:
        """A seller whom the shop has approved as a host."""
        host = self.shop.user(seller=True)
        host.put("/v1/me/host", {"introduction": "Tea"})
        self.shop.operator.post(f"/v1/hosts/{host.id}/approval")
        self.fund(f"user:{host.id}", 100_000)
        return host

    @functools.cached_property
    def show(self) -> Given:
        """That host's live show."""
        show = self.host.post("/v1/shows", {"title": "Tea", "streamURL": "https://a.test/a.m3u8"})
        self.host.post(f"/v1/shows/{show['id']}/start")
        eventually(lambda: self(f"ROOM.INFO {show['room']}")["state"] == "live")
        return show


class Door:
    # False if a rule's cell must bring its own function, since the door has its own requests.
    takes_commands = True

    def __init__(self, site: Site) -> None:
        self.site = site

    def commands(self) -> set[str]:
        raise NotImplementedError

    def is_read(self, command: str) -> bool:
        return declarations().get(command, {}).get("retry") == "read"

    def send(self, command: str, given: Given) -> str:
        raise NotImplementedError


class RESP(Door):
    def commands(self) -> set[str]:
        return set(declarations())

    def send(self, command: str, given: Given) -> str:
        try:
            return str(self.site.connection.call(command, *words(command, given)))
        except Failure as failure:
            return failure.text


class Admin(Door):
    """The admin API with a token, which is a back end's."""

    document, listener = "/openapi.yaml", "admin"

    def commands(self) -> set[str]:
        return set(self.site.operations(self.document))

    def is_read(self, command: str) -> bool:
        return self.site.operations(self.document)[command][0] == "GET"

    def credentials(self, given: Given) -> dict[str, str]:
        return tokens.bearer(ADMIN_TOKEN)

    def send(self, command: str, given: Given) -> str:
        method, path, text = self.site.operations(self.document)[command]
        headers = self.credentials(given)
        # A path calls its first argument `id`, whatever RESP calls it.
        for key in re.findall(r"\{(\w+)}", path):
            value = given.pop(key if key in given else next(iter(given)))
            path = path.replace(f"{{{key}}}", quote(str(value)))
        if re.search("parameters/key|Idempotency-Key", text) and "request" in given:
            headers["Idempotency-Key"] = given.pop("request")
        if "n" in given:
            given["units"] = given.pop("n")
        reply = self.site.node.request(method, path, headers, given or None, self.listener)
        return f"{reply.status} {reply.body.decode()}"


class Console(Admin):
    """What the console's scripts send: the admin API, with a person's session."""

    def credentials(self, given: Given) -> dict[str, str]:
        return tokens.bearer(self.site.session(given.pop("person", "op")))


class CommandLine(Door):
    OTHER_NAMES = {
        "rain show": "RAIN.INFO", "stock show": "STOCK.INFO", "order show": "ORDER.INFO",
        "cart show": "CART.INFO", "rain replace": "rainReplace", "stock replace": "stockReplace",
        "room pause": "postShowsIdPause", "room resume": "postShowsIdResume"}

    @functools.cached_property
    def subcommands(self) -> dict[str, tuple[list[str], list[Given]]]:
        """By command: its words and its arguments. Other groups operate the cluster itself."""
        groups = {name.split(".")[0].lower() for name in declarations()} | {"pool"}
        root = json.loads(downpour("--experimental-dump-help").stdout)["command"]
        found = {}
        for group in (one for one in root["subcommands"] if one["commandName"] in groups):
            for one in group["subcommands"]:
                line = f"{group['commandName']} {one['commandName']}"
                name = line.upper().replace(" ", ".")
                name = name if name in declarations() else self.OTHER_NAMES.get(line, line)
                found[name] = line.split(), one["arguments"]
        return found

    def commands(self) -> set[str]:
        return set(self.subcommands)

    def run(self, *line: Any) -> str:
        done = downpour(*line, "--admin", self.site.node.ready["admin"],
                        env={"DOWNPOUR_ADMIN_TOKEN": ADMIN_TOKEN})
        return done.stdout + done.stderr

    def send(self, command: str, given: Given) -> str:
        line, arguments = self.subcommands[command]
        places = [one["valueName"] for one in arguments if one["kind"] == "positional"]
        if places == ["words"]:
            return self.run(*line, *words(command, given))
        if "n" in given:
            given["units"] = given.pop("n")
        values = [given.pop(name if name in given else next(iter(given))) for name in places]
        return self.run(*line, *values, *(f"--{key}={value}" for key, value in given.items()))


class PoolFile(CommandLine):
    FAMILIES = {"RAIN.CREATE": "rains", "STOCK.CREATE": "stock"}

    def commands(self) -> set[str]:
        return set(self.FAMILIES)

    def send(self, command: str, given: Given) -> str:
        file = self.site.directory / "pools.yaml"
        file.write_text(yaml.safe_dump({self.FAMILIES[command]: [given]}))
        return self.run("pool", "apply", file)


def phone_token(given: Given) -> str:
    """Takes from the arguments what a phone says in its token."""
    user = given.pop("host", None) or given.pop("user")
    claims = {"tags": given.pop("tags")} if "tags" in given else {}
    if "room" in given:
        claims["host"] = [given["room"]]
    return tokens.user_token(user, TOKEN_KEY, **claims)


class PhoneHTTP(Admin):
    document, listener = "/openapi-client.yaml", "http"

    def credentials(self, given: Given) -> dict[str, str]:
        return tokens.bearer(phone_token(given))


class PhoneSocket(Door):
    @functools.cached_property
    def methods(self) -> dict[str, str]:
        """From the manual's table, which is generated from their declarations."""
        page = (SOURCES / "Manual/reference/WebSocket.md").read_text()
        table = page.split("manual-commands: methods -->")[1].split("<!--")[0]
        return {method.upper() if method.upper() in declarations() else method: method
                for method in re.findall(r"^\| `([a-z.]+)`", table, re.MULTILINE)}

    def commands(self) -> set[str]:
        return set(self.methods)

    def send(self, command: str, given: Given) -> str:
        viewer = Viewer(self.site.node.port("http"))
        try:
            viewer.call("connect", token=phone_token(given))
            if "request" in given:
                given["key"] = given.pop("request")
            return json.dumps(viewer.rpc(self.methods[command], **given))
        except (Refused, Ended) as refusal:
            return str(refusal)
        finally:
            viewer.close()


class Callback(Door):
    """A provider's signed callback, which reports a payment."""

    def commands(self) -> set[str]:
        return {"ORDER.PAY"}

    def send(self, command: str, given: Given) -> str:
        reply = wallets.post_callback(self.site.node, given)
        return f"{reply.status} {reply.body.decode()}"


class Shop(Door):
    takes_commands = False
    # The Swift client's names for the commands that rains and SKUs share.
    SHARED = {"drawExtend": "EXTEND", "drawNow": "DRAW"} | {
        verb: verb.upper() for verb in ("warm", "pause", "resume", "close")}

    def commands(self) -> set[str]:
        """Those that its sources send."""
        text = "".join(path.read_text() for path in (SOURCES / "Market").rglob("*.swift")
                       if "Demo" not in path.parts)
        calls = set(re.findall(r"(?<![\w)\]])\.(\w+)\(", text))
        return {names()[call] for call in calls & set(names())} | {
            f"{family}.{self.SHARED[call]}"
            for call in calls & set(self.SHARED) for family in ("RAIN", "STOCK")}
