"""A show's stream: from ffmpeg through MediaMTX to Chromium, and from a pasted URL."""

import http.server
import re
import subprocess
import threading

import pytest
from playwright.sync_api import expect, sync_playwright

import streaming
from node import ROOT, eventually
from servers import program
from streaming import Encoder, MediaMTX, schedule, transport, wait_for_motion

DEPLOY = ROOT / "topology/deploy"
STALLED = "No picture; retrying"
SECONDS = streaming.WAIT_MS / 1000
expect.set_options(timeout=30_000)

# The loudest sample of a moment of WebRTC's sound.
LOUDNESS = """async (video) => {
  const audio = new AudioContext();
  const [analyser, samples] = [audio.createAnalyser(), new Float32Array(2048)];
  audio.createMediaStreamSource(video.srcObject).connect(analyser);
  await new Promise((resolve) => setTimeout(resolve, 500));
  analyser.getFloatTimeDomainData(samples);
  await audio.close();
  return Math.max(...samples);
}"""


@pytest.fixture
def visit(request):
    """Opens pages, on which no script may fail and nothing may break the page's policy."""
    problems = []

    def open_page(*arguments, **options):
        page = streaming.open_page(browser, *arguments, **options)
        page.on("pageerror", lambda error: problems.append(error))
        page.on("console", lambda line: "Security Policy" in line.text and problems.append(line))
        return page

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=program("chromium"), args=streaming.CHROMIUM_ARGUMENTS)
        yield open_page
    assert not problems


class Studio:
    """A market with a streaming server, and a host with a scheduled show."""

    def __init__(self, marketplace, directory, request):
        self.directory, self.request = directory, request
        self.server = MediaMTX(directory / "mediamtx")
        request.addfinalizer(self.server.kill)
        marketplace.node.kill()
        marketplace.node.env["DOWNPOUR_CORS_ORIGINS"] = "*"
        marketplace.node.start()
        marketplace.settings |= self.server.settings | {
            "edge_public_url": f"ws://{marketplace.node.ready['http']}/v1/ws"}
        self.market = marketplace.start()
        self.server.start(self.market)
        request.node.nodes = [self.market, self.server]
        self.host, show = schedule(self.market)
        self.id, self.path = show["id"], f"/v1/shows/{show['id']}"
        self.ingest = f"/v1/me/shows/{self.id}/stream"

    def push(self, ingest):
        encoder = Encoder(self.directory, ingest).start()
        self.request.addfinalizer(encoder.kill)
        return encoder

    def go_live(self):
        self.host.post(f"{self.path}/start")
        return self.push(self.host.post(self.ingest))

    def wait_for(self, state):
        eventually(lambda: self.host.get(self.ingest)["state"] == state, SECONDS, state)

    def metrics(self):
        return self.market.operator.request("GET", "/metrics").body.decode()


@pytest.fixture
def studio(marketplace, directory, request):
    if not streaming.MEDIAMTX.exists():
        pytest.skip("./Tests/run --long installs MediaMTX, or DOWNPOUR_TEST_MEDIAMTX names it")
    return Studio(marketplace, directory, request)


def wait_for_webrtc(page):
    eventually(lambda: transport(page) == "webrtc", SECONDS, "WebRTC")
    wait_for_motion(page)


def test_the_unit_is_sound(directory, run_tool):
    unit = directory / "downpour-stream.service"
    unit.write_text((DEPLOY / unit.name).read_text().replace("/opt/mediamtx/bin/mediamtx", "env"))
    for check in (["verify"], ["security", "--offline=true", "--threshold=20"]):
        run_tool("systemd-analyze", *check, unit)


@pytest.mark.long
def test_a_live_shows_lost_stream_is_on_the_first_screen_of_the_hosts_phone(studio, visit):
    encoder = studio.go_live()
    desk = visit(studio.market, f"studio/{studio.id}", studio.host)
    expect(desk.locator("#stream-status")).to_have_text("Your stream arrives.")
    expect(desk.locator(".stream-status.alarm")).to_have_count(0)
    encoder.kill()
    expect(desk.locator(".stream-status.alarm")).to_be_in_viewport(ratio=1)


