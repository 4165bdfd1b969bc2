"""The faults that a show suffers."""

import contextlib
import json
import re
import shutil
import signal
import threading
import time
from random import Random

from chaos_client import BROKEN
from chaos_show import Show, expect
from chaos_site import PATIENCE_SECONDS, TEMPORARY, Result
from node import downpour
from servers import Server
from test_cluster_links import dropping


class Fault:
    """`begin` and `end` never wait for the cluster, which the other fault may have stopped."""

    # Whether it takes copies of shards away, so that a second fault can hit the last copy.
    takes_copies = False

    def __init__(self, show: Show, name: str, random: Random) -> None:
        self.show, self.site, self.random = show, show.site, random
        self.name, self.node = name, show.site.nodes[name]

    def __str__(self) -> str:
        return type(self).__name__

    def begin(self) -> None:
        raise NotImplementedError

    def end(self) -> None:
        """Takes the cause away, if that lasts."""

    def finish(self) -> None:
        """Completes an operator's work, once both faults have ended."""


class NodeFault(Fault):
    """A lasting fault of one node, during which the others must serve every shard."""

    takes_copies = True

    def __str__(self) -> str:
        return f"{type(self).__name__} of {self.name}"

    def check_effect(self) -> None:
        """Passes once the fault has reached the node."""


class Kill(NodeFault):
    def begin(self) -> None:
        self.site.kill(self.name)

    def end(self) -> None:
        self.site.launch(self.name)


class EmptyDisk(Kill):
    def begin(self) -> None:
        super().begin()
        shutil.rmtree(self.node.data)


class Stop(NodeFault):
    def begin(self) -> None:
        # A process that has only just started has no signal handler yet.
        self.codes = (0,) if self.node.ready_path.exists() else (0, -signal.SIGTERM)
        self.site.running.remove(self.name)
        self.node.signal(signal.SIGTERM)

    def check_effect(self) -> None:
        expect(not self.node.alive(), f"{self.name} still runs")

    def end(self) -> None:
        assert self.node.wait(PATIENCE_SECONDS) in self.codes, self.node.log_tail()
        self.site.launch(self.name)


class OtherCores(NodeFault):
    """The node is killed or stopped, and comes back with another number of event loops."""

    def begin(self) -> None:
        self.outage = self.random.choice([Kill, Stop])(self.show, self.name, self.random)
        self.outage.begin()

    def end(self) -> None:
        cores = self.site.cores
        cores[self.name] = self.random.choice([n for n in (1, 2, 3) if n != cores[self.name]])
        self.outage.end()


class Pause(NodeFault):
    def begin(self) -> None:
        self.node.signal(signal.SIGSTOP)

    def end(self) -> None:
        self.node.signal(signal.SIGCONT)


class FullDisk(NodeFault):
    def begin(self) -> None:
        self.filler, self.freed = self.site.fill_disk(self.name), threading.Event()
        self.filling = self.show.threads.submit(self._keep_full)

    def check_effect(self) -> None:
        expect(self._is_noticed(), f"the journal of {self.name} still has room")

    def end(self) -> None:
        self.freed.set()
        self.filling.result()
        self.filler.unlink()

    def _is_noticed(self) -> bool:
        metrics = self.site.get(self.name, "/metrics", timeout=2).body
        return bool(re.search(rb"^downpour_journal_full\S* 1", metrics, re.M))

    def _keep_full(self) -> None:
        """A journal's files are allocated in advance, so large events use them up."""
        ballast = [("ROOM.PUBLISH", f"ballast-{number}", "-", json.dumps("x" * 4000))
                   for number in range(64)]
        while not self.freed.wait(0.3) and not self.show.ending.is_set():
            with contextlib.suppress(*BROKEN):
                # A starting node frees its reserve, and needs that space.
                if self.node.ready_path.exists() and not self._is_noticed():
                    self.site.fill_disk(self.name)
                    self.show.client.pipeline(self.name, ballast, timeout=2)


class CutFromPeers(NodeFault):
    """Clients and the database still reach the node, as with a wrong security group."""

    def begin(self) -> None:
        self.firewall, middle = contextlib.ExitStack(), self.site.network.middle
        self.firewall.enter_context(dropping(
            self.site, self.name, f"ip saddr != {middle} ip daddr != {middle}",
            hooks=("input", "output")))

    def end(self) -> None:
        self.firewall.close()


class CutFromAll(NodeFault):
    def begin(self) -> None:
        self.site.network.cut(self.name)

    def end(self) -> None:
        self.site.network.heal(self.name)


class Blackout(Fault):
    """All nodes crash, and start again at once. A node that was down stays down."""

    takes_copies = True

    def begin(self) -> None:
        names = sorted(self.site.running)
        self.site.kill(*names)
        for name in names:
            self.site.launch(name)


