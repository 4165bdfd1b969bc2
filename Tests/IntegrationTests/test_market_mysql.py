"""The market on MariaDB: migrations, replicas and outages.

`./Tests/run --long` also runs the market's other tests on MariaDB, and all of them on MySQL.
"""

import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import free_ports
from market import HOUR_MS, Market
from node import eventually
from servers import ORACLE, MariaDB
from store_fixtures import Relay


@pytest.fixture
def start_database(directory):
    directory.chmod(0o755)
    ports, made = free_ports(50)[-2:], []

    def start():
        made.append(MariaDB(directory / f"db{len(made)}", ports[len(made)], len(made) + 1))
        return made[-1].start()

    yield start
    for one in made:
        one.kill()


def test_copies_migrate_together_and_outlive_a_restart_of_the_database(marketplace, start_database):
    database = start_database()
    marketplace.copies += [
        Market(
            marketplace.directory, marketplace.node, f"copy-{number}", database_url=database.url
        ).launch()
        for number in range(3)
    ]
    first, second, _ = map(Market.wait_until_ready, marketplace.copies)
    listing = first.publish(title="It's a 宝马 \\ 🚗")
    path = f"/v1/listings/{listing['id']}"
    assert second.guest.get(path)["title"] == "It's a 宝马 \\ 🚗"

    database.stop()
    assert first.guest.problem("GET", path)[0] == first.guest.problem("GET", "/readyz")[0] == 503
    assert first.guest.get("/healthz") == {"status": "alive"}
    database.start()
    assert first.guest.get(path) == second.guest.get(path) == listing

    # A copy that died between a migration's steps and its record.
    database.sql("DELETE FROM market_migrations", "dp")
    first.kill()
    assert first.start().guest.get(path) == listing

    # A copy on another machine has a folder of its own for the photos.
    elsewhere = Market(marketplace.directory / "far", marketplace.node, database_url=database.url)
    marketplace.copies.append(elsewhere.launch())
    assert elsewhere.process.wait(60) == 78 and "PHOTOS_URL must name one" in elsewhere.log_tail()
    shutil.copytree(marketplace.directory / "market-photos", elsewhere.directory / "market-photos")
    assert elsewhere.start().guest.get(path) == listing


@pytest.mark.long
def test_a_migration_that_waits_for_a_report_holds_up_no_writer(marketplace, start_database):
    database = start_database()
    serving = marketplace.start(database_url=database.url)
    database.sql("DROP INDEX market_listings_views ON market_listings;"
                 "DELETE FROM market_migrations WHERE number = 3", "dp")
    starting = Market(marketplace.directory, marketplace.node, "next", database_url=database.url)
    marketplace.copies.append(starting)
    report = database.hold("BEGIN; SELECT id FROM dp.market_listings WHERE id = 0")
    try:
        starting.launch()
        eventually(lambda: database.number_of(
            "SELECT count(*) FROM information_schema.processlist WHERE state LIKE '%metadata lock'"
        ), 60, "the migration's wait")
        database.sql("SET lock_wait_timeout = 10; UPDATE market_listings SET views = 1", "dp")
    finally:
        report.communicate()
    listing = serving.publish()
    assert starting.wait_until_ready().guest.get(f"/v1/listings/{listing['id']}")["id"]


@pytest.mark.long
def test_copies_wait_for_a_migration_that_outlasts_a_requests_timeout(marketplace, start_database):
    database = start_database()
    marketplace.start(database_url=database.url)
    database.sql("DROP INDEX market_listings_views ON market_listings;"
                 "DELETE FROM market_migrations WHERE number = 3;"
                 "CREATE TRIGGER slow BEFORE INSERT ON market_migrations "
                 "FOR EACH ROW SET @slept = sleep(35)", "dp")
    copies = [Market(marketplace.directory, marketplace.node, name, database_url=database.url)
              for name in ("one", "other")]
    marketplace.copies += [copy.launch() for copy in copies]
    logs = [copy.wait_until_ready().log_path.read_text() for copy in copies]
    assert sum("market_listings_views" in log for log in logs) == 1


