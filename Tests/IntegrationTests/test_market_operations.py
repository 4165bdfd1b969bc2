"""The market's metrics, request log, warnings and deployment files."""

import re
import subprocess

import pytest

from cluster import free_ports
from market import Market
from market_shopping import Tables
from node import BINARY, ROOT, eventually
from servers import Redis
from sign_in_providers import WeChat
from store_fixtures import Relay

DEPLOY = ROOT / "topology/deploy"
TOKEN = "the-token-of-prometheus"


def test_requests_are_counted_by_route_and_logged_without_secrets(marketplace):
    market = marketplace.start(metrics_token=TOKEN, request_log=True, databse_url="hush")
    user = market.user()
    for path in ("/v1/listings/1", "/v1/listings/2?x=hush", "/no/such/route"):
        assert user.problem("GET", path)[0] == 404
    assert [one.problem("GET", "/metrics")[0] for one in (market.guest, user)] == [401, 403]
    text = user.request("GET", "/metrics", headers={"Authorization": f"Bearer {TOKEN}"}).body
    subprocess.run(["promtool", "check", "metrics"], input=text, check=True)
    assert b'requests_total{route="GET /v1/listings/{id}",status="404"} 2\n' in text
    assert b'requests_total{route="unknown",status="404"} 1\n' in text
    assert b'jobs_failing{kind="coupon-reminder"} 0\n' in text
    log = market.log_tail(100_000)
    assert re.search(rf'account={user.id} .*path="/v1/listings/2" status=404', log)
    assert "hush" not in log and user.token not in log
    assert re.findall(r"(\w+) is not a setting", log) == ["DOWNPOUR_MARKET_DATABSE_URL"]


def rejection(marketplace, **settings):
    """The log of a copy that exits for a wrong setting."""
    market = Market(marketplace.directory, marketplace.node, "rejected",
                    **marketplace.settings | settings)
    marketplace.copies.append(market.launch())
    assert market.process.wait(60) == 78
    return market.log_tail()


def test_copies_that_run_together_have_the_same_zone_and_protections(marketplace, request):
    first = marketplace.start()
    marketplace.start(time_zone="Asia/Shanghai", coupon_cap="on").stop()
    log = rejection(marketplace, review_goods=False)
    assert "REVIEW_GOODS is false" in log and "running copy" in log
    first.stop()
    second = marketplace.start(time_zone="UTC")

    # A copy that did not reply in time finds that another has taken its place.
    tables = Tables(request, second)
    tables.rows("UPDATE market_shared_settings SET settings = 'TIME_ZONE=Asia/Tokyo'")
    assert second.process.wait(60) == 1 and "TIME_ZONE is UTC here" in second.log_tail()


def test_an_example_value_or_a_misspelt_setting_stops_the_start(marketplace):
    log = rejection(marketplace, metrics_token="replace-me-before-the-launch")
    assert "METRICS_TOKEN has a placeholder" in log
    log = rejection(marketplace, comission_rate=500)
    assert "to DOWNPOUR_MARKET_COMMISSION_RATE," in log


def test_the_app_of_wechat_cannot_change_once_it_has_users(marketplace):
    with WeChat() as wechat:
        other = wechat.settings() | {"wechat_app_id": "wx-other"}
        marketplace.start(**other).kill()
        wechat.user(marketplace.start(**wechat.settings()), "阿青")
        assert f"WECHAT_APP_ID must stay {wechat.app}" in rejection(marketplace, **other)


def test_the_unit_is_sound_and_the_example_has_only_known_settings(marketplace, directory):
    unit = (DEPLOY / "downpour-market.service").read_text()
    path = directory / "downpour-market.service"
    path.write_text(unit.replace("/usr/local/bin/downpour", str(BINARY)))
    for check in (["verify"], ["security", "--offline=true", "--threshold=20"]):
        subprocess.run(["systemd-analyze", *check, path], check=True, capture_output=True)
    example = (DEPLOY / "market.env.example").read_text()
    names = re.findall(r"DOWNPOUR_MARKET_(\w+)=", unit + example)
    needed = "EDGE", "EDGE_ADMIN_URL", "DATABASE_URL"
    market = marketplace.start(**{name.lower(): "" for name in names if name not in needed})
    eventually(lambda: market.guest.get("/readyz") == {"status": "ready", "edge": "reachable"})
    assert "is not a setting" not in market.log_tail(100_000)


@pytest.mark.long
def test_the_cache_follows_its_name_to_a_new_primary(marketplace, directory, request):
    old, new = (Redis(directory / str(port), port).start() for port in free_ports(2))
    request.addfinalizer(old.kill)
    request.addfinalizer(new.kill)
    with Relay(old.port) as name:
        market = marketplace.start(cache_url=f"redis://127.0.0.1:{name.port}")

        def fills(server):
            market.guest.get(f"/v1/listings/{market.publish()['id']}/detail")
            return server.client.dbsize()

        eventually(lambda: fills(old))
        old.client.replicaof("127.0.0.1", new.port)
        name.target = new.port
        eventually(lambda: fills(new))
