"""The image and the Compose file under Debian's Docker, in the guest of docker_guest.py."""

import contextlib
import json
import re
import shutil

import pytest

import quick_packages
from docker_guest import DockerGuest
from node import ROOT
from remote_shell import script_with
from sandbox import needs_root
from servers import MissingTool
from test_manual import MANUAL
from tokens import user_token

pytestmark = [pytest.mark.long, pytest.mark.load, needs_root]

INSTALL = MANUAL / "start/Install.md"
# Docker passes this to every container. Nothing listens there, so a call through it fails.
PROXIES = json.dumps({"proxies": {"default": {"httpProxy": "http://127.0.0.1:9"}}})


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return quick_packages.current("image", tmp_path_factory.mktemp("image"))


@contextlib.contextmanager
def guest_with(image, directory):
    with contextlib.closing(DockerGuest(directory)) as guest:
        shutil.copy(image, guest.files / "downpour.docker.tar.gz")
        yield guest
    shutil.rmtree(directory)


def until(guest, command):
    """Repeats a command until it succeeds, for five minutes of the guest's time."""
    return guest.output(f"""(
        deadline=$((SECONDS + 300))
        until result=$({command}); do
            ((SECONDS < deadline)) || {{ echo "$result"; exit 1; }}
            sleep 2
        done
        echo "$result")""")


class TestContainers:
    @pytest.fixture(scope="class")
    def guest(self, image, tmp_path_factory):
        with guest_with(image, tmp_path_factory.mktemp("guest")) as guest:
            guest.start(processors=2)
            guest.output("docker load -i /downpour.docker.tar.gz")
            guest.output(f"mkdir -p .docker && echo '{PROXIES}' >.docker/config.json")
            yield guest

    @pytest.fixture(autouse=True)
    def no_containers_left(self, guest):
        yield
        guest.output("docker ps --all --quiet | xargs -r docker rm --force --volumes")

    def start(self, guest, options=""):
        """Returns the metrics of a new container `node`, which uses the guest's network."""
        guest.output(f"""docker run -d --name node --network host {options} \\
            -e DOWNPOUR_CORES=auto -e DOWNPOUR_INSECURE=true -e DOWNPOUR_DRAIN=0s \\
            -e DOWNPOUR_SEGMENT_BYTES=2097152 --health-timeout 1m --health-interval 20s downpour""")
        until(guest, "curl -fs http://127.0.0.1:7603/readyz")
        return guest.output("curl -fsS http://127.0.0.1:7603/metrics")

    @pytest.mark.parametrize("options, loops", [("", 2), ("--cpus 1.5 --memory 1000m", 1)])
    def test_a_node_keeps_to_the_limits_of_its_container(self, guest, options, loops):
        metrics = self.start(guest, options)
        assert len(set(re.findall(r'core="(\d+)"', metrics))) == loops
        limit = float(re.search(r"(?m)^downpour_memory_limit_bytes\S* (\S+)", metrics)[1])
        memory_kib = int(re.search(r"MemTotal: *(\d+)", guest.output("cat /proc/meminfo"))[1])
        assert limit == pytest.approx(0.8 * (1000 << 20 if options else memory_kib << 10), abs=8)

    def test_a_node_is_healthy_behind_a_proxy_shows_local_times_and_stops_cleanly(self, guest):
        self.start(guest, "-e TZ=Asia/Shanghai")
        assert "http_proxy=" in guest.output("docker inspect --format '{{.Config.Env}}' node")
        until(guest, "docker inspect --format '{{.State.Health.Status}}' node | grep -x healthy")

        inside = "docker exec node downpour"
        guest.output(f"{inside} rain create r --amount 100 --count 1 --opens 2099-01-01T12:00:00Z")
        assert "2099-01-01T20:00:00+08:00" in guest.output(f"{inside} rain show r")
        guest.output(f"{inside} timer set t CRON '0 9 * * *' ZONE Asia/Kolkata")
        shown = guest.output(f"{inside} timer info t")
        due_ms = [int(number) for number in re.findall(r"\b\d{13}\b", shown)]
        assert any(ms % 86_400_000 == 3.5 * 3_600_000 for ms in due_ms), shown

        assert guest.output("docker stop --time 180 node >/dev/null; docker wait node") == "0\n"

    def test_the_commands_of_the_java_test_node_publish_ports_and_leave_nothing(self, guest):
        guest.output("""DOWNPOUR_CORES=1 DOWNPOUR_SHARDS=4 \\
            DOWNPOUR_TOKEN_KEY=$(openssl rand -hex 18) \\
            docker run --rm --name downpour-test-1 -p 127.0.0.1::7600 -p 127.0.0.1::7601 \\
            -e DOWNPOUR_CORES -e DOWNPOUR_SHARDS -e DOWNPOUR_TOKEN_KEY downpour:latest \\
            node --insecure --http=0.0.0.0:7600 --resp=0.0.0.0:7601 &>/run/client.log &""")
        listed = until(guest, "docker port downpour-test-1 | grep .")
        ports = dict(re.findall(r"(?m)^(\d+)/tcp -> 127\.0\.0\.1:(\d+)$", listed))
        assert set(ports) == {"7600", "7601"}, listed
        until(guest, f"curl -fs http://127.0.0.1:{ports['7600']}/readyz")
        assert guest.output(f"(exec 3<>/dev/tcp/127.0.0.1/{ports['7601']}; "
                            "printf 'PING\\r\\n' >&3; head -n 1 <&3)") == "+PONG\r\n"
        guest.output("kill -KILL $! && docker rm -f -v downpour-test-1")
        assert guest.output("docker ps --all --quiet; docker volume ls --quiet") == ""

    def test_sigterm_ends_a_node_that_is_still_starting(self, guest):
        # It waits for its topology, which it reads from a pipe.
        guest.output("""mkfifo -m 666 /run/topology && docker run -d --name node --no-healthcheck \\
            -v /run/topology:/topology.yaml downpour node --topology /topology.yaml --name n1""")
        guest.output("exec {pipe}>/run/topology")
        ended = guest.output("docker stop --time 60 node >/dev/null; docker wait node")
        guest.output("exec {pipe}>&-")
        assert ended == "143\n"


