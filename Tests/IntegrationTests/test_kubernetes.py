"""The Helm chart on a real kubelet, during a show. The cases of a class share one release."""

import contextlib
import json
import secrets
import shutil
import socket
import ssl
import tempfile
import threading
from pathlib import Path

import pytest
import yaml

import quick_packages
from kubelet import CHART, Kubelet
from kubelet_release import IMAGE, SETTINGS, SMALL, Release, Show
from node import ROOT, eventually
from releases import FORMER, PREVIOUS, PREVIOUS_COMMIT, TODAYS, previous_binary
from sandbox import needs_root, run

pytestmark = [pytest.mark.long, pytest.mark.load, needs_root]


@pytest.fixture(scope="module")
def kubelet():
    directory = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
    image = quick_packages.current("image", directory / "new")
    with contextlib.closing(Kubelet(directory)) as kubelet:
        kubelet.start()
        kubelet.load(image, f"{IMAGE}:new")
        yield kubelet
    shutil.rmtree(directory, ignore_errors=True)


def replaced(before, after):
    return sorted(name for name in before if after.get(name) != before[name])


def check_hops(release, show, in_new_rain=True):
    # Without peakCores, an open rain keeps the slices of an earlier topology.
    if in_new_rain:
        show.open_rain()
    show.wait_for(20)
    before = release.counts_of_grabs()
    show.wait_for(150)
    hops, grabs = (new - old for new, old in zip(release.counts_of_grabs(), before, strict=True))
    print(f"{hops} of {grabs} grabs took a hop")
    assert grabs >= 100 and hops <= 0.02 * grabs


