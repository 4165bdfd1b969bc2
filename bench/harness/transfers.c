// Closed-loop transfers between wallets, as RESP2 commands or as MariaDB queries.
//
//     transfers resp|mariadb fund|random|hot PORTS CONNECTIONS PIPELINE WALLETS REQUEST REPLY
//
// In REQUEST, <-from-> and <--to--> become wallet numbers, which count from 10000000, and
// <---request----> becomes a unique id. A RESP reply must be REPLY followed by an integer. After
// -TRYAGAIN the request is sent again. MariaDB must reply OK; the user is root, the database bench.
//
// With `fund`, a round of size N (see client.h) pays into each of the next N wallets. Otherwise it
// lasts N milliseconds, and random wallets pay other random ones, or the `hot` one after the last.
// The figures of client.h count batches. They follow a line with the number of transfers and, for
// the last payees, how many transfers they have received less those they have paid.

#include "client.h"

enum { FIRST_WALLET = 10000000, MAX_WALLETS = 50000000, WALLET_DIGITS = 8, ID_DIGITS = 16 };
enum { MAX_PIPELINE = 1024, MAX_REQUEST = 250, LAST_PAYEES = 1024, PACKET_HEADER = 4 };

struct transfer {
    uint32_t from, to;
    uint64_t id;
};

// A connection's batch. Rejected transfers move to its front, and begin the next one.
struct batch {
    struct transfer *items;
    unsigned count, replies, rejected;
};

static enum { FUND, RANDOM, HOT } pattern;
static struct batch batches[MAX_CONNECTIONS];
static char request[MAX_REQUEST + 1];
static const char *reply, *from_field, *to_field, *id_field;
static size_t request_length, reply_length;
static uint64_t connection_count, pipeline, wallets, signed_in, busy;
static uint64_t next_id, funded, fund_goal, end_ns, transfers, retries;
static uint32_t last_payees[LAST_PAYEES];
static int32_t *changes;

// xorshift64* (Vigna, 2016).
static uint32_t random_below(uint64_t limit) {
    static uint64_t state = 0x9e3779b97f4a7c15;
    state ^= state >> 12;
    state ^= state << 25;
    state ^= state >> 27;
    return (uint32_t)((((state * 2685821657736338717u) >> 32) * limit) >> 32);
}

static struct transfer next_transfer(void) {
    struct transfer one = {.from = random_below(wallets), .id = next_id++};
    if (pattern == FUND) one.to = (uint32_t)funded++;
    else if (pattern == HOT) one.to = (uint32_t)wallets;
    else one.to = (one.from + 1 + random_below(wallets - 1)) % (uint32_t)wallets;
    return one;
}

static void fill(char *copy, const char *field, int digits, uint64_t value) {
    if (!field) return;
    for (; digits--; value /= 10) copy[field - request + digits] = (char)('0' + value % 10);
}

static void send_batch(struct connection *one) {
    static char output[MAX_PIPELINE * MAX_REQUEST];
    struct batch *batch = &batches[one - connections];
    one->sent_ns = now_ns();
    batch->count = batch->rejected;
    batch->replies = batch->rejected = 0;
    while (batch->count < pipeline) {
        if (pattern == FUND ? funded == fund_goal : one->sent_ns >= end_ns) break;
        batch->items[batch->count++] = next_transfer();
    }
    if (!batch->count) return;
    busy++;
    for (unsigned at = 0; at < batch->count; at++) {
        char *copy = memcpy(output + at * request_length, request, request_length);
        fill(copy, from_field, WALLET_DIGITS, FIRST_WALLET + batch->items[at].from);
        fill(copy, to_field, WALLET_DIGITS, FIRST_WALLET + batch->items[at].to);
        fill(copy, id_field, ID_DIGITS, batch->items[at].id);
    }
    send_bytes(one, output, batch->count * request_length);
}

static void on_reply(struct connection *one, bool is_done) {
    struct batch *batch = &batches[one - connections];
    if (batch->replies == batch->count) fail("more replies arrived than requests were sent");
    struct transfer item = batch->items[batch->replies++];
    if (is_done) {
        changes[item.from] -= pattern != FUND;
        changes[item.to]++;
        last_payees[transfers++ % LAST_PAYEES] = item.to;
    } else {
        batch->items[batch->rejected++] = item;
        retries++;
    }
    if (batch->replies < batch->count) return;
    record_latency(one->sent_ns);
    busy--;
    send_batch(one);
}

// No connection is a WebSocket.
static void on_line(struct connection *one, const char *line, size_t length) {
    fail("connection %td received a frame: %.*s", one - connections, (int)length, line);
}

static size_t parse_resp(struct connection *one, const char *bytes, size_t length) {
    size_t used = 0;
    while (used < length) {
        const char *from = bytes + used;
        size_t rest = length - used, fixed = rest < reply_length ? rest : reply_length;
        bool is_error = *from == '-';
        if (is_error) fixed = 0;
        if (memcmp(from, reply, fixed)) fail("unexpected reply: %.*s", (int)rest, from);
        const char *end = memchr(from + fixed, '\n', rest - fixed);
        if (!end) break;
        if (is_error && strncmp(from, "-TRYAGAIN", 9)) fail("%.*s", (int)(end - from), from);
        on_reply(one, !is_error);
        used = (size_t)(end + 1 - bytes);
    }
    return used;
}