@pytest.mark.long
def test_a_stream_from_the_studios_key_to_a_viewer_through_a_stall_and_a_drop(studio, visit):
    desk = visit(studio.market, f"studio/{studio.id}", studio.host)
    desk.get_by_role("button", name="Get a stream key").click()
    ingest = {name: desk.locator(f"input[name={name}]").input_value() for name in ("server", "key")}
    name, secret = ingest["key"].split("?key=")
    expect(desk.locator("#stream-status")).to_contain_text("Waiting for OBS")

    # The rehearsal is private.
    encoder = studio.push(ingest)
    expect(desk.locator("#stream-status")).to_contain_text("Viewers see it when you go live")
    desk.locator("video").scroll_into_view_if_needed()
    wait_for_motion(desk)
    assert name not in str(studio.market.guest.get(studio.path))
    desk.close()

    viewer = visit(studio.market, f"shows/{studio.id}", studio.market.user())
    traffic = []
    viewer.on("request", lambda sent: traffic.append(sent.url))
    viewer.on("websocket", lambda socket: socket.on("framereceived", traffic.append))
    viewer.reload()
    expect(viewer.locator("#status")).to_have_attribute("data-status", "live")
    studio.host.post(f"{studio.path}/start")
    wait_for_webrtc(viewer)
    viewer.get_by_role("button", name="Sound on").click()
    eventually(lambda: viewer.locator("video").evaluate(LOUDNESS) > 0.02, SECONDS, "the tone")

    def told():
        viewer.wait_for_timeout(50)
        return re.findall(r'"type":"stream","state":"(\w+)"', str(traffic))[-1:]

    # First the connection stays open and carries nothing, and then it breaks.
    for stop in (Encoder.pause, Encoder.kill):
        stop(encoder)
        expect(viewer.locator("#stream-notice")).to_have_text(STALLED)
        eventually(lambda: told() == ["stalled"], SECONDS)
        encoder.kill()
        encoder = studio.push(ingest)
        eventually(lambda: told() == ["live"], SECONDS)
        wait_for_webrtc(viewer)
        expect(viewer.locator("#stream-notice")).to_be_hidden()
    expect(viewer.locator("video")).to_have_js_property("muted", False)
    public = [studio.market.guest.get(path) for path in (studio.path, "/v1/shows", "/v1/config")]
    assert secret not in str([traffic, public, studio.market.log_tail(10**6)])

    studio.host.post(f"{studio.path}/end")
    eventually(encoder.has_ended, SECONDS, "the end of the stream")
    expect(viewer.locator("video")).to_be_hidden()
    expect(viewer.locator("#stream-notice")).to_be_hidden()


@pytest.mark.long
def test_a_guest_gets_hls_with_sound_while_webrtc_fails_and_then_webrtc(studio, visit):
    studio.server.kill()
    studio.server.start(studio.market, webrtc="no")
    encoder = studio.go_live()
    guest = visit(studio.market, f"shows/{studio.id}")
    wait_for_motion(guest)
    assert transport(guest) == "url"
    assert guest.locator("video").evaluate("(video) => video.webkitAudioDecodedByteCount") > 0

    # The server dies, which the room, the host and the operators all learn.
    studio.server.kill()
    expect(guest.locator("#stream-notice")).to_have_text(STALLED)
    studio.wait_for("stalled")
    assert studio.host.get(studio.ingest)["isServerReachable"] is False
    assert studio.market.guest.get("/readyz")["streams"] == "unreachable"
    assert 'downpour_market_reachable{part="streams"} 0\n' in studio.metrics()

    studio.server.start(studio.market)
    studio.push(encoder.ingest)
    wait_for_webrtc(guest)
    alerts = (DEPLOY / "monitoring/alerts.yaml").read_text()
    subprocess.run(["promtool", "check", "metrics"], input=studio.metrics(), text=True, check=True)
    watched = set(re.findall(r"downpour_market_stream\w+", alerts))
    assert watched and watched <= set(re.findall(r"\w+", studio.metrics()))
    eventually(lambda: 'streams{state="live"} 1\n' in studio.metrics(), SECONDS)
    eventually(lambda: "streams_unconverted 0\n" in studio.metrics(), SECONDS)


