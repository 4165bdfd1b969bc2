// Copies the streams of Redis servers into Downpour's tables in MariaDB.
//
//     consumer transfer|gift|reserve|cart|grab GATHER_MS MARIADB_PORT REDIS_PORT...
//
// It is the store's half of the peers in bench/sustained, fleet and consumed, and is meant to be hard
// to beat: a batch is one transaction, its rows go in binary bulk statements and in key order, and a
// wallet is written once for all its transfers. The transaction also records the streams' positions,
// and the streams are trimmed afterwards. Unless it is behind, it then waits GATHER_MS. Unlike
// Downpour, it writes no copy of the log. It runs until it is killed. Carts take only one Redis.

#include <hiredis/hiredis.h>
#include <mariadb/mysql.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BATCH = 65536, STATEMENT_ROWS = 4000, MAX_COLUMNS = 16, MAX_SOURCES = 16 };

// A prepared INSERT and the rows that wait for it. `types` has an `s` or an `i` for each column.
struct table {
    const char *types;
    MYSQL_STMT *statement;
    unsigned rows, column;
    union {
        const char *texts[STATEMENT_ROWS];
        long long numbers[STATEMENT_ROWS];
    } values[MAX_COLUMNS];
    unsigned long lengths[MAX_COLUMNS][STATEMENT_ROWS];
};

struct event {
    redisReply **fields;
    long long time_ms, number;
    char id[32], name[32], data[256];
};

struct posting {
    const char *wallet, *peer;
    const struct event *event;
    long long fen;
};

struct source {
    redisContext *redis;
    long long port;
    // The id of the last entry that was read, and the reply that holds the batch's entries.
    unsigned long long last_ms, last_number;
    redisReply *reply;
};

static MYSQL *database;
// Tells the ids of several consumers apart.
static long long redis_port;
static struct event events[BATCH];
static struct posting legs[2 * BATCH];

static void fail(const char *problem) {
    fprintf(stderr, "consumer: %s\n", problem);
    exit(1);
}

static void query(const char *sql) {
    if (mysql_query(database, sql)) fail(mysql_error(database));
}

static struct table *prepare(const char *sql, const char *types) {
    struct table *table = calloc(1, sizeof *table);
    if (!table || !(table->statement = mysql_stmt_init(database))) fail("out of memory");
    if (mysql_stmt_prepare(table->statement, sql, strlen(sql))) {
        fail(mysql_stmt_error(table->statement));
    }
    table->types = types;
    return table;
}

static void flush(struct table *table) {
    if (table->rows == 0) return;
    MYSQL_BIND binds[MAX_COLUMNS] = {0};
    for (unsigned column = 0; table->types[column]; column++) {
        int is_text = table->types[column] == 's';
        binds[column].buffer_type = is_text ? MYSQL_TYPE_STRING : MYSQL_TYPE_LONGLONG;
        binds[column].buffer = &table->values[column];
        binds[column].length = is_text ? table->lengths[column] : NULL;
    }
    if (mysql_stmt_attr_set(table->statement, STMT_ATTR_ARRAY_SIZE, &table->rows) ||
        mysql_stmt_bind_param(table->statement, binds) || mysql_stmt_execute(table->statement)) {
        fail(mysql_stmt_error(table->statement));
    }
    table->rows = 0;
}

static void next_column(struct table *table) {
    if (table->types[++table->column]) return;
    table->column = 0;
    if (++table->rows == STATEMENT_ROWS) flush(table);
}

// The text must stay until the table is flushed.
static void put_text(struct table *table, const char *text) {
    table->values[table->column].texts[table->rows] = text;
    table->lengths[table->column][table->rows] = strlen(text);
    next_column(table);
}

static void put_number(struct table *table, long long number) {
    table->values[table->column].numbers[table->rows] = number;
    next_column(table);
}

// The value of an event's field, by its place in the script's XADD.
static const char *field(const struct event *event, int place) {
    return event->fields[2 * place + 1]->str;
}

static long long hash(const char *first, const char *second) {
    unsigned long long value = 0xcbf29ce484222325;
    for (; *first; first++) value = (value ^ (unsigned char)*first) * 0x100000001b3;
    for (; *second; second++) value = (value ^ (unsigned char)*second) * 0x100000001b3;
    return (long long)value;
}

