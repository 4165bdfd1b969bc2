// Closed-loop orders over RESP2: a batch of reservations, then a batch with their payments.
//
//     orders PORT CONNECTIONS PIPELINE FEN RESERVE PAY
//
// RESERVE and PAY are encoded commands without their last three arguments. A reservation ends with
// a new user, the quantity 1 and a request id; a payment with the order, a payment id and FEN.
// Any outcome other than `reserved` or `paid` is fatal. A round of size N (see client.h) is N paid
// orders, and an order's latency lasts from its reservation to the reply to its payment.

#include "client.h"

enum { MAX_PIPELINE = 1024, MAX_HEAD = 200, MAX_ORDER = 64, MAX_COMMAND = 400 };

struct batch {
    char (*orders)[MAX_ORDER + 1];
    unsigned count, replies;
};

static struct batch batches[MAX_CONNECTIONS];
static char output[MAX_PIPELINE * MAX_COMMAND];
static const char *reserve_head, *pay_head;
static char fen[24];
static uint64_t connection_count, pipeline, started, goal, paid;
static uint64_t next_id;

static parser parse_reservations, parse_payments;

static char *append(char *to, const char *word) {
    size_t length = strlen(word);
    *to++ = '$';
    if (length >= 10) *to++ = (char)('0' + length / 10);
    *to++ = (char)('0' + length % 10);
    return stpcpy(stpcpy(stpcpy(to, "\r\n"), word), "\r\n");
}

static char *append_number(char *to, uint64_t value) {
    char digits[24] = "", *first = digits + sizeof digits - 1;
    do *--first = (char)('0' + value % 10);
    while (value /= 10);
    return append(to, first);
}

static void send_reservations(struct connection *one) {
    struct batch *batch = &batches[one - connections];
    char *end = output;
    batch->replies = 0;
    for (batch->count = 0; batch->count < pipeline && started < goal; batch->count++) {
        // A bijection, so users are distinct and come in no order.
        uint32_t user = (uint32_t)(++started * 2654435761u);
        end = append_number(stpcpy(end, reserve_head), user);
        end = append_number(append(end, "1"), next_id++);
    }
    one->parse = parse_reservations;
    one->sent_ns = now_ns();
    send_bytes(one, output, (size_t)(end - output));
}

static void send_payments(struct connection *one) {
    struct batch *batch = &batches[one - connections];
    char *end = output;
    batch->replies = 0;
    for (unsigned at = 0; at < batch->count; at++) {
        end = append(stpcpy(end, pay_head), batch->orders[at]);
        end = append(append_number(end, next_id++), fen);
    }
    one->parse = parse_payments;
    send_bytes(one, output, (size_t)(end - output));
}

// Returns the position after `text`, or NULL if only a part of it has arrived.
static const char *expect(const char *from, const char *end, const char *text) {
    size_t rest = (size_t)(end - from), length = strlen(text);
    if (memcmp(from, text, rest < length ? rest : length))
        fail("unexpected reply: %.*s", (int)(rest < 200 ? rest : 200), from);
    return rest < length ? NULL : from + length;
}

// Returns the start of the next line, or NULL if this one is incomplete or `from` is NULL.
static const char *next_line(const char *from, const char *end) {
    const char *stop = from ? memchr(from, '\n', (size_t)(end - from)) : NULL;
    return stop ? stop + 1 : NULL;
}

static size_t parse_reservations(struct connection *one, const char *bytes, size_t length) {
    struct batch *batch = &batches[one - connections];
    const char *from = bytes, *end = bytes + length;
    while (from < end) {
        if (batch->replies == batch->count) fail("more replies arrived than requests were sent");
        const char *order = next_line(expect(from, end, "*3\r\n$8\r\nreserved\r\n$"), end);
        const char *expiry = next_line(order, end), *next = next_line(expiry, end);
        if (!next) break;
        ptrdiff_t size = expiry - order - 2;
        if (size < 1 || size > MAX_ORDER) fail("an order id has %td bytes", size);
        *(char *)mempcpy(batch->orders[batch->replies++], order, (size_t)size) = 0;
        from = next;
    }
    if (batch->replies == batch->count) send_payments(one);
    return (size_t)(from - bytes);
}

static size_t parse_payments(struct connection *one, const char *bytes, size_t length) {
    struct batch *batch = &batches[one - connections];
    const char *from = bytes, *end = bytes + length;
    while (from < end) {
        if (batch->replies == batch->count) fail("more replies arrived than requests were sent");
        const char *next = expect(from, end, "*1\r\n$4\r\npaid\r\n");
        if (!next) break;
        batch->replies++;
        paid++;
        record_latency(one->sent_ns);
        from = next;
    }
    if (batch->replies == batch->count) send_reservations(one);
    return (size_t)(from - bytes);
}

// No connection is a WebSocket.
static void on_line(struct connection *one, const char *line, size_t length) {
    fail("connection %td received a frame: %.*s", one - connections, (int)length, line);
}

static void run_round(uint64_t size) {
    expect_latencies(size);
    goal += size;
    for (uint64_t at = 0; at < connection_count; at++) send_reservations(&connections[at]);
    poll_until(&paid, goal, "payments");
}

int main(int argc, char **argv) {
    if (argc != 7) fail("usage: orders PORT CONNECTIONS PIPELINE FEN RESERVE PAY");
    uint16_t port = (uint16_t)number(argv[1], UINT16_MAX);
    connection_count = number(argv[2], MAX_CONNECTIONS);
    pipeline = number(argv[3], MAX_PIPELINE);
    snprintf(fen, sizeof fen, "%llu", (unsigned long long)number(argv[4], UINT32_MAX));
    reserve_head = argv[5];
    pay_head = argv[6];
    if (strlen(reserve_head) > MAX_HEAD || strlen(pay_head) > MAX_HEAD)
        fail("RESERVE and PAY have at most %d bytes each", MAX_HEAD);
    // Ids have 19 digits. The clock counts faster than they do, so a later generator repeats none.
    next_id = clock_ns(CLOCK_REALTIME);
    for (uint64_t at = 0; at < connection_count; at++) {
        batches[at].orders = calloc(pipeline, sizeof *batches[at].orders);
        if (!batches[at].orders) fail("out of memory");
        dial(&connections[at], port, parse_reservations);
    }
    serve_rounds();
    return 0;
}