class TestNewCluster:
    @pytest.fixture(scope="class")
    def release(self, kubelet):
        with contextlib.closing(Release(kubelet, "shows")) as release:
            release.install(f"store.url={release.store_url}")
            yield release

    @pytest.fixture(scope="class")
    def show(self, release):
        with contextlib.closing(Show(release)) as show:
            yield show

    def test_one_command_leads_to_grabs_at_the_users_own_nodes(self, release, show):
        check_hops(release, show)
        show.check()
        assert "nothing" in release.downpour("recover", "--dry-run")
        assert release.kubectl("get", "roles,rolebindings", "-o", "name") == ""

    def test_a_back_end_trusts_the_services_name_and_a_nodes_address(self, release):
        trust = ssl.create_default_context(cadata=release.secret("tls.crt", "downpour-authority"))
        trust.verify_flags |= ssl.VERIFY_X509_STRICT
        address = release.address_of("downpour")
        password = release.secret("DOWNPOUR_RESP_USERS").split(":")[1]

        def sign_in(name):
            with trust.wrap_socket(socket.create_connection((address, 7601)),
                                   server_hostname=name) as link:
                link.sendall(f"AUTH app {password}\r\n".encode())
                return link.recv(100)
        for name in (address, "downpour", "downpour.shows.svc.cluster.local"):
            assert release.kubelet.inside(lambda: sign_in(name)) == b"+OK\r\n"  # noqa: B023

    def test_it_grows_and_shrinks_without_a_restart(self, release, show):
        before = release.pods()
        release.upgrade("peakCores=5")
        show.open_rain()
        release.upgrade("nodes=5")
        assert [node["shards"] > 0 for node in release.status()["nodes"]] == [True] * 5
        check_hops(release, show, in_new_rain=False)
        release.upgrade("nodes=3,peakCores=null")
        assert release.pods() == before
        show.check()

    def test_values_that_would_lose_data_or_stop_the_nodes_are_rejected(self, release, show):
        release.rejects("shards=32", "`shards` cannot change from 16 to 32")
        release.rejects("settings.DOWNPOUR_DRAIN=soon", "DOWNPOUR_DRAIN")
        show.check()

    def test_a_setting_restarts_each_node(self, release, show):
        before = release.pods()
        release.upgrade("settings.DOWNPOUR_EXTERNAL_WALLETS=external:bank,cores=2")
        assert replaced(before, release.pods()) == sorted(before)
        show.check()
        check_hops(release, show)

    def test_changed_secrets_need_no_restart(self, release, show):
        before = release.pods()
        new = {f"DOWNPOUR_{name}": secrets.token_hex(32)
               for name in ("ADMIN_TOKEN", "ADMIN_READ_TOKEN", "TOKEN_KEY")}
        release.kubectl("patch", "secret", "downpour", "--patch", json.dumps({"stringData": new}))
        for pod in before:
            eventually(lambda pod=pod: release.kubectl("logs", pod).count(
                '"replaced a secret"') == len(new), 300)
        show.key = new["DOWNPOUR_TOKEN_KEY"]
        show.check()
        assert release.pods() == before

    def test_the_gateway_takes_up_a_renewed_certificate(self, release, show, directory):
        def renew():
            key, pem = directory / "tls.key", directory / "tls.crt"
            run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                "-nodes", "-subj", f"/CN={secrets.token_hex(4)}", "-keyout", key, "-out", pem)
            show.trust.load_verify_locations(pem)
            release.kubelet.apply({
                "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "edge"},
                "stringData": {file.name: file.read_text() for file in (key, pem)},
            }, namespace=release.namespace)
            return pem.read_text()

        renew()
        release.upgrade("gateway.tlsSecret=edge")
        gateway, renewed = (release.address_of("downpour-gateway"), 8080), renew()
        eventually(lambda: release.kubelet.inside(
            lambda: ssl.get_server_certificate(gateway)) == renewed, 300)
        show.check()

    def test_a_rollback_mends_an_upgrade_that_was_stuck_and_killed(self, release, show):
        before = release.pods()
        run(*release.kubelet.enter, "sh", "-c", f"""
            helm -n shows upgrade downpour {CHART} --reuse-values --timeout 9m \\
                --set resources.requests.cpu=777 &
            until kubectl -n shows get pods -o json | grep -q '"cpu": "777"'; do sleep 2; done
            kill -KILL $!""")
        eventually(lambda: "(Pending)" in release.kubectl("logs", "job/downpour-apply"), 300)
        release.helm("rollback", "downpour", "--wait")
        assert replaced(before, release.pods()) == ["downpour-0"]
        show.check()

    def test_all_pods_are_killed_at_once(self, release, show):
        # A forced deletion would start the new pods while the old ones may still run.
        release.kubectl("delete", "pods", "-l", "app in (downpour, downpour-gateway)", "--now")
        show.check()

    def test_a_volume_is_lost(self, release, show):
        release.kubectl("delete", "pvc", "data-downpour-1", "--wait=false")
        release.kubectl("delete", "pod", "downpour-1", "--now")
        show.check()
        assert all(node["copies"] > 0 for node in release.status()["nodes"])

    def test_it_is_uninstalled_and_installed_again_on_its_volumes(self, release, show):
        values = f"store.url={release.store_url}"
        with show.turn:
            release.uninstall()
            release.install(values + ",nodes=2", rejection="downpour-2 still have shards")
            release.install(values)
        show.check()

    def test_a_backup_is_restored_into_a_new_database_and_new_volumes(self, release, show):
        release.kubelet.apply({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1Gi"}}},
        }, namespace=release.namespace)
        release.upgrade("backup.claim=backups,backup.keep=1")
        for job in ("first", "second"):
            saved = dict(show.wins)
            release.kubectl("create", "job", job, "--from=cronjob/downpour-backup")
            release.kubectl("wait", f"job/{job}", "--for=condition=Complete", "--timeout=9m")
        *_, name, _, _, _, kept = release.kubectl("logs", "job/second").split()
        assert name == kept + ";"
        show.check()
        release.rejects("backup.restore=latest", "a restore needs all nodes gone")
        with show.turn:
            release.uninstall()
            release.database = "restored"
            url = release.kubelet.create_database(release.database)
            values = f"store.url={url},backup.claim=backups,backup.restore=latest"
            # This attempt has filled the database, and the next goes on from there.
            release.install(values, rejection="data-downpour-0 is not empty")
            release.kubectl("delete", "jobs,pvc", "-l", "app=downpour")
            release.kubelet.add_volumes(3)
            release.install(values)
            paused = release.downpour("rain", "list", "--state", "paused").split()
            assert set(paused) == set(show.rains.values())
            for rain in paused:
                release.downpour("rain", "resume", rain)
            show.check_nodes(saved)
            show.wins = saved
        show.check()


def test_each_zone_has_its_nodes_and_no_shard_has_both_copies_in_one(kubelet):
    is_over = threading.Event()

    def play_all_zones(release):
        """The one machine moves to the zone of each pod that waits for it."""
        while not is_over.wait(2):
            zones = release.kubectl("get", "pods", "--field-selector=status.phase=Pending", "-o",
                                    "jsonpath={.items[*].metadata.labels.downpour/zone}").split()
            if zones:
                kubelet.kubectl("label", "node/machine", "--overwrite",
                                f"topology.kubernetes.io/zone={min(zones)}")

    with contextlib.closing(Release(kubelet, "zones")) as release:
        (mover := threading.Thread(target=play_all_zones, args=[release])).start()
        try:
            release.install(f"store.url={release.store_url},nodes=4,zones={{a,b}}")
        finally:
            is_over.set()
            mover.join()
        with contextlib.closing(Show(release)) as show:
            release.rejects("zones={a,c}", "`zones` cannot change")
            release.upgrade("nodes=3")
            assert sorted(release.pods()) == ["downpour-a-0", "downpour-a-1", "downpour-b-0"]
            show.check()
        # Only then does zone b's one node have a copy of every shard.
        assert {node["name"]: node["copies"] for node in release.status()["nodes"]}[
            "downpour-b-0"] == 16


