"""Photos: uploads through libvips, on disk and in S3."""

import shutil
import struct
import subprocess
import threading
import zlib
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from cluster import free_ports
from conda_forge import conda_file
from market import CAR, DAY_MS, Market
from market_fixtures import Marketplace
from market_pictures import png, properties, vips
from node import _die_with_parent, eventually


@pytest.fixture(scope="module")
def module_market(request):
    with closing(Marketplace(request)) as place:
        yield place.start(photos_url=f"file:{place.directory}/photos")


def upload(user, image=None):
    return user.post("/v1/photos", image or png(40, 30), {"Content-Type": "image/png"})["id"]


def fetch(market, photo, **query):
    return market.guest.request("GET", f"/v1/photos/{photo}", **query)


def test_a_phones_photo_is_turned_upright_resized_and_stripped(market):
    jpeg = vips(png(2000, 1000), ".jpg[strip]")
    # Two Exif fields: a description, and the orientation of a phone that was held upright.
    fields = struct.pack(">IHHHIIHHIHHI", 8, 2, 0x10E, 2, 12, 38, 0x112, 3, 1, 6, 0, 0)
    exif = b"Exif\0\0MM\0*" + fields + b"secret home\0"
    original = jpeg[:2] + b"\xff\xe1" + struct.pack(">H", len(exif) + 2) + exif + jpeg[2:]
    assert "secret home" in properties(original)
    photo = upload(market.user(), original + b"secret trailer")
    for size, sides in {"large": "800x1600", "small": "240x480"}.items():
        reply = fetch(market, photo, size=size)
        assert reply.headers["Content-Type"] == "image/jpeg" and sides in properties(reply.body)
        assert b"secret" not in reply.body and b"Exif" not in reply.body


@pytest.mark.parametrize("suffix", [".webp", ".heic"])
def test_other_formats_are_converted_and_not_enlarged(market, suffix):
    photo = upload(market.user(), vips(png(128, 96), suffix))
    assert "128x96" in properties(fetch(market, photo).body)


@pytest.mark.long
@pytest.mark.parametrize("sides, large, small", [
    ((750, 8_000), "750x8000", "480x480"),
    ((1_200, 6_000), "800x4000", "480x480"),
    ((4_000, 500), "4000x500", "480x480"),
    ((100, 40_000), "50x20000", "50x480"),
])
def test_a_long_picture_stays_readable(market, sides, large, small):
    photo = upload(market.user(), png(*sides))
    assert large in properties(fetch(market, photo).body)
    assert small in properties(fetch(market, photo, size="small").body)


def test_bad_uploads_are_rejected_and_leave_nothing(market):
    user, image = market.user(), png(400, 300)
    header = b"IHDR" + struct.pack(">II", 20_000, 20_000) + image[24:29]
    huge = image[:12] + header + struct.pack(">I", zlib.crc32(header)) + image[33:]
    for body, status, words in [
        (b"", 415, "JPEG"),
        (b'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>', 415, "JPEG"),
        (image[: len(image) // 2], 400, "damaged"),
        (huge, 400, "megapixels"),
        (image.ljust((10 << 20) + 1), 413, "10 MiB"),
    ]:
        reply = user.request("POST", "/v1/photos", body)
        assert reply.status == status and words in reply.json()["detail"]
    assert market.guest.problem("POST", "/v1/photos", image)[0] == 401
    assert fetch(market, "..%2Fmarket.sqlite").status == 400
    assert not list(market.directory.glob("downpour-photo-*"))


def check_life_of_photos(market):
    seller, other = market.user(seller=True), market.user(seller=True)
    used, unused = upload(seller), upload(seller)
    assert other.problem("POST", "/v1/listings", {**CAR, "photos": [used]}) == (400, "photos")
    car = market.publish(seller, photos=[used])
    assert market.guest.get(f"/v1/listings/{car['id']}/detail")["listing"]["photos"] == [used]
    assert seller.put(f"/v1/listings/{car['id']}", CAR)["photos"] == [used]

    market.set_clock(market.now() + DAY_MS + 1_000)
    eventually(lambda: fetch(market, unused).status == 404)
    assert seller.problem("POST", "/v1/listings", {**CAR, "photos": [unused]}) == (400, "photos")
    assert "40x30" in properties(fetch(market, used).body)
    assert seller.problem("DELETE", f"/v1/photos/{used}")[0] == 403
    market.operator.delete(f"/v1/photos/{used}")
    eventually(lambda: fetch(market, used, size="small").status == 404)


@pytest.mark.long
def test_used_photos_stay_and_others_are_removed(marketplace):
    folder = marketplace.directory / "pictures"
    check_life_of_photos(marketplace.start(photos_url=f"file:{folder}"))
    assert folder.exists()
    eventually(lambda: not list(folder.rglob("*.jpg")))


def launch(marketplace, url):
    market = Market(marketplace.directory, marketplace.node, "tried",
                    **marketplace.settings, photos_url=url)
    marketplace.copies.append(market)
    return market.launch()


@pytest.fixture
def bucket():
    """A server that replies with its `statuses`, by method, and notes its `calls`."""
    class Handler(BaseHTTPRequestHandler):
        def reply(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            server.calls.append((self.command, self.path))
            self.send_response(server.statuses.get(self.command, 200))
            self.end_headers()

        do_GET = do_PUT = do_DELETE = reply

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.calls = []
        server.url = f"http://key:hush@127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.long
def test_a_bucket_that_rejects_a_write_stops_the_start_and_an_outage_does_not(marketplace, bucket):
    bucket.statuses = {"PUT": 403}
    assert launch(marketplace, bucket.url).process.wait(60) == 78
    assert bucket.calls == [("PUT", "/start-check")]
    bucket.statuses = {"PUT": 503}
    launch(marketplace, bucket.url).wait_until_ready()


@pytest.mark.long
def test_the_start_names_the_right_that_tells_a_missing_photo_from_an_outage(marketplace, bucket):
    bucket.statuses = {"GET": 403}
    assert "s3:ListBucket" in marketplace.start(photos_url=bucket.url).log_tail()
    assert [method for method, _ in bucket.calls] == ["PUT", "DELETE", "GET"]


@pytest.fixture
def minio(directory):
    """The address of a MinIO server with the bucket `shop`."""
    program = shutil.which("minio") or conda_file("minio-server", "bin/minio")
    address = f"127.0.0.1:{free_ports(71)[-1]}"
    (directory / "s3/shop").mkdir(parents=True)
    server = subprocess.Popen(
        [program, "server", "--quiet", "--address", address, directory / "s3"],
        env={"HOME": directory, "MINIO_ROOT_USER": "market", "MINIO_ROOT_PASSWORD": "hush/hush+",
             "MINIO_SITE_REGION": "cn-north-1", "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"},
        preexec_fn=_die_with_parent)
    yield address
    server.kill()
    server.wait()


@pytest.mark.long
def test_photos_in_s3(marketplace, minio):
    url = f"http://market:hush%2Fhush%2B@{minio}/shop/photos?region=cn-north-1"
    market = marketplace.start(photos_url=url)
    eventually(lambda: fetch(market, "0" * 32).status == 404, 60, "MinIO")
    check_life_of_photos(market)
    wrong = launch(marketplace, url.replace("%2B", ""))
    assert wrong.process.wait(60) == 78
    assert "SignatureDoesNotMatch" in wrong.log_tail() and "hush" not in wrong.log_tail()