static int by_key(const void *left, const void *right) {
    const struct posting *a = left, *b = right;
    int order = strcmp(a->wallet, b->wallet);
    return order ? order : (a->event > b->event) - (a->event < b->event);
}

// Writes the postings of `count` movements from `legs`, and adds them to the wallets. With
// `has_memo`, an event's data is the memo of its postings.
static void write_legs(size_t count, const char *kind, bool has_memo) {
    static struct table *postings, *wallets;
    if (!postings) {
        char sql[160];
        snprintf(sql, sizeof sql, "INSERT INTO postings (wallet, transfer, peer, fen, kind, "
                 "posted_at, memo) VALUES (?, ?, ?, ?, '%s', ?, %s)", kind, has_memo ? "?" : "NULL");
        postings = prepare(sql, has_memo ? "sssiis" : "sssii");
        wallets = prepare("INSERT INTO wallets (wallet, balance, held) VALUES (?, ?, 0) "
                          "ON DUPLICATE KEY UPDATE balance = balance + VALUES(balance)", "si");
    }
    qsort(legs, 2 * count, sizeof *legs, by_key);
    long long sum = 0;
    for (const struct posting *leg = legs, *end = legs + 2 * count; leg < end; leg++) {
        put_text(postings, leg->wallet);
        put_text(postings, leg->event->id);
        put_text(postings, leg->peer);
        put_number(postings, leg->fen);
        put_number(postings, leg->event->time_ms);
        if (has_memo) put_text(postings, leg->event->data);
        sum += leg->fen;
        if (leg + 1 < end && strcmp(leg->wallet, leg[1].wallet) == 0) continue;
        put_text(wallets, leg->wallet);
        put_number(wallets, sum);
        sum = 0;
    }
    flush(postings);
    flush(wallets);
}

// Writes the rows of `transfers`, and fills `legs`.
static void write_requests(size_t count) {
    static struct table *transfers;
    if (!transfers) {
        transfers = prepare("INSERT INTO transfers (transfer, payer, request, request_key, "
                            "posted_at) VALUES (?, ?, ?, ?, ?)", "sssii");
    }
    for (size_t index = 0; index < count; index++) {
        struct event *event = &events[index];
        const char *payer = field(event, 0), *payee = field(event, 1);
        long long fen = atoll(field(event, 2));
        snprintf(event->id, sizeof event->id, "%011llx%016llx01", event->time_ms, event->number);
        put_text(transfers, event->id);
        put_text(transfers, payer);
        put_text(transfers, field(event, 3));
        put_number(transfers, hash(payer, field(event, 3)));
        put_number(transfers, event->time_ms);
        legs[2 * index] = (struct posting){payer, payee, event, -fen};
        legs[2 * index + 1] = (struct posting){payee, payer, event, fen};
    }
    flush(transfers);
}

// The fields are the payer, the payee, the fen and the request id.
static void write_transfers(size_t count) {
    write_requests(count);
    write_legs(count, "transfer", false);
}

// The fields are those of a transfer, and then the room, the gift and the count.
static void write_gifts(size_t count) {
    static struct table *gifts;
    if (!gifts) {
        gifts = prepare("INSERT INTO gifts (id, room, sender, host, gift, count, fen, host_fen, "
                        "sent_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", "sssssiiii");
    }
    write_requests(count);
    for (struct event *event = events; event < events + count; event++) {
        snprintf(event->data, sizeof event->data, "%.20s × %.64s in %.64s", field(event, 6),
                 field(event, 5), field(event, 4));
        put_text(gifts, event->id);
        put_text(gifts, field(event, 4));
        put_text(gifts, field(event, 0) + strlen("user:"));
        put_text(gifts, field(event, 1) + strlen("user:"));
        put_text(gifts, field(event, 5));
        put_number(gifts, atoll(field(event, 6)));
        put_number(gifts, atoll(field(event, 2)));
        put_number(gifts, atoll(field(event, 2)));
        put_number(gifts, event->time_ms);
    }
    flush(gifts);
    write_legs(count, "gift", true);
}

