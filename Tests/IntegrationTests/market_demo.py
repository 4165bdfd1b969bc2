"""Starts `downpour market demo`."""

import json
import subprocess
from pathlib import Path

from market import COMMAND, Market, User
from node import BINARY, _die_with_parent, clean_environment, eventually


class Demo(Market):
    """Its temporary files are in `directory`/tmp. `ready` has the fields of its ready file."""

    def __init__(self, directory, *options, http="127.0.0.1:0", env=None):
        self.directory = Path(directory)
        self.log_path, self.ready_path = (
            self.directory / "demo.log",
            self.directory / "demo-ready.json",
        )
        self.temporary = self.directory / "tmp"
        self.temporary.mkdir(parents=True, exist_ok=True)
        self.arguments = [
            *COMMAND,
            "demo",
            "--http",
            http,
            "--ready-file",
            self.ready_path,
            *options,
        ]
        self.variables = {
            "DOWNPOUR_BINARY": str(BINARY),
            "TMPDIR": str(self.temporary),
            **(env or {}),
        }
        self.process = self.port = self.ready = self._operator = None

    def launch(self):
        self.ready_path.unlink(missing_ok=True)
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                self.arguments,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=clean_environment(self.variables),
                preexec_fn=_die_with_parent,
            )
        return self

    def start(self):
        self.launch()
        eventually(lambda: self.ready_path.exists() or not self.alive(), 60, "the ready file")
        assert self.alive(), f"the demo ended with {self.process.returncode}:\n{self.log_tail()}"
        self.ready = json.loads(self.ready_path.read_text())
        self.port = int(self.ready["http"].rsplit(":", 1)[1])
        return self

    def user(self, seller=False, **fields):
        """The demo replies with the code that verifies an address."""
        user = super().user(seller, verified=False, **fields)
        self.guest.post("/v1/verifications", user.post("/v1/me/verification"))
        # The new token tells the edge that the account is verified.
        refresh = {"refreshToken": user.session["refreshToken"]}
        return User(self, self.guest.post("/v1/sessions/refresh", refresh))

    def approve_goods(self):
        """Approves the products that wait for review, once there is one that is held back."""
        def held():
            queue = self.operator.get("/v1/product-reviews", limit=100)["items"]
            return [one for one in queue if one["state"] == "pending"]

        eventually(held, what="a product in review")
        for one in held():
            revision = one["review"]["revision"]
            self.operator.post(f"/v1/products/{one['id']}/approval", {"revision": revision})

    def credentials(self, role):
        return {"email": self.ready[f"{role}Email"], "password": self.ready[f"{role}Password"]}

    def sign_in(self, role):
        return User(self, self.guest.post("/v1/sessions", self.credentials(role)))

    @property
    def operator(self):
        self._operator = self._operator or self.sign_in("operator")
        return self._operator
