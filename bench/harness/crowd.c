// The WebSocket subscribers of one room, and its publisher.
//
//     crowd downpour|nchan|nats SUBSCRIBE_PORT PUBLISH_PORT MEMBERS EVENTS_PER_SECOND
//
// A round of size N (see client.h) publishes N events of 100 bytes on a fixed schedule and lasts at
// least N / EVENTS_PER_SECOND seconds. Each member must receive each event once, in order and byte
// for byte. Latency counts from the time at which an event was due, so a late publish adds to it.

#include "client.h"

enum { EVENT_BYTES = 100, SEQUENCE_AT = 10, SEQUENCE_DIGITS = 10 };
static const char EVENT_START[] = "{\"bench\":\"";

static enum { DOWNPOUR, NCHAN, NATS } server;
static struct connection publisher;
static uint64_t members, subscribed, interval_ns;
static uint64_t published, round_first, round_began_ns;

// The JSON object with this sequence number. It is valid until the next call.
static const char *event_text(uint64_t sequence) {
    static char text[EVENT_BYTES + 1];
    if (!text[0]) {
        memset(text, 'x', EVENT_BYTES);
        memcpy(text, EVENT_START, SEQUENCE_AT);
        memcpy(text + EVENT_BYTES - 2, "\"}", 2);
    }
    for (int digit = SEQUENCE_DIGITS - 1; digit >= 0; digit--, sequence /= 10)
        text[SEQUENCE_AT + digit] = (char)('0' + sequence % 10);
    return text;
}

static uint64_t due_ns(uint64_t sequence) {
    return round_began_ns + (sequence - round_first) * interval_ns;
}

static void send_text(struct connection *one, const char *text) {
    send_frame(one, server == NATS ? BINARY : TEXT, text, strlen(text));
}

static void on_event(struct connection *one, const char *event, size_t length) {
    if (one->completed == published)
        fail("member %td received more events than were published", one - connections + 1);
    if (length < EVENT_BYTES || memcmp(event, event_text(one->completed), EVENT_BYTES))
        fail("member %td expected event %llu and received %.*s", one - connections + 1,
             (unsigned long long)one->completed, (int)length, event);
    record_latency(due_ns(one->completed++));
}

static void on_line(struct connection *one, const char *line, size_t length) {
    const char *event = find(line, length, EVENT_START);
    if (event) {
        on_event(one, event, length - (size_t)(event - line));
    } else if (server == DOWNPOUR && !reply_to_ping(one, line, length)) {
        if (find(line, length, "\"error\":") || find(line, length, "\"unsubscribe\":"))
            fail("downpour sent %.*s", (int)length, line);
        if (find(line, length, "\"subscribe\":")) subscribed++;
    } else if (server == NATS && length >= 4) {
        if (!memcmp(line, "-ERR", 4)) fail("nats-server sent %.*s", (int)length, line);
        if (!memcmp(line, "PING", 4)) send_text(one, "PONG\r\n");
        if (!memcmp(line, "PONG", 4)) subscribed++;
    }
}

static size_t parse_resp(struct connection *one, const char *bytes, size_t length) {
    (void)one;
    if (memchr(bytes, '-', length)) fail("ROOM.PUBLISH failed: %.*s", (int)length, bytes);
    return length;
}

static void join(struct connection *one, uint16_t port) {
    switch (server) {
        case DOWNPOUR:
            open_websocket(one, port, "/v1/ws");
            sign_in(one);
            send_text(one, "{\"id\":2,\"subscribe\":{\"channel\":\"room:bench\"}}");
            break;
        case NCHAN:
            open_websocket(one, port, "/subscribe");
            subscribed++;
            break;
        case NATS:
            // The PONG confirms the subscription before it.
            open_websocket(one, port, "/");
            send_text(one, "CONNECT {\"verbose\":false}\r\nSUB bench 1\r\nPING\r\n");
            break;
    }
}

static void open_publisher(uint16_t port) {
    if (server == DOWNPOUR) dial(&publisher, port, parse_resp);
    else open_websocket(&publisher, port, server == NCHAN ? "/publish" : "/");
    if (server == NATS) send_text(&publisher, "CONNECT {\"verbose\":false}\r\n");
}

static void publish(void) {
    char text[200];
    const char *event = event_text(published++);
    switch (server) {
        case DOWNPOUR:
            snprintf(text, sizeof text,
                     "*4\r\n$12\r\nROOM.PUBLISH\r\n$5\r\nbench\r\n$1\r\n-\r\n$%d\r\n%s\r\n",
                     EVENT_BYTES, event);
            send_bytes(&publisher, text, strlen(text));
            break;
        case NCHAN: send_text(&publisher, event); break;
        case NATS:
            snprintf(text, sizeof text, "PUB bench %d\r\n%s\r\n", EVENT_BYTES, event);
            send_text(&publisher, text);
            break;
    }
}

static void poll_until_time(uint64_t deadline_ns) {
    for (uint64_t now = now_ns(); now < deadline_ns; now = now_ns())
        if (poll_once((int)((deadline_ns - now + 999999) / 1000000)))
            fail("stdin ended or had a command during a round");
}

static void run_round(uint64_t events) {
    expect_latencies(events * members);
    round_first = published;
    round_began_ns = now_ns();
    while (published < round_first + events) {
        publish();
        poll_until_time(due_ns(published));
    }
    poll_until(&latency_count, events * members, "deliveries");
}

int main(int argc, char **argv) {
    if (argc != 6)
        fail("usage: crowd downpour|nchan|nats SUBSCRIBE_PORT PUBLISH_PORT MEMBERS "
             "EVENTS_PER_SECOND");
    if (!strcmp(argv[1], "downpour")) server = DOWNPOUR;
    else if (!strcmp(argv[1], "nchan")) server = NCHAN;
    else if (!strcmp(argv[1], "nats")) server = NATS;
    else fail("the server is downpour, nchan or nats, not %s", argv[1]);
    uint16_t port = (uint16_t)number(argv[2], UINT16_MAX);
    members = number(argv[4], MAX_CONNECTIONS);
    interval_ns = SECOND_NS / number(argv[5], 1000);
    for (uint64_t at = 0; at < members; at++) {
        join(&connections[at], port);
        poll_once(0);
    }
    poll_until(&subscribed, members, "subscriptions");
    open_publisher((uint16_t)number(argv[3], UINT16_MAX));
    serve_rounds();
    return 0;
}
