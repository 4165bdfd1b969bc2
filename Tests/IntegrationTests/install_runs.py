"""For tests of `live/install` under systemd: a show meanwhile, and runs that are killed."""

import base64
import hmac
import http.client
import itertools
import json
import ssl
import threading
import time
from typing import Self

from node import eventually
from systemd_site import Site
from test_deploy_guide import NGINX
from test_namespaces import inside

# Runs the command, and kills it with all its children in the first step that it has not yet been
# killed in. It ends with the exit status and the output of that run, or with 137.
KILL_ONCE = r"""(
setsid live/install --yes %s >run.log 2>&1 &
while kill -0 $! 2>/dev/null; do
    if sed -n 's/^  [0-9]*\. //p' run.log | grep -xFf - run.log | grep -m1 -vxFf killed >step; then
        sleep 0.$((RANDOM %% 4))
        kill -KILL -- -$!
        cat step >>killed
        break
    fi
    sleep 0.1
done
wait $!
status=$?
cat run.log
exit $status
)"""


def install_with_kills(site: Site, words: str = "") -> str:
    """Repeats the command until it succeeds. Returns the steps in which it was killed."""
    site.operator.output("echo >killed")
    for _ in range(50):
        status, printed, _ = site.run(KILL_ONCE % words)
        if status != 137:
            break
    assert status == 0 and "the machines match the folder" in printed, printed + site.logs()
    return site.operator.output("cat killed")


class Show:
    """New users grab through nginx, one after the other. Each retries as a phone does."""

    RAIN = "show"
    users = itertools.count(1_000_000)

    def __init__(self, site: Site) -> None:
        self.site = site
        # By user.
        self.amounts: dict[int, int] = {}
        self.failures: list[str] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.play)
        self.trust = ssl.create_default_context(cafile=site.files / "edge.pem")
        self.trust.check_hostname = False

    def __enter__(self) -> Self:
        self.site.operator.output(f"downpour rain create {self.RAIN} --amount 10000000 "
                                  "--count 100000 --admin 10.0.0.11:7603")
        self.read_key()
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()

    def read_key(self) -> None:
        self.key = self.site.operator.output('printf %s "$DOWNPOUR_TOKEN_KEY"').encode()

    def token(self, user: int) -> str:
        def encoded(data: bytes) -> bytes:
            return base64.urlsafe_b64encode(data).rstrip(b"=")

        now = int(time.time())
        parts = [{"alg": "HS256"}, {"sub": str(user), "iat": now, "exp": now + 600}]
        signed = b".".join(encoded(json.dumps(part).encode()) for part in parts)
        return (signed + b"." + encoded(hmac.digest(self.key, signed, "sha256"))).decode()

    def grab(self, user: int) -> int:
        connection = http.client.HTTPSConnection(NGINX, timeout=30, context=self.trust)
        try:
            connection.request("POST", f"/v1/rains/{self.RAIN}/grab",
                               headers={"Authorization": f"Bearer {self.token(user)}"})
            reply = connection.getresponse()
            body = reply.read()
        finally:
            connection.close()
        if reply.status in (429, 502, 503, 504):
            raise ConnectionError(body)
        assert reply.status == 200, body
        return int(json.loads(body)["amount"])

    def play(self) -> None:
        with inside(self.site.operator.space):
            while not self.is_over.wait(0.2):
                user = next(self.users)
                for _ in range(600):
                    try:
                        self.amounts[user] = self.grab(user)
                    except (OSError, http.client.HTTPException):
                        if not self.is_over.wait(0.2):
                            continue
                    except (AssertionError, KeyError) as error:
                        self.failures.append(f"{user}: {error!r}")
                    break
                else:
                    self.failures.append(f"{user}: no reply")

    def stored(self, database: str = "downpour") -> dict[int, int]:
        query = f"SELECT user, amount FROM v1_claims WHERE pool = '{self.RAIN}'"
        rows = self.site.database.output(f'mariadb -N -e "{query}" {database}').splitlines()
        return {int(user): int(fen) for user, fen in map(str.split, rows)}

    def check(self) -> None:
        """Users still win, none was rejected, and the database has every win."""
        count = len(self.amounts)
        eventually(lambda: len(self.amounts) > count + 5 or self.failures, 120, "further wins")
        assert self.failures == []
        told = dict(self.amounts)
        eventually(lambda: told.items() <= self.stored().items(), 120, "all wins in the database")
