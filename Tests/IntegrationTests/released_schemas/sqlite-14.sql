CREATE TABLE schema_migrations (
    number INTEGER PRIMARY KEY, name TEXT NOT NULL,
    applied_at INTEGER NOT NULL
) STRICT;
CREATE TABLE pools (
    key INTEGER PRIMARY KEY,
    family TEXT NOT NULL,
    name TEXT NOT NULL,
    created INTEGER NOT NULL,
    control_version INTEGER NOT NULL,
    opens_at INTEGER NOT NULL,
    closes_at INTEGER NOT NULL,
    user_limit INTEGER NOT NULL,
    highest_limit INTEGER NOT NULL,
    paused INTEGER NOT NULL,
    closing INTEGER NOT NULL,
    closed INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    closed_at INTEGER NOT NULL,
    created_by TEXT NOT NULL,
    funded INTEGER NOT NULL,
    leased INTEGER NOT NULL,
    taken_back INTEGER NOT NULL,
    leases INTEGER NOT NULL,
    take_backs INTEGER NOT NULL,
    UNIQUE (family, name)
) STRICT;
CREATE TABLE pool_secrets (key INTEGER PRIMARY KEY, seed TEXT NOT NULL) STRICT;
CREATE TABLE rains (
    pool TEXT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    count INTEGER NOT NULL,
    amount INTEGER NOT NULL,
    min_amount INTEGER NOT NULL,
    max_amount INTEGER NOT NULL,
    user_limit INTEGER NOT NULL,
    opens_at INTEGER,
    closes_at INTEGER,
    state TEXT NOT NULL,
    durability TEXT NOT NULL,
    slices INTEGER NOT NULL,
    regions TEXT,
    commitment TEXT NOT NULL,
    seed TEXT,
    created_at INTEGER,
    created_by TEXT,
    closed_at INTEGER
) STRICT, WITHOUT ROWID;
CREATE TABLE stock (
    sku TEXT NOT NULL PRIMARY KEY,
    units INTEGER NOT NULL,
    price INTEGER NOT NULL,
    hold_ms INTEGER NOT NULL,
    user_limit INTEGER NOT NULL,
    opens_at INTEGER,
    closes_at INTEGER,
    state TEXT NOT NULL,
    durability TEXT NOT NULL,
    slices INTEGER NOT NULL,
    regions TEXT,
    created_at INTEGER,
    created_by TEXT,
    closed_at INTEGER
) STRICT, WITHOUT ROWID;
CREATE TABLE slices (
    pool_key INTEGER NOT NULL,
    slice INTEGER NOT NULL,
    shard INTEGER NOT NULL,
    credited INTEGER NOT NULL,
    credits INTEGER NOT NULL,
    returned INTEGER NOT NULL,
    returns INTEGER NOT NULL,
    granted INTEGER NOT NULL,
    granted_amount INTEGER NOT NULL,
    pending INTEGER NOT NULL,
    sold INTEGER NOT NULL,
    quarantined INTEGER NOT NULL,
    sealed INTEGER NOT NULL,
    retired INTEGER NOT NULL,
    lost INTEGER NOT NULL,
    PRIMARY KEY (pool_key, slice)
) STRICT, WITHOUT ROWID;
CREATE INDEX slices_by_shard ON slices (shard);
CREATE TABLE claims (
    grant_id INTEGER PRIMARY KEY,
    pool TEXT NOT NULL,
    user ANY NOT NULL,
    packet INTEGER NOT NULL,
    amount INTEGER NOT NULL,
    granted_at INTEGER NOT NULL,
    shard INTEGER GENERATED ALWAYS AS (grant_id >> 48) VIRTUAL,
    sequence INTEGER GENERATED ALWAYS AS (grant_id & 281474976710655) VIRTUAL
, request_hash INTEGER, user_text TEXT) STRICT;
CREATE TABLE orders (
    order_id TEXT NOT NULL PRIMARY KEY,
    sku TEXT NOT NULL,
    slice INTEGER NOT NULL,
    user ANY NOT NULL,
    qty INTEGER NOT NULL,
    price INTEGER NOT NULL,
    state TEXT NOT NULL,
    reserved_at INTEGER NOT NULL,
    expires_at INTEGER NOT NULL,
    paid_at INTEGER,
    ended_at INTEGER,
    payment TEXT,
    paid_fen INTEGER NOT NULL,
    refunded_fen INTEGER NOT NULL,
    restocked INTEGER NOT NULL
, request_hash INTEGER, user_text TEXT) STRICT, WITHOUT ROWID;
CREATE INDEX orders_by_user ON orders (user);
CREATE TABLE payments (
    id INTEGER PRIMARY KEY,
    order_id TEXT NOT NULL,
    payment TEXT NOT NULL,
    fen INTEGER NOT NULL,
    outcome TEXT NOT NULL CHECK (outcome IN ('captured', 'late', 'refund_due', 'refunded')),
    at INTEGER NOT NULL
, settled_fen INTEGER NOT NULL DEFAULT 0) STRICT;
CREATE INDEX payments_by_order ON payments (order_id);
CREATE TABLE refunds (
    id INTEGER PRIMARY KEY,
    order_id TEXT NOT NULL,
    request TEXT NOT NULL,
    fen INTEGER NOT NULL,
    restocked INTEGER NOT NULL,
    at INTEGER NOT NULL
, payment TEXT) STRICT;
CREATE INDEX refunds_by_order ON refunds (order_id);
CREATE TABLE stock_movements (
    id INTEGER PRIMARY KEY,
    sku TEXT NOT NULL,
    order_id TEXT,
    movement TEXT NOT NULL,
    units INTEGER NOT NULL,
    at INTEGER NOT NULL
) STRICT;
CREATE INDEX stock_movements_by_sku ON stock_movements (sku, at);
CREATE TABLE outbox (
    entry_id INTEGER PRIMARY KEY,
    id TEXT NOT NULL,
    type TEXT NOT NULL,
    subject TEXT NOT NULL,
    time INTEGER NOT NULL,
    data TEXT NOT NULL
) STRICT;
CREATE TABLE watermarks (
    shard INTEGER PRIMARY KEY,
    epoch INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    time INTEGER NOT NULL
) STRICT;
CREATE TABLE cursors (
    lane TEXT NOT NULL PRIMARY KEY,
    segment INTEGER NOT NULL,
    offset INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE VIEW v1_rains AS SELECT * FROM rains;
CREATE VIEW v1_stock_movements AS
    SELECT id, sku, order_id, movement, units,
        CASE movement WHEN 'reserved' THEN -units WHEN 'paid_late' THEN -units
            WHEN 'paid' THEN 0 ELSE units END AS available_change,
        at
    FROM stock_movements;
CREATE VIEW v1_events AS
    SELECT entry_id, json_object(
        'specversion', '1.0', 'id', id, 'source', '/downpour', 'type', type,
        'subject', subject,
        'time', strftime('%Y-%m-%dT%H:%M:%fZ', time / 1000.0, 'unixepoch'),
        'datacontenttype', 'application/json', 'data', json(data)) AS event
    FROM outbox;
CREATE TABLE archived_slices (
    first_id INTEGER PRIMARY KEY,
    last_id INTEGER NOT NULL
) STRICT;
CREATE TABLE archived_claims (
    first_id INTEGER NOT NULL,
    user ANY NOT NULL,
    grant_id INTEGER NOT NULL,
    PRIMARY KEY (first_id, user, grant_id)
) STRICT, WITHOUT ROWID;
CREATE VIEW v1_rain_totals AS
    SELECT r.pool, r.state, r.count, r.amount,
        coalesce(sum(s.granted), 0) AS granted,
        coalesce(sum(s.granted_amount), 0) AS granted_amount,
        CASE r.state WHEN 'closed' THEN 0 ELSE
            r.count - coalesce(sum(s.granted + s.quarantined + s.retired), 0)
        END AS remaining,
        CASE r.state WHEN 'closed' THEN 0 ELSE
            r.amount - coalesce(sum(s.granted_amount), 0)
        END AS remaining_amount,
        coalesce(sum(s.quarantined), 0) AS quarantined,
        coalesce(sum(s.retired), 0) AS retired,
CASE r.state WHEN 'closed' THEN
    r.count - coalesce(sum(s.granted + s.quarantined), 0)
ELSE coalesce(sum(s.retired), 0) END AS returned,
CASE r.state WHEN 'closed' THEN
    r.amount - coalesce(sum(s.granted_amount), 0)
ELSE 0 END AS returned_amount
    FROM rains r
    JOIN pools p ON p.family = 'rain' AND p.name = r.pool
    LEFT JOIN slices s ON s.pool_key = p.key
    GROUP BY r.pool;
CREATE VIEW v1_stock_totals AS
    SELECT k.sku, k.state, k.units, k.price,
        coalesce(s.pending, 0) AS pending, coalesce(s.sold, 0) AS sold,
        CASE k.state WHEN 'closed' THEN 0 ELSE k.units - coalesce(s.used, 0)
        END AS available,
        coalesce(o.paid_fen, 0) AS paid_fen,
        coalesce(o.refunded_fen, 0) AS refunded_fen,
        coalesce(s.quarantined, 0) AS quarantined,
        coalesce(s.retired, 0) AS retired,
CASE k.state WHEN 'closed' THEN k.units - coalesce(s.used - s.retired, 0)
ELSE coalesce(s.retired, 0) END AS returned
    FROM stock k
    JOIN pools p ON p.family = 'stock' AND p.name = k.sku
    LEFT JOIN (
        SELECT pool_key, sum(pending) AS pending, sum(sold) AS sold,
            sum(quarantined) AS quarantined, sum(retired) AS retired,
            sum(pending + sold + quarantined + retired) AS used
        FROM slices GROUP BY pool_key
    ) s ON s.pool_key = p.key
    LEFT JOIN (
        SELECT sku, sum(paid_fen) AS paid_fen, sum(refunded_fen) AS refunded_fen
        FROM orders GROUP BY sku
    ) o ON o.sku = k.sku;
CREATE VIEW v1_claims AS
    SELECT pool, user, packet, amount, granted_at, grant_id, shard, sequence, user_text
    FROM claims;
CREATE VIEW v1_orders AS
    SELECT order_id, sku, user, qty, price, qty * price AS amount, state, reserved_at,
        expires_at, paid_at, ended_at, payment, paid_fen, refunded_fen, restocked, user_text
    FROM orders;
CREATE VIEW v1_users AS
    SELECT user, sum(claims) AS claims, sum(claimed) AS claimed_amount,
        sum(orders) AS orders, sum(paid) AS paid_fen, sum(refunded) AS refunded_fen,
        user_text
    FROM (
        SELECT user, 1 AS claims, amount AS claimed, 0 AS orders, 0 AS paid,
            0 AS refunded, user_text
        FROM claims
        UNION ALL
        SELECT user, 0, 0, 1, paid_fen, refunded_fen, user_text FROM orders
    )
    GROUP BY user, user_text;
CREATE TABLE retired_rains (
    entry_id INTEGER PRIMARY KEY,
    pool_key INTEGER NOT NULL,
    record TEXT NOT NULL
) STRICT;
CREATE INDEX retired_rains_by_pool ON retired_rains (pool_key);
CREATE VIEW v1_payments AS
    SELECT order_id, payment, fen, outcome, at, settled_fen FROM payments;
CREATE VIEW v1_refunds AS
    SELECT order_id, request, fen, restocked, at, payment FROM refunds;
CREATE TABLE log_entries (
    last_id INTEGER PRIMARY KEY,
    entries TEXT NOT NULL
) STRICT;
CREATE TABLE `timers` (
    `name` TEXT, `cron` TEXT, `zone` TEXT, `data` TEXT, `next_at` INTEGER, `last_at` INTEGER, `fired` INTEGER, PRIMARY KEY (`name`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_timers` AS SELECT `name`, `cron`, `zone`, `data`, `next_at`, `last_at`, `fired` FROM `timers`;
CREATE TABLE `rooms` (
    `room` TEXT, `state` TEXT, `host` TEXT, `title` TEXT, `cover` TEXT, `opened_at` INTEGER, `closed_at` INTEGER, PRIMARY KEY (`room`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_rooms` AS SELECT `room`, `state`, `host`, `title`, `cover`, `opened_at`, `closed_at` FROM `rooms`;
CREATE TABLE `room_events` (
    `room` TEXT, `epoch` TEXT, `position` INTEGER, `data` TEXT, `published_at` INTEGER, PRIMARY KEY (`room`, `epoch`, `position`)
) STRICT, WITHOUT ROWID;
CREATE INDEX `room_events_by_published_at` ON `room_events` (`published_at`);
CREATE VIEW `v1_room_events` AS SELECT `room`, `epoch`, `position`, `data`, `published_at` FROM `room_events`;
CREATE TABLE `room_messages` (
    `room` TEXT, `id` TEXT, `sender` TEXT, `body` TEXT, `sent_at` INTEGER, PRIMARY KEY (`room`, `id`)
) STRICT, WITHOUT ROWID;
CREATE INDEX `room_messages_by_sent_at` ON `room_messages` (`sent_at`);
CREATE VIEW `v1_room_messages` AS SELECT `room`, `id`, `sender`, `body`, `sent_at` FROM `room_messages`;
CREATE TABLE `inbox_messages` (
    `recipient` TEXT, `id` TEXT, `seq` INTEGER, `type` TEXT, `sender` TEXT, `body` TEXT, `sent_at` INTEGER, PRIMARY KEY (`recipient`, `id`)
) STRICT, WITHOUT ROWID;
CREATE INDEX `inbox_messages_by_recipient_sender_id` ON `inbox_messages` (`recipient`, `sender`, `id`);
CREATE INDEX `inbox_messages_by_sent_at` ON `inbox_messages` (`sent_at`);
CREATE VIEW `v1_inbox_messages` AS SELECT `recipient`, `id`, `seq`, `type`, `sender`, `body`, `sent_at` FROM `inbox_messages`;
CREATE TABLE `follows` (
    `follower` TEXT, `host` TEXT, `followed_at` INTEGER, PRIMARY KEY (`follower`, `host`)
) STRICT, WITHOUT ROWID;
CREATE INDEX `follows_by_host` ON `follows` (`host`);
CREATE VIEW `v1_follows` AS SELECT `follower`, `host`, `followed_at` FROM `follows`;
CREATE TABLE `retention_horizons` (
    `name` TEXT, `deleted_before` INTEGER, PRIMARY KEY (`name`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `wallets` (
    `wallet` TEXT, `balance` INTEGER, `held` INTEGER, PRIMARY KEY (`wallet`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_wallets` AS SELECT `wallet`, `balance`, `held` FROM `wallets`;
CREATE TABLE `postings` (
    `wallet` TEXT, `transfer` TEXT, `peer` TEXT, `fen` INTEGER, `kind` TEXT, `memo` TEXT, `posted_at` INTEGER, PRIMARY KEY (`wallet`, `transfer`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_postings` AS SELECT `wallet`, `transfer`, `peer`, `fen`, `kind`, `memo`, `posted_at` FROM `postings`;
CREATE TABLE `holds` (
    `hold` TEXT, `wallet` TEXT, `payee` TEXT, `fen` INTEGER, `state` TEXT, `captured` INTEGER, `created_at` INTEGER, `expires_at` INTEGER, `ended_at` INTEGER, PRIMARY KEY (`hold`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_holds` AS SELECT `hold`, `wallet`, `payee`, `fen`, `state`, `captured`, `created_at`, `expires_at`, `ended_at` FROM `holds`;
CREATE TABLE `gifts` (
    `id` TEXT, `room` TEXT, `sender` TEXT, `host` TEXT, `gift` TEXT, `count` INTEGER, `fen` INTEGER, `host_fen` INTEGER, `sent_at` INTEGER, PRIMARY KEY (`id`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_gifts` AS SELECT `id`, `room`, `sender`, `host`, `gift`, `count`, `fen`, `host_fen`, `sent_at` FROM `gifts`;
CREATE TABLE `provider_payments` (
    `provider` TEXT, `payment` TEXT, `wallet` TEXT, `order_id` TEXT, `fen` INTEGER, `received_at` INTEGER, PRIMARY KEY (`provider`, `payment`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_provider_payments` AS SELECT `provider`, `payment`, `wallet`, `order_id`, `fen`, `received_at` FROM `provider_payments`;
CREATE TABLE `wallet_transit` (
    `shard` INTEGER, `fen` INTEGER, `checksum` INTEGER, PRIMARY KEY (`shard`)
) STRICT, WITHOUT ROWID;
CREATE VIEW `v1_wallet_transit` AS SELECT `shard`, `fen`, `checksum` FROM `wallet_transit`;
CREATE TABLE `event_groups` (
    `name` TEXT, `created_at` INTEGER, PRIMARY KEY (`name`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `event_positions` (
    `name` TEXT, `shard` INTEGER, `sequence` INTEGER, PRIMARY KEY (`name`, `shard`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `event_deliveries` (
    `name` TEXT, `entry_id` INTEGER, `due_at` INTEGER, PRIMARY KEY (`name`, `entry_id`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `sinks` (
    `name` TEXT, `sender` TEXT, `beat` INTEGER, `renewed_at` INTEGER, `failures` INTEGER, `last_error` TEXT, `lag_ms` INTEGER, `retrying` INTEGER, `dead` INTEGER, PRIMARY KEY (`name`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `sink_positions` (
    `name` TEXT, `shard` INTEGER, `sequence` INTEGER, PRIMARY KEY (`name`, `shard`)
) STRICT, WITHOUT ROWID;
CREATE TABLE `sink_retries` (
    `name` TEXT, `entry_id` INTEGER, `due_at` INTEGER, `attempts` INTEGER, `rejections` INTEGER, `failed_at` INTEGER, `reason` TEXT, `type` TEXT, `subject` TEXT, `happened_at` INTEGER, `body` TEXT, PRIMARY KEY (`name`, `entry_id`)
) STRICT, WITHOUT ROWID;
CREATE INDEX `sink_retries_by_name_due_at` ON `sink_retries` (`name`, `due_at`);
INSERT INTO schema_migrations VALUES (1, 'tables', 0);
INSERT INTO schema_migrations VALUES (2, 'views', 0);
INSERT INTO schema_migrations VALUES (3, '+archive', 0);
INSERT INTO schema_migrations VALUES (4, '+order requests', 0);
INSERT INTO schema_migrations VALUES (5, '+closed totals', 0);
INSERT INTO schema_migrations VALUES (6, '+returned totals', 0);
INSERT INTO schema_migrations VALUES (7, '+text users', 0);
INSERT INTO schema_migrations VALUES (8, '+settlements', 0);
INSERT INTO schema_migrations VALUES (9, '+log entries', 0);
INSERT INTO schema_migrations VALUES (10, '+timers', 0);
INSERT INTO schema_migrations VALUES (11, '+rooms, room_events, room_messages, inbox_messages, follows, ', 0);
INSERT INTO schema_migrations VALUES (12, '+wallets, postings, holds, gifts, provider_payments, wallet_t', 0);
INSERT INTO schema_migrations VALUES (13, '+event_groups, event_positions, event_deliveries', 0);
INSERT INTO schema_migrations VALUES (14, '+sinks, sink_positions, sink_retries', 0);
PRAGMA application_id = 1148677744;
PRAGMA user_version = 14;