def test_compose_keeps_a_rain_through_a_killed_node_and_a_new_start(image, tmp_path):
    plugin = shutil.which("docker-compose")
    if not plugin:
        raise MissingTool("docker-compose 2 is not on the PATH; ./Tests/run --long installs it")
    with guest_with(image, tmp_path / "guest") as guest:
        (guest.files / "root/.docker/cli-plugins").mkdir(parents=True)
        shutil.copy(plugin, guest.files / "root/.docker/cli-plugins")
        (guest.files / "root/.docker/config.json").write_text(PROXIES)
        shutil.copytree(ROOT / "topology/deploy", guest.files / "root/topology/deploy",
                        ignore=shutil.ignore_patterns(".env", "tls"))
        guest.add_servers()
        guest.start(processors=1)
        guest.output("docker load -i /downpour.docker.tar.gz")
        compose = (ROOT / "topology/deploy/compose/compose.yaml").read_text()
        guest.stand_in_for(re.findall(r"image: (docker\.io/\S+)", compose))

        *commands, last = script_with(INSTALL, "make-secrets").splitlines()
        for command in commands:
            guest.output(command)
        wins = {42: json.loads(guest.output(last))}
        assert wins[42]["outcome"] == "granted"
        users = range(1, 9)
        key = guest.output("sed -n s/^DOWNPOUR_TOKEN_KEY=//p .env").strip()

        def grab(user):
            token = user_token(user, key, seconds=3600)
            return json.loads(until(guest, f"""curl -fsS --cacert tls/downpour.pem -X POST \\
                --oauth2-bearer {token} https://localhost:8443/v1/rains/new-year/grab"""))

        wins |= {user: grab(user) for user in users[:3]}
        guest.output("docker compose kill n2")
        wins |= {user: grab(user) for user in users[3:]}
        assert {win["outcome"] for win in wins.values()} == {"granted"}

        guest.output("docker compose down")
        assert guest.output("docker ps --all --quiet") == ""
        guest.output("docker compose up --wait")
        until(guest, "n1 cluster status --admin n1:7603")
        for user, win in wins.items():
            assert grab(user)["amount"] == win["amount"]
        audit = json.loads(until(guest, "n1 audit --json --admin n1:7603"))
        assert audit["clean"] is True and audit["claims"] == len(wins)
        until(guest, f"""docker compose exec -T mariadb-replica \\
            mariadb -N -e 'SELECT count(*) FROM claims' downpour | grep -x {len(wins)}""")

        published = set(re.findall(r"(\S+):\d+->", guest.output("docker ps --format {{.Ports}}")))
        assert published == {"127.0.0.1"}
        assert guest.output(". ./.env; curl -fsS --oauth2-bearer $DOWNPOUR_ADMIN_READ_TOKEN "
                            "http://127.0.0.1:7603/metrics | grep -c ^downpour_") != "0\n"