// The fields are the rain, the user, the packet and the fen.
static void write_grabs(size_t count) {
    static struct table *claims;
    if (!claims) {
        claims = prepare("INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at) "
                         "VALUES (?, ?, ?, ?, ?, ?)", "isiiii");
    }
    for (size_t index = 0; index < count; index++) {
        struct event *event = &events[index];
        long long grant = (redis_port << 48) | event->number, fen = atoll(field(event, 3));
        char *winner = event->name, *escrow = event->data;
        snprintf(event->id, sizeof event->id, "%011llx%016llx01", event->time_ms, grant);
        snprintf(winner, sizeof event->name, "user:%s", field(event, 1));
        snprintf(escrow, sizeof event->data, "escrow:%s", field(event, 0));
        put_number(claims, grant);
        put_text(claims, field(event, 0));
        put_number(claims, atoll(field(event, 1)));
        put_number(claims, atoll(field(event, 2)));
        put_number(claims, fen);
        put_number(claims, event->time_ms);
        legs[2 * index] = (struct posting){escrow, winner, event, -fen};
        legs[2 * index + 1] = (struct posting){winner, escrow, event, fen};
    }
    flush(claims);
    write_legs(count, "rain_payout", false);
}

// The fields are the SKU, the user, the quantity, the price, the expiry and the request id.
static void write_reservations(size_t count) {
    static struct table *orders, *movements, *outbox;
    if (!orders) {
        orders = prepare(
            "INSERT INTO orders (order_id, sku, slice, user, qty, price, state, reserved_at, "
            "expires_at, paid_fen, refunded_fen, restocked, request_hash) "
            "VALUES (?, ?, 0, ?, ?, ?, 'reserved', ?, ?, 0, 0, 0, ?)", "ssiiiiii");
        movements = prepare("INSERT INTO stock_movements (id, sku, order_id, movement, units, at) "
                            "VALUES (?, ?, ?, 'reserved', ?, ?)", "issii");
        outbox = prepare("INSERT INTO outbox (entry_id, id, type, subject, time, data) "
                         "VALUES (?, ?, 'order.reserved', ?, ?, ?)", "issis");
    }
    for (struct event *event = events; event < events + count; event++) {
        const char *sku = field(event, 0);
        long long user = atoll(field(event, 1)), quantity = atoll(field(event, 2));
        long long price = atoll(field(event, 3)), expires_ms = atoll(field(event, 4));
        snprintf(event->id, sizeof event->id, "%013llx", event->number);
        snprintf(event->name, sizeof event->name, "0-%lld", event->number);
        snprintf(event->data, sizeof event->data,
                 "{\"order\":\"%.13s\",\"sku\":\"%.64s\",\"user\":\"%lld\",\"qty\":%lld,"
                 "\"price\":%lld,\"expiresAt\":%lld}",
                 event->id, sku, user, quantity, price, expires_ms);
        put_text(orders, event->id);
        put_text(orders, sku);
        put_number(orders, user);
        put_number(orders, quantity);
        put_number(orders, price);
        put_number(orders, event->time_ms);
        put_number(orders, expires_ms);
        put_number(orders, hash(field(event, 1), field(event, 5)));
        put_number(movements, event->number);
        put_text(movements, sku);
        put_text(movements, event->id);
        put_number(movements, quantity);
        put_number(movements, event->time_ms);
        put_number(outbox, event->number);
        put_text(outbox, event->name);
        put_text(outbox, event->id);
        put_number(outbox, event->time_ms);
        put_text(outbox, event->data);
    }
    flush(orders);
    flush(movements);
    flush(outbox);
}