@pytest.mark.long
def test_a_copy_that_goes_silent_while_it_migrates_holds_up_no_other(marketplace, start_database):
    def holds_lock():
        return database.number_of("SELECT is_used_lock('market_migrations') IS NOT NULL")

    database = start_database()
    silent = Market(marketplace.directory, marketplace.node, "silent", database_url=database.url)
    marketplace.copies.append(silent)
    # Its first change of the schema waits for as long as this client lives.
    blocker = database.hold("FLUSH TABLES WITH READ LOCK")
    try:
        silent.launch()
        eventually(holds_lock, 30, "the lock of the migrations")
        silent.process.send_signal(signal.SIGSTOP)
    finally:
        blocker.communicate()
    try:
        eventually(lambda: not holds_lock(), 40, "the end of the lock")
    finally:
        silent.kill()
    assert marketplace.start(database_url=database.url).publish()["id"]


@pytest.mark.long
def test_a_copy_that_goes_silent_in_a_transaction_holds_up_no_other(marketplace, start_database):
    database = start_database()
    silent = marketplace.start(database_url=database.url)
    seller = silent.user(seller=True)
    path = f"/v1/listings/{silent.publish(seller)['id']}"
    waiting = """SELECT count(*) FROM information_schema.processlist
        WHERE info LIKE '%market_listings%' AND id <> connection_id() AND time > 0"""

    blocker = database.hold("BEGIN; UPDATE dp.market_listings SET state = state")
    with ThreadPoolExecutor() as pool:
        try:
            pool.submit(seller.request, "DELETE", path)
            eventually(lambda: database.number_of(waiting), 8, "a transaction that waits")
            silent.process.send_signal(signal.SIGSTOP)
        finally:
            blocker.communicate()
        try:
            seller = seller.at(marketplace.start(database_url=database.url))
            eventually(lambda: seller.request("DELETE", path).status == 200, 90, "the lock's end")
        finally:
            silent.kill()


@pytest.mark.skipif(bool(ORACLE), reason="replication is set up in MariaDB's dialect")
def test_reads_that_may_lag_go_to_a_replica_while_it_is_up(marketplace, start_database):
    primary, replica = start_database(), start_database()
    replica.follow(primary)
    market = marketplace.start(database_url=primary.url, read_urls=replica.url)
    path = f"/v1/listings/{market.publish()['id']}/test-drives"
    eventually(lambda: replica.sql("SELECT state FROM market_listings", "dp") == [["published"]])
    replica.sql("STOP SLAVE")

    # An account and its booking that the replica lacks: sign-in and writes use the primary.
    hour = (market.now() // HOUR_MS + 24) * HOUR_MS
    buyer = market.user()
    buyer.post(path, {"startsAt": hour})
    assert len(buyer.get("/v1/me/test-drives")["items"]) == 1
    eventually(lambda: market.guest.get(path) == {"booked": []}, what="a read from the replica")
    replica.pause()
    # Without a deadline this would outlast the request's timeout.
    assert market.guest.get(path) == {"booked": [hour]}
    replica.resume()
    replica.stop()
    assert market.guest.get(path) == {"booked": [hour]}


@pytest.mark.long
def test_a_writer_that_became_a_reader_is_left(marketplace, start_database):
    old, new = start_database(), start_database()
    with Relay(old.port) as name:
        market = marketplace.start(database_url=old.url.replace(f":{old.port}", f":{name.port}"))
        user = market.user()
        new.restore(old.dump())
        old.stop()
        old.options = [*old.options, "--innodb-read-only"]
        old.start()
        assert user.get("/v1/me")["roles"] == ["buyer"]
        assert user.problem("POST", "/v1/me/seller")[0] == user.problem("GET", "/readyz")[0] == 503
        name.target = new.port
        eventually(lambda: user.post("/v1/me/seller") and user.get("/readyz"))
