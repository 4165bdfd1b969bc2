"""`downpour store migrate`, and migrations beside a long transaction."""

import re
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import test_stores
from node import downpour, eventually
from servers import ORACLE, program
from test_store_schema import describe_mariadb, describe_sqlite, load_mariadb, load_sqlite

maria = test_stores.maria
needs_mariadb = pytest.mark.skipif(bool(ORACLE), reason="the dumps name MariaDB's collations")


def migrate(url, *words):
    result = downpour("store", "migrate", "--store", url, *words)
    assert result.returncode == 0, result.stderr
    return result.stdout


@pytest.mark.parametrize("version", [6, 14])
def test_the_printed_sql_does_what_the_command_does_in_sqlite(directory, version):
    ran, printed = (load_sqlite(directory / name, version) for name in ("ran", "printed"))
    assert f"migrations applied: {22 - version}" in migrate(f"sqlite:{ran}")
    before = describe_sqlite(printed)
    script = migrate(f"sqlite:{printed}", "--print")
    assert describe_sqlite(printed) == before
    with closing(sqlite3.connect(printed)) as store:
        store.executescript(script)
    assert describe_sqlite(printed) == describe_sqlite(ran)
    assert describe_sqlite(ran)["version"][0] == (22,)
    assert migrate(f"sqlite:{printed}", "--print") == ""
    assert "migrations applied: 0" in migrate(f"sqlite:{ran}")


def test_a_store_that_is_not_there_is_not_made(directory):
    for words in (["--data", directory], [], ["--store", "oracle:x"]):
        assert downpour("store", "migrate", *words).returncode == 78
    assert not (directory / "store.sqlite").exists()


@pytest.mark.long
@needs_mariadb
def test_the_printed_sql_does_what_the_command_does_in_mariadb(maria):
    load_mariadb(maria, "dp", 14)
    load_mariadb(maria, "printed", 14)
    maria.sql(migrate(maria.url, "--print"), "printed")
    migrate(maria.url)
    assert describe_mariadb(maria, "printed") == describe_mariadb(maria, "dp")
    assert migrate(maria.url, "--print") == ""


@pytest.mark.long
@needs_mariadb
def test_an_index_on_a_copy_of_a_table_does_not_count(maria):
    load_mariadb(maria, "dp", 14)
    maria.sql("CREATE TABLE trial LIKE postings; "
              "ALTER TABLE trial ADD KEY postings_by_transfer (transfer, wallet, fen)", "dp")
    migrate(maria.url)
    assert maria.sql("SHOW INDEX FROM postings WHERE key_name = 'postings_by_transfer'", "dp")


def grant(maria, user, *views):
    """Makes an account with the printed grants, reads all that they name, and returns the names."""
    printed = downpour("store", "grants", f"{user}@127.0.0.1", *views)
    assert printed.returncode == 0, printed.stderr
    maria.sql(f"CREATE USER {user}@'127.0.0.1' IDENTIFIED BY 'x';" + printed.stdout, "dp")
    names = set(re.findall(r"`(\w+)`", printed.stdout))
    subprocess.run(
        [program("mariadb"), "--no-defaults", f"-u{user}", "-px", "-h127.0.0.1", f"-P{maria.port}",
         "-e", "".join(f"SELECT * FROM {name};" for name in names), "dp"], check=True)
    return names


