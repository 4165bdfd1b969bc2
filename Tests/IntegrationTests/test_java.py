"""The Java client, built with the JDK alone. Its tests are the programs in Tests/JavaClient."""

import re
import socket
import subprocess
import sys
import zipfile
from functools import cache
from pathlib import Path

import pytest

from cluster import Cluster
from jdks import CLIENT, EXAMPLE, JDK, built_jars, compile_shop, run
from node import BINARY, ROOT, downpour, eventually
from releases import PREVIOUS_COMMIT
from test_proxies_tls import certificate
from test_retired import metric

PROGRAMS = ROOT / "Tests/JavaClient"
SPRING = re.compile(r"^import org\.springframework\..*\n|@Configuration|@Bean", re.MULTILINE)


def examples(page):
    text = (ROOT / "Sources/Manual/guides" / page).read_text()
    return re.findall(r"^```java\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


@pytest.fixture(scope="module")
def compiled(tmp_path_factory):
    """For a version of Java, the command that runs the programs and the manual's classes."""
    @cache
    def command(version):
        folder = tmp_path_factory.mktemp("java")
        for code in examples("Java.md"):
            if name := re.search(r"^public class (\w+)", code, re.MULTILINE):
                (folder / f"{name[1]}.java").write_text(code)
        others = PROGRAMS.glob("java8/*.java") if version == 8 else []
        java = JDK(version).compile(
            folder, [*folder.glob("*.java"), *PROGRAMS.glob("*.java"), *others])
        # The name edge.test gets three addresses. Each version reads only its own options.
        hosts = folder / "hosts"
        hosts.write_text("".join(f"127.0.0.{last} edge.test\n" for last in (3, 2, 1)))
        services = folder / "META-INF/services"
        services.mkdir(parents=True)
        (services / "sun.net.spi.nameservice.NameServiceDescriptor").write_text("Hosts")
        return ["env", f"DOWNPOUR_BINARY={BINARY}", *java, f"-Djdk.net.hosts.file={hosts}",
                "-Dsun.net.spi.nameservice.provider.1=hosts,test"]

    return command


@pytest.fixture(params=[17, pytest.param(8, marks=pytest.mark.long)])
def java(request, compiled):
    return compiled(request.param)


def public_members(jar):
    """By class, the declarations that a program can use."""
    with zipfile.ZipFile(jar) as archive:
        names = [name[:-6] for name in archive.namelist() if name.endswith(".class")]
    listing = run("javap", "-protected", "-cp", jar, *names)
    classes = re.findall(r"^(public .*) \{\n((?:  .*\n)*)\}", listing, re.MULTILINE)
    return {head: set(members.splitlines()) for head, members in classes}


def test_the_generated_calls_and_records_are_not_stale():
    run(sys.executable, CLIENT / "generate", "--check", BINARY)


def test_the_pom_has_this_version_and_no_dependencies():
    pom = (CLIENT / "pom.xml").read_text()
    assert f"<version>{downpour('--version').stdout.strip()}</version>" in pom
    assert "<dependency>" not in pom


@pytest.mark.long
def test_the_sources_jar_has_every_source_file():
    with zipfile.ZipFile(built_jars()[17].with_name("client-sources.jar")) as archive:
        names = {name for name in archive.namelist() if name.endswith(".java")}
    folder = CLIENT / "src/main/java"
    assert names == {str(one.relative_to(folder)) for one in folder.rglob("*.java")}


@pytest.mark.long
def test_both_jars_have_the_same_classes_and_methods():
    def plain(jar):
        return {head.removesuffix(" extends java.lang.Record"):
                {member.replace("public final", "public") for member in members}
                for head, members in public_members(jar).items()}

    classes = plain(built_jars()[8])
    assert "  public long fen();" in classes["public final class downpour.client.Replies$Grab"]
    assert classes == plain(built_jars()[17])


@pytest.mark.long
def test_programs_of_the_last_release_still_compile_and_link(directory):
    run("git", "-C", ROOT, "archive", f"--output={directory}/old.tar", PREVIOUS_COMMIT,
        "Sources/Java", "Tests/JavaClient")
    run("tar", "-C", directory, "-xf", directory / "old.tar")
    run(directory / "Sources/Java/build", directory / "old.jar")
    jdk = JDK(17)
    now = public_members(jdk.jar)
    for head, members in public_members(directory / "old.jar").items():
        assert members <= now[head], head
    sources = [one for one in directory.glob("Tests/JavaClient/*.java") if one.stem != "Guide"]
    java = jdk.compile(directory, sources)
    run("javac", "-encoding", "UTF-8", "-cp", directory / "old.jar", "-d", directory, *sources)
    assert "aNewerNodeBreaksNothing" in run(*java, "WithScripts")


@pytest.mark.parametrize(("program", "java"), [
    ("WithScripts", 17), ("InAService", 17), ("WithScripts", 8),
    pytest.param("InAService", 8, marks=pytest.mark.long)], indirect=["java"])
def test_every_method_of(program, java):
    source = (PROGRAMS / f"{program}.java").read_text()
    passed = run(*java, program).split()
    assert sorted(passed) == sorted(re.findall(r"public void (\w+)\(\)", source))


@pytest.mark.long
def test_a_test_node_runs_in_a_container_that_is_removed_afterwards(java, directory):
    engine = f"{sys.executable} {Path(__file__).with_name('container_engine.py')}"
    left_open = run("env", "DOWNPOUR_TEST_IMAGE=downpour:latest",
                    f"DOWNPOUR_TEST_CONTAINER_COMMAND={engine} {directory} {BINARY}",
                    *java, "OnAnyMachine", "container")
    host, port = left_open.strip().split(":")

    def has_ended():
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) != 0

    eventually(has_ended)
    assert not list(directory.glob("downpour-test-*"))


