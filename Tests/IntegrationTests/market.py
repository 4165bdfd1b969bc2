"""Starts copies of the market beside a real node, and calls them as users."""

import http.client
import itertools
import json
import os
import signal
import sqlite3
import subprocess
import time
from contextlib import closing
from pathlib import Path
from urllib.parse import urlencode

from node import BINARY, Response, _die_with_parent, clean_environment, eventually

# DOWNPOUR_MARKET_BINARY names a `downpour-market` to test instead of `downpour market`.
_OWN = os.environ.get("DOWNPOUR_MARKET_BINARY")
COMMAND = [_OWN] if _OWN else [BINARY, "market"]
TOKEN_KEY = "the-token-key-of-the-market-tests"
PASSWORD = "correct horse"
HOUR_MS = 3_600_000
DAY_MS = 24 * HOUR_MS
CAR = {
    "title": "宝马 325Li 2021 M Sport",
    "description": "One owner. 全程4S店保养。",
    "brand": "宝马",
    "series": "3系",
    "model": "325Li",
    "city": "杭州",
    "price": 20_000_000,
    "newPrice": 34_000_000,
    "km": 30_000,
    "months": 36,
    "inspection": [0, 1, 0, 0, 0, 0],
    "retention": 3_000,
}
TAGS = ["轿车", "豪华", "自动挡"]
_numbers = itertools.count(1)


class Market:
    """One copy. Copies with the same directory share the SQLite file and the clock.

    Settings are named without DOWNPOUR_MARKET_, in lower case."""

    def __init__(self, directory, node, name="market", **settings):
        self.directory, self.node = Path(directory), node
        self.log_path = self.directory / f"{name}.log"
        self.ready_path = self.directory / f"{name}.json"
        self.clock_path = self.directory / "clock"
        self.database_path = self.directory / "market.sqlite"
        self.settings = {
            "database_url": f"sqlite:{self.database_path}",
            "edge": node.ready["resp"],
            "edge_admin_url": f"http://{node.ready['admin']}",
            "edge_admin_token": "a-node-without-tokens-takes-any",
            "clock_offset_path": self.clock_path,
            "password_cost": 10,
            "sign_in_rate": 1_000_000,
            "lease_seconds": 2,
            **settings,
        }
        self.variables = {"DOWNPOUR_TOKEN_KEY": TOKEN_KEY}
        self.process = self.port = self._operator = None

    def environment(self):
        own = {
            f"DOWNPOUR_MARKET_{name.upper()}": str(value)
            for name, value in self.settings.items()
            if value is not None
        }
        folders = dict.fromkeys(["TMPDIR", "STATE_DIRECTORY"], str(self.directory))
        return clean_environment({**folders, **self.variables, **own})

    def start(self):
        return self.launch().wait_until_ready()

    def launch(self):
        """Starts it, on the port that it had before if any."""
        self.directory.mkdir(parents=True, exist_ok=True)
        self.ready_path.unlink(missing_ok=True)
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [
                    *COMMAND,
                    "serve",
                    "--http",
                    f"127.0.0.1:{self.port or 0}",
                    "--ready-file",
                    self.ready_path,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=self.environment(),
                preexec_fn=_die_with_parent,
            )
        return self

    def wait_until_ready(self):
        # OceanBase needs most of a minute to create the tables.
        eventually(lambda: self.ready_path.exists() or not self.alive(), 180, "the ready file")
        assert self.alive(), f"the market ended with {self.process.returncode}:\n{self.log_tail()}"
        self.port = int(json.loads(self.ready_path.read_text())["http"].rsplit(":", 1)[1])
        return self

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(30)

    def kill(self):
        if self.alive():
            self.process.kill()
            self.process.wait()

    def log_tail(self, characters=4000):
        return (
            self.log_path.read_text(errors="replace")[-characters:]
            if self.log_path.exists()
            else ""
        )

    @property
    def url(self):
        return f"http://127.0.0.1:{self.port}"

    def command(self, *arguments):
        """Runs a subcommand with this copy's settings."""
        return subprocess.run(
            [*COMMAND, *map(str, arguments)],
            env=self.environment(),
            capture_output=True,
            text=True,
            timeout=120,
        )

    def now(self):
        return int(time.time() * 1000) + (
            int(self.clock_path.read_text()) if self.clock_path.exists() else 0
        )

    def set_clock(self, ms):
        """Moves the clock of all copies to this time, from which it runs on."""
        written = self.clock_path.with_suffix(".new")
        written.write_text(str(ms - int(time.time() * 1000)))
        written.replace(self.clock_path)

    def sql(self, text, *values):
        """Runs a statement on the SQLite file."""
        with closing(sqlite3.connect(self.database_path, timeout=20)) as database, database:
            return database.execute(text, values).fetchall()

    @property
    def guest(self):
        return User(self)

    def user(self, seller=False, verified=True, **fields):
        """A new account, signed in. Unless told otherwise, an operator has verified it."""
        body = {
            "email": f"user{next(_numbers)}@example.com",
            "password": PASSWORD,
            "name": "Ann",
            "seller": seller,
            **fields,
        }
        user = User(self, self.guest.post("/v1/accounts", body))
        return self.verify(user) if verified else user

    def verify(self, user, operator=None):
        """Returns the user with a new token, since only that says that the account is verified."""
        (operator or self.operator).put(f"/v1/accounts/{user.id}/verification")
        body = {"refreshToken": user.session["refreshToken"]}
        return User(self, self.guest.post("/v1/sessions/refresh", body))

    def new_operator(self):
        user = self.user(verified=False)
        result = self.command("operator", user.email)
        assert result.returncode == 0, result.stderr
        return self.verify(user, operator=user)

    @property
    def operator(self):
        if self._operator is None:
            self._operator = self.new_operator()
        return self._operator

    def publish(self, seller=None, tags=TAGS, **fields):
        """A published listing: CAR with these fields changed."""
        listing = (seller or self.user(seller=True)).post("/v1/listings", {**CAR, **fields})
        return self.operator.post(
            f"/v1/listings/{listing['id']}/approval", {"version": 1, "tags": tags}
        )

    def add_names(self, kind, *names):
        """Adds brands, cities or tags to the lists, from which listings must take theirs."""
        for name in names:
            self.operator.put(f"/v1/lists/{kind}", {"name": name})

    def product(self, seller, fields):
        """A product that an operator has approved."""
        product = seller.post("/v1/products", fields)
        return self.operator.post(f"/v1/products/{product['id']}/approval", {"revision": 1})


