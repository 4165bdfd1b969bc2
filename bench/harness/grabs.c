// Closed-loop grabs that differ only in their transport: an rpc on a WebSocket, or an HTTP request.
//
//     grabs rpc|http PORT CONNECTIONS
//
// Each connection is one user and has one request under way. In a round of size N (see client.h)
// each user grabs once from each of the next N rains, which are named rain-0, rain-1 and so on.
// Every reply must be a new grant.

#include "client.h"

static bool is_rpc;
static uint64_t users, signed_in, rains;

static void grab(struct connection *one) {
    char text[160];
    unsigned long long rain = one->completed;
    one->sent_ns = now_ns();
    if (is_rpc) {
        int length = snprintf(
            text, sizeof text,
            "{\"id\":%llu,\"rpc\":{\"method\":\"rain.grab\",\"data\":{\"id\":\"rain-%llu\"}}}",
            rain + 2, rain);
        send_frame(one, TEXT, text, (size_t)length);
    } else {
        int length = snprintf(
            text, sizeof text,
            "POST /v1/rains/rain-%llu/grab HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n"
            "X-User: %td\r\n\r\n", rain, one - connections + 1);
        send_bytes(one, text, (size_t)length);
    }
}

static void on_reply(struct connection *one, const char *reply, size_t length) {
    if (!find(reply, length, "\"outcome\":\"granted\"") || find(reply, length, "\"replayed\""))
        fail("a reply is not a new grant: %.*s", (int)length, reply);
    record_latency(one->sent_ns);
    if (++one->completed < rains) grab(one);
}

static void on_line(struct connection *one, const char *line, size_t length) {
    if (reply_to_ping(one, line, length)) return;
    if (signed_in == users) on_reply(one, line, length);
    else if (find(line, length, "\"connect\":")) signed_in++;
    else fail("connect failed: %.*s", (int)length, line);
}

// The body is one flat JSON object, so the first closing brace behind the header ends the response.
static size_t parse_http(struct connection *one, const char *bytes, size_t length) {
    const char *body = find(bytes, length, "\r\n\r\n");
    if (!body) return 0;
    if (strncmp(bytes, "HTTP/1.1 200", 12)) fail("a grab failed: %.*s", (int)length, bytes);
    const char *end = memchr(body, '}', length - (size_t)(body - bytes));
    if (!end) return 0;
    on_reply(one, body, (size_t)(end + 1 - body));
    return (size_t)(end + 1 - bytes);
}

static void run_round(uint64_t size) {
    expect_latencies(size * users);
    rains += size;
    for (uint64_t at = 0; at < users; at++) grab(&connections[at]);
    poll_until(&latency_count, size * users, "grants");
}

int main(int argc, char **argv) {
    if (argc != 4 || (strcmp(argv[1], "rpc") && strcmp(argv[1], "http")))
        fail("usage: grabs rpc|http PORT CONNECTIONS");
    is_rpc = !strcmp(argv[1], "rpc");
    uint16_t port = (uint16_t)number(argv[2], UINT16_MAX);
    users = number(argv[3], MAX_CONNECTIONS);
    for (uint64_t at = 0; at < users; at++) {
        if (is_rpc) {
            open_websocket(&connections[at], port, "/v1/ws");
            sign_in(&connections[at]);
        } else {
            dial(&connections[at], port, parse_http);
        }
    }
    if (is_rpc) poll_until(&signed_in, users, "connect replies");
    serve_rounds();
    return 0;
}