def start_as_released(release):
    """Follows the previous release's guide, with a manifest that fits on one small machine."""
    manifest = f"{PREVIOUS_COMMIT}:topology/deploy/kubernetes.yaml"
    text = run("git", "-C", ROOT, "show", manifest).stdout
    text = text.replace("shards: 256", "shards: 16").replace("cores: 2", "cores: 1")
    *_, stateful_set = objects = list(yaml.safe_load_all(text))
    pod = stateful_set["spec"]["template"]["spec"]
    del pod["affinity"]
    pod["containers"][0] |= {"image": f"{IMAGE}:{PREVIOUS}", "resources": SMALL}
    values = {f"DOWNPOUR_{name}": secrets.token_hex(32)
              for name in ("CLUSTER_KEY", "TOKEN_KEY", "ADMIN_TOKEN", "ADMIN_READ_TOKEN")}
    values |= SETTINGS | {"DOWNPOUR_STORE_URL": release.store_url,
                          "DOWNPOUR_RESP_USERS": f"app:{secrets.token_hex(16)}:app"}
    release.kubectl("create", "secret", "generic", "downpour", *(
        f"--from-literal={name}={value}" for name, value in values.items()))
    release.kubelet.apply(*objects, namespace=release.namespace)


class TestReleasedManifest:
    @pytest.fixture(scope="class")
    def release(self, kubelet):
        image = quick_packages.pack(ROOT, previous_binary(), PREVIOUS, "image",
                                    kubelet.directory / PREVIOUS)
        kubelet.load(image, f"{IMAGE}:{PREVIOUS}")
        with contextlib.closing(Release(kubelet, "released")) as release:
            start_as_released(release)
            release.status()
            yield release

    @pytest.fixture(scope="class")
    def show(self, release):
        with contextlib.closing(Show(release, service="downpour")) as show:
            yield show

    def versions(self, release):
        """The pods' tags, and the cluster's protocol."""
        images = release.kubectl("get", "pods", "-l", "app=downpour", "-o",
                                 "jsonpath={.items[*].spec.containers[0].image}")
        return {image.split(":")[1] for image in images.split()}, release.status()["protocol"]

    def test_it_is_taken_over_with_its_volumes(self, release, show):
        show.wait_for(20)
        claims = release.kubectl("get", "pvc", "-o", "jsonpath={.items[*].spec.volumeName}")
        # With a server-side apply, kubectl would still own fields, and later changes conflict.
        release.install(
            f"store.existingSecret=downpour,tls.enabled=false,protocol={FORMER},"
            f"image.tag={PREVIOUS},image.toolsTag=new", "--take-ownership", "--server-side=false")
        assert release.kubectl("get", "pvc", "-o", "jsonpath={.items[*].spec.volumeName}") == claims
        show.service, show.targets = "downpour-gateway", []
        check_hops(release, show)
        assert self.versions(release) == ({PREVIOUS}, FORMER)

    def test_a_new_image_is_rolled_back(self, release, show):
        release.upgrade("image.tag=new")
        assert self.versions(release) == ({"new"}, FORMER)
        show.check()
        release.helm("rollback", "downpour", "--wait")
        assert self.versions(release) == ({PREVIOUS}, FORMER)
        show.wait_for(20)

    def test_a_finished_upgrade_has_no_way_back(self, release, show):
        release.rejects("image.tag=new,protocol=null", "for good")
        release.upgrade(f"image.tag=new,protocol={TODAYS}")
        eventually(lambda: self.versions(release) == ({"new"}, TODAYS))
        before = release.pods()
        back = release.helm("rollback", "downpour", 1, check=False)
        assert back.returncode != 0 and release.pods() == before
        assert "is finished" in release.kubectl("logs", "job/downpour-shrink")
        # Helm leaves a rejected rollback pending, and takes no upgrade before this step.
        release.helm("rollback", "downpour", release.deployed_revision())
        assert release.pods() == before
        show.check()

    def test_tls_is_turned_on(self, release, show):
        release.upgrade("tls.enabled=true")
        show.check()
        check_hops(release, show)
