"""New and migrated stores are equal, and keep every released table, view and index as it was.

`released_schemas/ENGINE-VERSION.sql` is the dump of an empty store: version 6 is the schema of
22ddd9a, and 14 that of 79132b5. The tests load a dump, and compare what the database says of it.
"""

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from cluster import free_ports
from node import eventually
from servers import ORACLE, MariaDB

RELEASED = Path(__file__).with_name("released_schemas")
NEWEST = 22
# Columns at the end of released tables and views.
ADDED_COLUMNS = {"claims": ["installation"], "v1_claims": ["grant_key"], "outbox": ["source"],
                 "orders": ["note"], "v1_orders": ["note", "cart"]}
# The one change in the query of each of these views: a pattern, and the released text in its place.
CHANGED_VIEWS = {
    "v1_events": (r"coalesce \( (outbox \. )?source , '/downpour' \)", "'/downpour'"),
}
# These keep only the names of their columns.
REWRITTEN_VIEWS = ["v1_orders", "v1_users", "v1_payments", "v1_refunds", "v1_stock_totals",
                   "v1_claims"]
ADDED_INDEXES = {"claims_by_pool", "rains_by_end", "orders_by_time", "payments_by_time",
                 "refunds_by_time", "orders_by_sale", "orders_by_note",
                 "rains_by_age", "rains_by_amount", "stock_by_age", "stock_by_price",
                 "payments_by_id", "postings_by_transfer", "holds_by_state", "holds_by_wallet",
                 "holds_by_payee", "gifts_by_host", "provider_payments_by_wallet", "rooms_by_host",
                 "provider_payments_by_provider", "rooms_by_opened_at", "timers_by_next_at"}
# An upgrade keeps these, and a new store does not get them.
UNUSED_INDEXES = {"outbox_by_id", "outbox_by_time"}
DROPPED_INDEXES = {"orders_by_state", "orders_by_sku"}
MARIADB_FACTS = (
    "SELECT table_name, table_type, engine, row_format, table_collation, create_options"
    " FROM information_schema.tables",
    "SELECT table_name, ordinal_position, column_name, column_type, is_nullable, column_default,"
    " collation_name, extra, generation_expression FROM information_schema.columns",
    "SELECT table_name, index_name, seq_in_index, column_name, non_unique, sub_part"
    " FROM information_schema.statistics",
    "SELECT table_name, constraint_name, constraint_type FROM information_schema.table_constraints",
    "SELECT table_name, security_type, replace(view_definition, concat('`', database(), '`.'), '')"
    " FROM information_schema.views",
)


def tokens(sql):
    return " ".join(re.findall(r"'[^']*'|\w+|[^\s`]", sql))


def without_change(view, sql):
    pattern, released = CHANGED_VIEWS[view]
    text, count = re.subn(pattern, released, tokens(sql).replace(" collate utf8mb4_bin", ""))
    assert count == 1, sql
    return text


def load_sqlite(path, version):
    with closing(sqlite3.connect(path)) as store:
        store.executescript((RELEASED / f"sqlite-{version}.sql").read_text())
    return path


def describe_sqlite(path):
    with closing(sqlite3.connect(path)) as store:
        def rows(sql, *values):
            return store.execute(sql, values).fetchall()

        facts = {
            "version": rows("PRAGMA user_version") + rows("PRAGMA application_id"),
            "migrations": rows("SELECT number, name FROM schema_migrations"),
        }
        for kind, name, sql in rows("SELECT type, name, sql FROM sqlite_master"):
            if kind == "index":
                facts[name] = rows("SELECT * FROM pragma_index_xinfo(?)", name)
                continue
            facts[name] = (
                rows("SELECT * FROM pragma_table_xinfo(?)", name),
                rows("SELECT type, wr, strict FROM pragma_table_list(?)", name),
                [row for row in rows(
                    'SELECT name, "unique", origin FROM pragma_index_list(?) ORDER BY 1', name)
                 if row[0] not in ADDED_INDEXES],
                # No pragma shows a view's query, a CHECK or a generated column's expression.
                tokens(sql) if kind == "view"
                else re.findall(r"(?:CHECK|ALWAYS AS) \([^)]*\)", tokens(sql)),
            )
        return facts


def describe_mariadb(server, database):
    own = " WHERE table_schema = database() AND table_name NOT LIKE 'arbiter%'"
    queries = [*(sql + own for sql in MARIADB_FACTS), "SELECT number, name FROM schema_migrations"]
    return sorted(row for sql in queries for row in server.sql(sql, database))


def load_mariadb(server, database, version):
    server.sql(f"DROP DATABASE IF EXISTS {database}; CREATE DATABASE {database}")
    if version:
        server.sql((RELEASED / f"mariadb-{version}.sql").read_text(), database)


@pytest.mark.parametrize("version", [6, 14])
def test_sqlite_store_has_the_released_schema(directory, make_node, version):
    def opened(path):
        node = make_node(env={"DOWNPOUR_STORE_URL": f"sqlite:{path}"}, name=path.stem).start()
        eventually(lambda: path.exists() and describe_sqlite(path)["version"][0] == (NEWEST,))
        node.stop()
        return describe_sqlite(path)

    new = opened(directory / "new.sqlite")
    assert opened(load_sqlite(directory / "old.sqlite", version)) == new
    released = describe_sqlite(load_sqlite(directory / "released", 14))
    assert new["version"][1:] == released.pop("version")[1:]
    assert set(new) >= ADDED_INDEXES
    assert new["migrations"][:14] == released.pop("migrations")
    for name in "v1_claims", "v1_payments", "v1_refunds":
        assert new[name][0].pop()[1] == "owed_fen"
    for name, added in ADDED_COLUMNS.items():
        assert [new[name][0].pop()[1] for _ in added] == added[::-1]
    for name in CHANGED_VIEWS:
        new[name] = (*new[name][:3], without_change(name, new[name][3]))
    for name in REWRITTEN_VIEWS:
        assert [row[1] for row in new[name][0]] == [row[1] for row in released.pop(name)[0]]
    assert {name: new[name] for name in released} == released


@pytest.mark.skipif(bool(ORACLE), reason="the dumps name MariaDB's collations")
def test_mariadb_store_has_the_released_schema(directory, make_node):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    try:
        load_mariadb(server, "released", 14)
        released = [row for row in describe_mariadb(server, "released")
                    if row[1] not in UNUSED_INDEXES | DROPPED_INDEXES]
        names = {row[0] for row in released}
        new = None
        for version in (None, 6, 14):
            load_mariadb(server, "dp", version)
            node = make_node(env={"DOWNPOUR_STORE_URL": server.url}, name=f"node-{version}")
            node.start()
            eventually(lambda: server.number_of(
                f"SELECT count(*) FROM schema_migrations WHERE number = {NEWEST}"))
            node.stop()
            found = describe_mariadb(server, "dp")
            new = new or found
            used = [row for row in found if row[1] not in UNUSED_INDEXES]
            assert used == new, f"from version {version}"
        assert {row[1] for row in new} >= ADDED_INDEXES

        def kept(rows, query):
            return [(row[:3] if row[1].isdigit() else row[:2]) if row[0] in REWRITTEN_VIEWS
                    else [*row[:2], query(row[0], row[2])]
                    if row[0] in CHANGED_VIEWS and row[1] == "INVOKER" else row
                    for row in rows if row[0] in names and row[1] not in ADDED_INDEXES
                    and not {"owed_fen", *ADDED_COLUMNS.get(row[0], ())} & set(row[2:3])]

        assert kept(new, without_change) == kept(released, lambda _, sql: tokens(sql))
    finally:
        server.kill()