// The fields are the user, the cart's number, its lines, its expiry, and the request id or the
// payment. A cart that is paid in the batch of its reservation is written once.
static void write_carts(size_t count) {
    enum { LINES = 3 };
    static struct table *orders, *paid, *lines, *payments, *movements, *outbox;
    static struct { char sku[65], order[16], name[32], data[400]; } texts[BATCH][LINES];
    static const struct event *paid_by[BATCH];
    if (!orders) {
        orders = prepare(
            "INSERT INTO orders (order_id, sku, slice, user, qty, price, state, reserved_at, "
            "expires_at, paid_at, payment, paid_fen, refunded_fen, restocked, request_hash) "
            "VALUES (?, ?, 0, ?, ?, ?, ?, ?, ?, nullif(?, 0), nullif(?, ''), ?, 0, 0, ?)",
            "ssiiisiiisii");
        paid = prepare("UPDATE orders SET state = 'paid', paid_at = ?, payment = ?, paid_fen = ? "
                       "WHERE order_id = ?", "isis");
        lines = prepare("INSERT INTO cart_lines VALUES (?, ?, ?)", "ssi");
        payments = prepare("INSERT INTO payments (id, order_id, payment, fen, outcome, at) "
                           "VALUES (?, ?, ?, ?, 'captured', ?)", "issii");
        movements = prepare("INSERT INTO stock_movements (id, sku, order_id, movement, units, at) "
                            "VALUES (?, ?, ?, ?, ?, ?)", "isssii");
        outbox = prepare("INSERT INTO outbox (entry_id, id, type, subject, time, data) "
                         "VALUES (?, ?, ?, ?, ?, ?)", "isssis");
    }
    // Carts are numbered in the order of their reservations. This is the batch's first.
    static long long next_cart = 1;
    long long first_cart = next_cart;
    for (const struct event *event = events; event < events + count; event++) {
        long long cart = atoll(field(event, 1));
        if (cart == next_cart) paid_by[next_cart++ - first_cart] = NULL;
        else if (cart >= first_cart) paid_by[cart - first_cart] = event;
    }
    for (const struct event *event = events; event < events + count; event++) {
        bool is_payment = !strcmp(event->fields[8]->str, "payment");
        long long user = atoll(field(event, 0)), cart = atoll(field(event, 1)), quantity, price;
        const char *rest = field(event, 2), *type = is_payment ? "order.paid" : "order.reserved";
        const char *cart_id = texts[event - events][0].order;
        for (int line = 0, used; line < LINES; line++, rest += used) {
            __auto_type text = &texts[event - events][line];
            if (sscanf(rest, "%64s %lld %lld%n", text->sku, &quantity, &price, &used) != 3) {
                fail("a cart lacks a line");
            }
            long long id = (redis_port << 40) | (event->number * LINES + line);
            snprintf(text->order, sizeof text->order, "%013llx",
                     ((redis_port << 36) | (cart * LINES + line)) & 0xfffffffffffff);
            snprintf(text->name, sizeof text->name, "0-%lld", id);
            char data[sizeof text->data];
            snprintf(data, sizeof data,
                     "{\"order\":\"%.13s\",\"sku\":\"%.64s\",\"user\":\"%lld\",\"qty\":%lld,"
                     "\"%s\":%lld,\"%s\":\"%.64s\",\"cart\":\"%.13s\",\"lines\":%d}",
                     text->order, text->sku, user, quantity, is_payment ? "fen" : "price",
                     is_payment ? quantity * price : price, is_payment ? "payment" : "expiresAt",
                     field(event, is_payment ? 4 : 3), cart_id, LINES);
            put_number(outbox, id);
            put_text(outbox, text->name);
            put_text(outbox, type);
            put_text(outbox, text->order);
            put_number(outbox, event->time_ms);
            put_text(outbox, strcpy(text->data, data));
            put_number(movements, id);
            put_text(movements, text->sku);
            put_text(movements, text->order);
            put_text(movements, type + strlen("order."));
            put_number(movements, quantity);
            put_number(movements, event->time_ms);
            if (is_payment) {
                put_number(payments, id);
                put_text(payments, text->order);
                put_text(payments, field(event, 4));
                put_number(payments, quantity * price);
                put_number(payments, event->time_ms);
                if (cart >= first_cart) continue;
                put_number(paid, event->time_ms);
                put_text(paid, field(event, 4));
                put_number(paid, quantity * price);
                put_text(paid, text->order);
                continue;
            }
            const struct event *payment = paid_by[cart - first_cart];
            put_text(orders, text->order);
            put_text(orders, text->sku);
            put_number(orders, user);
            put_number(orders, quantity);
            put_number(orders, price);
            put_text(orders, payment ? "paid" : "reserved");
            put_number(orders, event->time_ms);
            put_number(orders, atoll(field(event, 3)));
            put_number(orders, payment ? payment->time_ms : 0);
            put_text(orders, payment ? field(payment, 4) : "");
            put_number(orders, payment ? quantity * price : 0);
            put_number(orders, hash(field(event, 0), field(event, 4)));
            put_text(lines, text->order);
            put_text(lines, cart_id);
            put_number(lines, LINES);
        }
    }
    struct table *tables[] = {orders, paid, lines, payments, movements, outbox};
    for (size_t index = 0; index < sizeof tables / sizeof *tables; index++) flush(tables[index]);
}