// HandshakeResponse41 without a password. The flags are CONNECT_WITH_DB, PROTOCOL_41,
// SECURE_CONNECTION and MULTI_RESULTS; then come the largest packet and the character set.
static void log_in(struct connection *one) {
    static const char names[] = "root\0\0bench";
    char packet[PACKET_HEADER + 32 + sizeof names] = "\0\0\0\1" "\x08\x82\x02\0" "\0\0\0\1" "\x08";
    packet[0] = sizeof packet - PACKET_HEADER;
    memcpy(packet + PACKET_HEADER + 32, names, sizeof names);
    send_bytes(one, packet, sizeof packet);
}

// One request is under way, so a read holds at most one packet. Sequence number 0 is the greeting.
static size_t parse_mariadb(struct connection *one, const char *bytes, size_t length) {
    const unsigned char *head = (const unsigned char *)bytes;
    if (length <= PACKET_HEADER) return 0;
    size_t size = PACKET_HEADER + (head[0] | ((size_t)head[1] << 8) | ((size_t)head[2] << 16));
    if (length < size) return 0;
    if (head[4] == 0xff) fail("MariaDB replied %.*s", (int)size - 7, bytes + 7);
    if (head[3] == 0) log_in(one);
    else if (head[4] != 0) fail("MariaDB sent a packet of type %d instead of OK", head[4]);
    else if (signed_in < connection_count) signed_in++;
    else on_reply(one, true);
    return size;
}

static void run_round(uint64_t size) {
    if (pattern == FUND && (fund_goal += size) > wallets) fail("all wallets are funded");
    expect_latencies(MAX_LATENCIES);
    transfers = retries = 0;
    end_ns = now_ns() + size * 1000000;
    for (uint64_t at = 0; at < connection_count; at++) send_batch(&connections[at]);
    while (busy) poll_until(&transfers, transfers + 1, "transfers");
    if (!transfers) fail("the round ended before its first request");
    printf("{\"transfers\": %llu, \"retries\": %llu", (unsigned long long)transfers,
           (unsigned long long)retries);
    for (uint64_t at = 0; at < transfers && at < LAST_PAYEES; at++)
        printf(", \"%u\": %d", FIRST_WALLET + last_payees[at], changes[last_payees[at]]);
    puts("}");
}

static void read_request(const char *text, bool is_query) {
    // A query is a packet whose first byte is COM_QUERY.
    size_t start = is_query ? PACKET_HEADER + 1 : 0;
    request_length = start + strlen(text);
    if (request_length > MAX_REQUEST) fail("a request has at most %d bytes", MAX_REQUEST);
    request[0] = (char)(request_length - PACKET_HEADER);
    request[PACKET_HEADER] = 3;
    memcpy(request + start, text, strlen(text) + 1);
    from_field = find(request, request_length, "<-from->");
    to_field = find(request, request_length, "<--to-->");
    id_field = find(request, request_length, "<---request---->");
}

int main(int argc, char **argv) {
    if (argc != 9)
        fail("usage: transfers resp|mariadb fund|random|hot PORTS CONNECTIONS PIPELINE WALLETS "
             "REQUEST REPLY");
    bool is_mariadb = !strcmp(argv[1], "mariadb");
    if (!is_mariadb && strcmp(argv[1], "resp")) fail("there is no protocol %s", argv[1]);
    pattern = !strcmp(argv[2], "fund") ? FUND : !strcmp(argv[2], "hot") ? HOT : RANDOM;
    if (pattern == RANDOM && strcmp(argv[2], "random")) fail("there is no pattern %s", argv[2]);
    uint16_t ports[16];
    unsigned port_count = 0;
    for (char *word = strtok(argv[3], ","); word; word = strtok(NULL, ",")) {
        if (port_count == sizeof ports / sizeof *ports) fail("too many ports");
        ports[port_count++] = (uint16_t)number(word, UINT16_MAX);
    }
    if (!port_count) fail("no port");
    connection_count = number(argv[4], MAX_CONNECTIONS);
    pipeline = number(argv[5], is_mariadb ? 1 : MAX_PIPELINE);
    wallets = number(argv[6], MAX_WALLETS);
    read_request(argv[7], is_mariadb);
    reply = argv[8];
    reply_length = strlen(reply);
    // The clock counts faster than transfers do, so a later generator repeats no id.
    next_id = now_ns();
    changes = calloc(wallets + 1, sizeof *changes);
    for (uint64_t at = 0; at < connection_count; at++) {
        batches[at].items = calloc(pipeline, sizeof *batches[at].items);
        if (!changes || !batches[at].items) fail("out of memory");
        dial(&connections[at], ports[at % port_count], is_mariadb ? parse_mariadb : parse_resp);
    }
    if (is_mariadb) poll_until(&signed_in, connection_count, "logins");
    serve_rounds();
    return 0;
}