def test_a_test_node_can_be_one_that_runs_already(java, start_node):
    key = "k" * 32
    node = start_node(env={"DOWNPOUR_TOKEN_KEY": key})
    run("env", f"DOWNPOUR_TEST_NODE={node.ready['resp']}", f"DOWNPOUR_TEST_TOKEN_KEY={key}",
        f"DOWNPOUR_TEST_URL=http://{node.ready['http']}/", *java, "OnAnyMachine", "running")
    with node.resp() as back_end:
        assert len(back_end.call("RAIN.CLAIMS lunch 42")) == 1


@pytest.mark.long
def test_grabs_and_orders_go_to_their_nodes(java, make_node, directory):
    cluster = Cluster(directory, make_node, regions={"n3": "there"}).start()
    with subprocess.Popen(
            [*java, "Routed", cluster.nodes["n1"].ready["resp"]], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE) as program:
        def forwarded():
            return metric(cluster.nodes.values(), "downpour_grabs_forwarded_total")

        def reads(address):
            nodes = [node for node in cluster.nodes.values() if node.ready["resp"] == address]
            return metric(nodes, 'downpour_command_duration_seconds_count{command="order.info"}')

        def run_round():
            print(file=program.stdin, flush=True)
            count, order = program.stdout.readline().split()
            assert count == "291"
            return order

        def is_a_round_local():
            before = forwarded(), reads(home) + 30
            run_round()
            return (forwarded(), reads(home)) == before

        try:
            shard = 0
            for digit in run_round()[1:5]:
                shard = 32 * shard + "0123456789abcdefghjkmnpqrstvwxyz".index(digit)
            with cluster.nodes["n1"].resp() as back_end:
                row = back_end.call("SHARDS")[shard]
            home = row[row.index("resp") + 1]
            eventually(is_a_round_local, 60)
        finally:
            program.kill()


@pytest.mark.long
def test_typed_calls_and_events_over_tls(java, start_node, directory):
    cert, key = certificate(directory, "node")
    node = start_node(
        "--tls-cert", cert, "--tls-key", key, env={"DOWNPOUR_RESP_USERS": "ops:o-secret:operator"})
    run(*java, "WithNode", node.ready["resp"], cert)


@pytest.mark.long
def test_a_failing_slow_or_stopping_consumer_holds_up_no_other_event(java, start_node):
    node = start_node(env={"DOWNPOUR_RESP_USERS": "shop:s-secret:operator,ship:e-secret:events"})
    run(*java, "Consumers", node.ready["resp"])


@pytest.mark.long
def test_nothing_is_lost_or_doubled_when_a_node_is_killed(java, make_node, directory):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    victim = cluster.nodes["n1"]
    with subprocess.Popen(
            [*java, "ThroughAKill", victim.ready["resp"]], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE) as program:
        try:
            first = program.stdout.readline()
            victim.kill()
            _, log = program.communicate(timeout=240)
        finally:
            program.kill()
    assert program.returncode == 0, log
    assert first == "kill\n"
    assert f"node {victim.ready['resp']} has failed" in log


@pytest.mark.parametrize("java", [17], indirect=True)
def test_the_first_example_prints_what_the_page_says(java, start_node):
    assert run(*java, "Lunch", start_node().ready["resp"]) == "won 500\nGRANTED\nSOLDOUT\n2\n"


def test_the_example_shop_and_its_spring_wiring_compile_on_java_8(directory):
    [wiring] = [code for code in examples("Spring.md") if "@Configuration" in code]
    (directory / "ShopConfiguration.java").write_text(SPRING.sub("", wiring))
    compile_shop(directory, directory / "ShopConfiguration.java")
    assert (directory / "shop/app/Main.class").exists()


def test_only_a_small_package_of_the_example_knows_downpour():
    users = {one for one in EXAMPLE.rglob("*.java") if "downpour.client" in one.read_text()}
    package = set(EXAMPLE.glob("shop/edge/*.java"))
    assert users and users <= package
    assert sum(len(one.read_text().splitlines()) for one in package) <= 500


def test_the_guide_quotes_the_example_in_both_languages():
    def unindented(text):
        return re.sub(r"^ +", "", text, flags=re.MULTILINE)

    assert examples("Spring.md") == examples("SpringChinese.md")
    source = unindented("".join(one.read_text() for one in EXAMPLE.rglob("*.java")))
    others = [code for code in examples("Spring.md") if unindented(code) not in source]
    assert len(others) == 2 and "@Configuration" in others[0] and "DefaultMQ" in others[1], others