@pytest.mark.long
def test_a_wrong_key_is_rejected_and_a_new_key_or_a_ban_stops_a_stream(studio, marketplace):
    marketplace.start()
    first = studio.go_live()
    studio.wait_for("live")
    name = studio.host.get(f"/v1/me/shows/{studio.id}")["stream"]["name"]
    # A viewer knows the name, and a host may paste only a part of the key.
    for key in (name, first.ingest["key"][:-1]):
        eventually(studio.push({**first.ingest, "key": key}).has_ended, SECONDS, "the rejection")
    assert not first.has_ended()

    second = studio.push(studio.host.post(studio.ingest))
    eventually(first.has_ended, SECONDS, "the end of the first key's stream")
    studio.wait_for("live")
    assert not second.has_ended()

    studio.market.operator.put(f"/v1/accounts/{studio.host.id}/ban", {"reason": "Fakes"})
    eventually(second.has_ended, SECONDS, "the end of the banned host's stream")
    eventually(studio.push(second.ingest).has_ended, SECONDS, "the rejection")


@pytest.mark.long
def test_a_pasted_stream_that_stalls_without_an_error_gets_a_message_and_resumes(
        marketplace, visit, request):
    film = subprocess.run(
        [program("ffmpeg"), "-v", "error", "-f", "lavfi", "-i", "testsrc=size=90x160:rate=10",
         "-t", "30", "-vf", "noise=alls=40:allf=t", "-b:v", "400k", "-c:v", "libvpx",
         "-threads", "1", "-deadline", "realtime", "-cluster_time_limit", "500", "-f", "webm", "-"],
        check=True, capture_output=True).stdout
    is_mended, is_over = threading.Event(), threading.Event()

    class Service(http.server.BaseHTTPRequestHandler):
        """Until it is mended, a reply stops after three seconds of film and stays open."""

        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "video/webm")
            self.send_header("Cache-Control", "no-store")
            self.end_headers()
            self.wfile.write(film if is_mended.is_set() else film[:len(film) // 10])
            is_over.wait()

    service = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
    threading.Thread(target=service.serve_forever, daemon=True).start()
    for step in (service.server_close, service.shutdown, is_over.set):
        request.addfinalizer(step)

    market = marketplace.start()
    host, show = schedule(market, streamURL=f"http://127.0.0.1:{service.server_port}/live.webm")
    host.post(f"/v1/shows/{show['id']}/start")
    guest = visit(market, f"shows/{show['id']}")
    video = guest.locator("video")
    eventually(lambda: video.evaluate("(video) => video.currentTime") > 1, SECONDS, "the start")
    expect(guest.locator("#stream-notice")).to_have_text(STALLED)
    assert video.evaluate("(video) => video.error") is None
    is_mended.set()
    eventually(lambda: video.evaluate("(video) => video.currentTime") > 5, SECONDS, "the rest")
    expect(guest.locator("#stream-notice")).to_be_hidden()


@pytest.mark.long
def test_a_live_show_disconnects_a_rehearsal_on_a_full_server(marketplace, request):
    marketplace.settings["max_streams"] = 1
    studio = request.getfixturevalue("studio")
    studio.push(studio.host.post(studio.ingest))
    studio.wait_for("live")
    host, show = schedule(studio.market)
    host.post(f"/v1/shows/{show['id']}/start")
    ingest = f"/v1/me/shows/{show['id']}/stream"
    studio.push(host.post(ingest))
    eventually(lambda: host.get(ingest)["state"] == "live", SECONDS, "the show's stream")
    studio.wait_for("stalled")
    assert studio.host.get(studio.ingest)["isServerFull"]