static redisReply *checked(redisContext *redis, redisReply *reply) {
    if (!reply) fail(redis->errstr);
    if (reply->type == REDIS_REPLY_ERROR) fail(reply->str);
    return reply;
}

// Reads up to `most` entries into `events` from `first` on, and returns their number.
static size_t read_stream(struct source *one, const char *stream, bool blocks, size_t first, int most) {
    static long long total;
    one->reply = checked(one->redis, redisCommand(
        one->redis, blocks ? "XREAD COUNT %d BLOCK 0 STREAMS %s %llu-%llu"
                           : "XREAD COUNT %d STREAMS %s %llu-%llu",
        most, stream, one->last_ms, one->last_number));
    if (one->reply->type == REDIS_REPLY_NIL) return 0;
    redisReply *entries = one->reply->element[0]->element[1];
    for (size_t index = 0; index < entries->elements; index++) {
        redisReply **entry = entries->element[index]->element;
        char *dash;
        one->last_ms = strtoull(entry[0]->str, &dash, 10);
        one->last_number = strtoull(dash + 1, NULL, 10);
        struct event *event = &events[first + index];
        event->fields = entry[1]->element;
        event->time_ms = (long long)one->last_ms;
        event->number = ++total;
    }
    return entries->elements;
}

static void record_position(const struct source *one) {
    char sql[160];
    snprintf(sql, sizeof sql, "REPLACE INTO cursors VALUES ('log-%lld', %llu, %llu)", one->port,
             one->last_ms, one->last_number);
    query(sql);
}

int main(int count, char **arguments) {
    int source_count = count - 4;
    if (source_count < 1 || source_count > MAX_SOURCES)
        fail("use: consumer transfer|gift|reserve|cart|grab GATHER_MS MARIADB_PORT REDIS_PORT...");
    void (*write_batch)(size_t) = write_reservations;
    if (strcmp(arguments[1], "transfer") == 0) write_batch = write_transfers;
    if (strcmp(arguments[1], "gift") == 0) write_batch = write_gifts;
    if (strcmp(arguments[1], "grab") == 0) write_batch = write_grabs;
    // A group reads the stream of carts too, so that one is not trimmed.
    bool has_carts = strcmp(arguments[1], "cart") == 0;
    if (has_carts) write_batch = write_carts;
    struct source sources[MAX_SOURCES] = {0}, *end = sources + source_count;
    for (struct source *one = sources; one < end; one++) {
        one->port = atoi(arguments[4 + (one - sources)]);
        one->redis = redisConnect("127.0.0.1", (int)one->port);
        if (!one->redis || one->redis->err) fail("Redis cannot be reached");
    }
    redis_port = sources[0].port;
    if (!(database = mysql_init(NULL))) fail("out of memory");
    if (!mysql_real_connect(database, "127.0.0.1", "edge", "", "edge", atoi(arguments[3]), 0, 0)) {
        fail(mysql_error(database));
    }
    for (int most = BATCH / source_count;;) {
        size_t size = 0;
        bool is_behind = false;
        for (struct source *one = sources; one < end; one++) {
            size_t some = read_stream(one, has_carts ? "events" : "log", source_count == 1, size, most);
            is_behind |= some == (size_t)most;
            size += some;
        }
        if (size) {
            query("START TRANSACTION");
            write_batch(size);
            for (struct source *one = sources; one < end; one++) record_position(one);
            query("COMMIT");
        }
        for (struct source *one = sources; one < end; one++) {
            freeReplyObject(one->reply);
            if (size && !has_carts) freeReplyObject(checked(one->redis, redisCommand(
                one->redis, "XTRIM log MINID %llu-%llu", one->last_ms, one->last_number + 1)));
        }
        if (!is_behind) usleep(1000 * (useconds_t)atoi(arguments[2]));
    }
}