class DatabaseRestart(Fault):
    def begin(self) -> None:
        self.site.maria.kill()

    def end(self) -> None:
        self.site.maria.start(creates_account=False)


class DatabaseReadOnly(Fault):
    def begin(self) -> None:
        self.site.maria.sql("SET GLOBAL read_only = 1")

    def end(self) -> None:
        self.site.maria.sql("SET GLOBAL read_only = 0")


class DatabaseLock(Fault):
    """A backup holds the global read lock."""

    def begin(self) -> None:
        self.backup = self.site.maria.hold("FLUSH TABLES WITH READ LOCK")

    def end(self) -> None:
        self.backup.communicate()


class DatabaseWrites(Fault):
    """Triggers make the writes of the arbiter fail or crawl. Reads work as usual."""

    BODY: str
    TABLES = ("arbiter_cluster", "arbiter_configurations")

    def begin(self) -> None:
        for table in self.TABLES:
            self.site.maria.sql(
                f"CREATE TRIGGER sick_{table} BEFORE UPDATE ON {table} FOR EACH ROW {self.BODY}",
                "dp")

    def end(self) -> None:
        for table in self.TABLES:
            self.site.maria.sql(f"DROP TRIGGER sick_{table}", "dp")


class DatabaseFull(DatabaseWrites):
    BODY = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = 'The table is full'"


class DatabaseDenied(DatabaseWrites):
    BODY = "SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = 1142, MESSAGE_TEXT = 'UPDATE command denied'"


class DatabaseSlow(DatabaseWrites):
    BODY = "SET @slept = SLEEP(0.04)"


class Hang(Fault):
    """Servers keep their connections and do not reply. When they wake, they run what was sent."""

    # The arbiter's calls give up after some seconds, and the writers' after 30.
    LEAST_SECONDS = (0, 12, 35)

    def servers(self) -> list[Server]:
        raise NotImplementedError

    def begin(self) -> None:
        self.earliest_end = time.monotonic() + self.random.choice(self.LEAST_SECONDS)
        for server in self.servers():
            server.pause()

    def end(self) -> None:
        time.sleep(max(0, self.earliest_end - time.monotonic()))
        for server in self.servers():
            server.resume()


class DatabaseHang(Hang):
    def servers(self) -> list[Server]:
        return [self.site.maria]


class RedisHang(Hang):
    def servers(self) -> list[Server]:
        return [self.site.redis]


class EtcdHang(Hang):
    def servers(self) -> list[Server]:
        assert self.site.etcd, "the arbiter is not in etcd"
        return list(self.site.etcd.members)


class Task(Fault):
    """A command that runs beside the other fault. If it says to try later, it is repeated."""

    def command(self) -> Result:
        raise NotImplementedError

    def begin(self) -> None:
        self.attempt = self.show.threads.submit(self.command)

    def finish(self) -> None:
        def succeeded() -> None:
            expect(self.attempt.done(), "the command still runs")
            result = self.attempt.result()
            assert result.returncode in (0, *TEMPORARY), result
            if result.returncode:
                self.site.note(f"{self} is repeated after: {result.stderr.strip()}")
                self.attempt = self.show.threads.submit(self.command)
            expect(result.returncode == 0, result)
        self.show.wait(str(self), succeeded)


class Backup(Task):
    def command(self) -> Result:
        return self.site.operate("backup", self.site.directory / "backup")

    def finish(self) -> None:
        super().finish()
        folder = self.site.directory / "backup"
        result = downpour("backup", "verify", folder, timeout=PATIENCE_SECONDS)
        assert result.returncode == 0, result.stdout + result.stderr
        shutil.rmtree(folder)


class TopologyChange(Task):
    def command(self, *options: str) -> Result:
        with self.site.applying:
            return self.site.operate(
                "topology", "apply", self.site.topology_of(self.site.members[0]), "--no-wait",
                "--join-timeout", PATIENCE_SECONDS // 2, *options)

    def finish(self) -> None:
        def settled() -> None:
            result = self.site.operate("topology", "status")
            if "--ignore-freeze" in result.stderr:
                self.site.note("status offers --ignore-freeze")
                applied = self.command("--ignore-freeze")
                assert applied.returncode in (0, *TEMPORARY), applied
            expect(result.returncode == 0, result)
        super().finish()
        self.show.wait("the moves of shards", settled, pause=1)


class Grow(TopologyChange):
    def begin(self) -> None:
        self.site.launch(self.site.add())
        super().begin()


class Shrink(TopologyChange):
    def begin(self) -> None:
        self.site.set_members([name for name in self.site.members if name != self.name])
        super().begin()

    def finish(self) -> None:
        super().finish()
        self.site.running.remove(self.name)
        assert self.node.stop(PATIENCE_SECONDS) == 0, self.node.log_tail()