class User:
    """`get`, `post`, `put` and `delete` expect success and return the JSON; `request`
    returns any reply."""

    def __init__(self, market, session=None):
        self.market, self.session = market, session
        self.token = session and session["accessToken"]
        self.id = session and session["account"]["id"]
        self.email = session and session["account"]["email"]

    def at(self, market):
        """The same user at another copy."""
        return User(market, self.session)

    def request(self, method, path, body=None, headers=None, **query):
        headers = dict(headers or {})
        if self.token:
            headers.setdefault("Authorization", f"Bearer {self.token}")
        if body is not None:
            headers.setdefault("Content-Type", "application/json")
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        with closing(
            http.client.HTTPConnection("127.0.0.1", self.market.port, timeout=30)
        ) as connection:
            connection.request(
                method, path + (f"?{urlencode(query)}" if query else ""), body, headers
            )
            return Response(connection.getresponse())

    def expect(self, method, path, body=None, headers=None, **query):
        reply = self.request(method, path, body, headers, **query)
        assert reply.status < 300, f"{method} {path}: {reply.status} {reply.body.decode()}"
        return reply.json() if reply.body else None

    def get(self, path, **query):
        return self.expect("GET", path, **query)

    def post(self, path, body=None, headers=None):
        return self.expect("POST", path, body, headers)

    def put(self, path, body=None):
        return self.expect("PUT", path, body)

    def delete(self, path):
        return self.expect("DELETE", path)

    def problem(self, method, path, body=None, headers=None, **query):
        """Expects a problem, and returns its status and the field that it names."""
        reply = self.request(method, path, body, headers, **query)
        assert reply.headers["Content-Type"] == "application/problem+json", (
            reply.status,
            reply.body,
        )
        return reply.status, reply.json().get("field")
