// Single calls over RESP2 in a closed loop, whose replies are flat arrays.
//
//     single_calls alone|wait PLAN CONNECTIONS PORT...
//
// The connections are dealt to the ports. Before a round (see client.h), the harness writes the
// files PLAN0, PLAN1 and so on, one for each port, with an inline command on each line. With
// `wait`, a `WAIT 1 0` goes with each call. A call that gets TRYAGAIN or UNKNOWN is sent again.

#include "client.h"

enum { MAX_PORTS = 64, MAX_CALLERS = 1024, MAX_CALL = 256 };
static const char WAIT[] = "WAIT 1 0\r\n";

static char calls[MAX_CALLERS][MAX_CALL + sizeof WAIT];
static FILE *plans[MAX_PORTS];
static const char *plan_path;
static bool waits;
static uint64_t caller_count, port_count;

static void start(struct connection *one) {
    char *call = calls[one - connections];
    if (!fgets(call, MAX_CALL, plans[(uint64_t)(one - connections) % port_count])) return;
    if (waits) strcat(call, WAIT);
    one->sent_ns = now_ns();
    send_bytes(one, call, strlen(call));
}

static size_t parse_reply(struct connection *one, const char *bytes, size_t length) {
    const char *next = bytes, *end = bytes + length;
    for (long lines = 1 + waits; lines; lines--) {
        const char *stop = memchr(next, '\n', (size_t)(end - next));
        if (!stop) return 0;
        if (*next == '*') lines += atol(next + 1);
        if (*next == '$' && next[1] != '-') lines++;
        next = stop + 1;
    }
    if (find(bytes, length, "-TRYAGAIN") || find(bytes, length, "-UNKNOWN")) {
        usleep(1000);
        send_bytes(one, calls[one - connections], strlen(calls[one - connections]));
    } else if (*bytes != '*' || next != end || (waits && memcmp(end - 4, ":1\r\n", 4))) {
        fail("unexpected reply: %.*s", (int)length, bytes);
    } else {
        record_latency(one->sent_ns);
        start(one);
    }
    return length;
}

// No connection is a WebSocket.
static void on_line(struct connection *one, const char *line, size_t length) {
    fail("connection %td received a frame: %.*s", one - connections, (int)length, line);
}

static void run_round(uint64_t size) {
    for (uint64_t at = 0; at < port_count; at++) {
        char path[4096];
        snprintf(path, sizeof path, "%s%d", plan_path, (int)at);
        if (!(plans[at] = fopen(path, "r"))) fail("%s cannot be read", path);
    }
    expect_latencies(size);
    for (uint64_t at = 0; at < caller_count; at++) start(&connections[at]);
    poll_until(&latency_count, size, "replies");
    for (uint64_t at = 0; at < port_count; at++) fclose(plans[at]);
}

int main(int argc, char **argv) {
    if (argc < 5 || argc > 4 + MAX_PORTS)
        fail("usage: single_calls alone|wait PLAN CONNECTIONS PORT...");
    waits = !strcmp(argv[1], "wait");
    plan_path = argv[2];
    caller_count = number(argv[3], MAX_CALLERS);
    port_count = (uint64_t)argc - 4;
    if (caller_count < port_count) fail("each port needs a connection");
    for (uint64_t at = 0; at < caller_count; at++)
        dial(&connections[at], (uint16_t)number(argv[4 + at % port_count], UINT16_MAX), parse_reply);
    serve_rounds();
    return 0;
}