@pytest.mark.long
@needs_mariadb
def test_the_printed_grants_are_enough_and_reach_no_secret(maria, directory):
    migrate(maria.url)
    secrets = {"pool_secrets", "log_entries", "log_batches", "checkpoint_pieces"}
    views = [row[0] for row in maria.sql("SHOW TABLES LIKE 'v1\\_%'", "dp")]
    assert grant(maria, "winners", "v1_claims") == {
        "v1_claims", "claims", "owed_rains", "postings", "ledger_period"}
    assert grant(maria, "everything", *views) & {*views, *secrets} == set(views)
    usual = grant(maria, "finance")
    assert usual >= {"v1_priced_orders", "v1_postings", "v1_timers", "v1_rain_prizes"}
    assert not usual & {"inbox_messages", "room_messages", "draw_salts", *secrets}
    for words in (["finance", "pool_secrets"], ["o'brien"]):
        assert downpour("store", "grants", *words).returncode == 64
    maria.sql("INSERT INTO export_files VALUES ('2030Z/gifts.1.csv.gz', 'gifts', 'n', 1, 1, 1, '')",
              "dp")
    result = downpour(
        "ledger", "verify", directory, "--store", maria.url.replace("dp:secret", "finance:x"))
    assert result.returncode == 1 and "missing: 2030Z/gifts" in result.stdout, result.stderr


@pytest.mark.long
@needs_mariadb
def test_writers_go_on_while_a_migration_waits_for_a_report(maria):
    def waits():
        return maria.sql("SELECT 1 FROM information_schema.processlist "
                         "WHERE state LIKE '%metadata lock' AND info LIKE 'ALTER%'")

    load_mariadb(maria, "dp", 14)
    words = [program("mariadb"), "--no-defaults", "-uroot", f"-S{maria.socket}", "-nN", "dp"]
    with ThreadPoolExecutor(1) as pool, subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as report:
        report.stdin.write("BEGIN; SELECT count(*) FROM postings;\n")
        report.stdin.flush()
        assert report.stdout.readline() == "0\n"
        impatient = downpour("store", "migrate", "--store", maria.url, "--patience", "0")
        assert impatient.returncode == 75 and "waits for a transaction" in impatient.stderr
        running = pool.submit(migrate, maria.url)
        eventually(waits, 30, "the migration's wait")
        # It would wait behind the migration until the report ends.
        maria.sql("INSERT INTO postings VALUES ('user:a', 't', 'user:b', 1, 'transfer', NULL, 1)",
                  "dp")
        assert not running.done()
        report.stdin.close()
        assert "migrations applied: 6" in running.result()


@needs_mariadb
def test_no_sql_is_printed_for_a_user_from_whom_tables_are_hidden(maria):
    load_mariadb(maria, "dp", 14)
    maria.sql("CREATE USER reader@'127.0.0.1' IDENTIFIED BY 'x'")
    url = maria.url.replace("dp:secret", "reader:x")
    for table in ("postings", "schema_migrations"):
        maria.sql(f"GRANT SELECT ON dp.{table} TO reader@'127.0.0.1'")
        result = downpour("store", "migrate", "--store", url, "--print")
        assert result.returncode != 0 and result.stdout == ""
        assert "GRANT" in result.stderr
    maria.sql("GRANT SELECT ON dp.* TO reader@'127.0.0.1'")
    assert migrate(url, "--print") == migrate(maria.url, "--print") != ""


@pytest.mark.long
@needs_mariadb
def test_a_longer_lock_wait_outlasts_a_report(maria):
    def has_waited():
        return maria.sql("SELECT 1 FROM information_schema.processlist "
                         "WHERE state LIKE '%metadata lock' AND info LIKE 'ALTER%' AND time >= 3")

    load_mariadb(maria, "dp", 14)
    assert "lock_wait_timeout = 90;" in migrate(maria.url, "--print", "--lock-wait", "90")
    assert downpour("store", "migrate", "--store", maria.url, "--lock-wait", "0").returncode != 0
    words = [program("mariadb"), "--no-defaults", "-uroot", f"-S{maria.socket}", "-nN", "dp"]
    with ThreadPoolExecutor(1) as pool, subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as report:
        report.stdin.write("BEGIN; SELECT count(*) FROM postings;\n")
        report.stdin.flush()
        assert report.stdout.readline() == "0\n"
        running = pool.submit(migrate, maria.url, "--patience", "0", "--lock-wait", "90")
        eventually(has_waited, 30, "the migration's wait")
        report.stdin.close()
        assert "migrations applied" in running.result()
