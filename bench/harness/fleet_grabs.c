// Closed-loop HTTP grabs at many servers.
//
//     fleet_grabs DIRECTORY CONNECTIONS PORT...
//
// Each port gets that many connections, with one request under way on each. Before a round (see
// client.h), the harness writes each port's requests to DIRECTORY/PORT, with a NUL after each.
// Every reply must be a new grant, an entry, or a 503 or 504, after which the request is sent again.

#include "client.h"

enum { MAX_SERVERS = 64 };

static struct server {
    char path[4096];
    FILE *requests;
} servers[MAX_SERVERS];
static uint64_t server_count;

// By connection: the request that is under way.
static struct request {
    char *text;
    size_t capacity;
    // After a 504 the grab may have taken effect, so its next reply may be a repeat.
    int is_unknown;
} sent[MAX_CONNECTIONS];

static void grab(struct connection *one) {
    struct request *request = &sent[one - connections];
    FILE *requests = servers[(uint64_t)(one - connections) % server_count].requests;
    ssize_t length = getdelim(&request->text, &request->capacity, 0, requests);
    if (length <= 0) return;
    one->sent_ns = now_ns();
    send_bytes(one, request->text, (size_t)length - 1);
}

static void on_line(struct connection *one, const char *reply, size_t length) {
    int is_served = find(reply, length, "\"outcome\":\"granted\"") ||
                    find(reply, length, "\"outcome\":\"entered\"");
    int is_repeat = find(reply, length, "\"replayed\"") != NULL;
    if (is_repeat ? !sent[one - connections].is_unknown : !is_served)
        fail("a reply is not a new grant: %.*s", (int)length, reply);
    sent[one - connections].is_unknown = 0;
    record_latency(one->sent_ns);
    grab(one);
}

// The body is one flat JSON object, so the first closing brace behind the header ends the response.
static size_t parse_http(struct connection *one, const char *bytes, size_t length) {
    const char *body = find(bytes, length, "\r\n\r\n");
    if (!body) return 0;
    int is_unknown = !strncmp(bytes, "HTTP/1.1 504", 12);
    sent[one - connections].is_unknown |= is_unknown;
    int is_rejected = is_unknown || !strncmp(bytes, "HTTP/1.1 503", 12);
    if (!is_rejected && strncmp(bytes, "HTTP/1.1 200", 12))
        fail("a grab failed: %.*s", (int)length, bytes);
    const char *end = memchr(body, '}', length - (size_t)(body - bytes));
    if (!end) return 0;
    if (is_rejected) {
        // Many nodes on one core can miss their leases. The pause gives them time to recover.
        if (now_ns() - one->sent_ns > 30000000000) fail("30 s of errors: %.*s", (int)length, bytes);
        usleep(1000);
        const char *text = sent[one - connections].text;
        send_bytes(one, text, strlen(text));
    } else {
        on_line(one, body, (size_t)(end + 1 - body));
    }
    return (size_t)(end + 1 - bytes);
}

static uint64_t connection_count;

static void run_round(uint64_t size) {
    expect_latencies(size);
    for (uint64_t at = 0; at < server_count; at++) {
        servers[at].requests = fopen(servers[at].path, "r");
        if (!servers[at].requests) fail("%s: %s", servers[at].path, strerror(errno));
    }
    for (uint64_t at = 0; at < connection_count; at++) grab(&connections[at]);
    poll_until(&latency_count, size, "grants");
    for (uint64_t at = 0; at < server_count; at++) fclose(servers[at].requests);
}

int main(int argc, char **argv) {
    if (argc < 4 || argc > 3 + MAX_SERVERS)
        fail("usage: fleet_grabs DIRECTORY CONNECTIONS PORT... (up to %d ports)", MAX_SERVERS);
    char **ports = argv + 3;
    server_count = (uint64_t)argc - 3;
    connection_count = server_count * number(argv[2], MAX_CONNECTIONS / server_count);
    for (uint64_t at = 0; at < server_count; at++)
        snprintf(servers[at].path, sizeof servers[at].path, "%s/%s", argv[1], ports[at]);
    for (uint64_t at = 0; at < connection_count; at++)
        dial(&connections[at], (uint16_t)number(ports[at % server_count], UINT16_MAX), parse_http);
    serve_rounds();
    return 0;
}
