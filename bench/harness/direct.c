// Closed-loop direct messages between pairs of WebSockets.
//
//     direct downpour|nats PORT PAIRS IN_FLIGHT
//
// In a round of size N (see client.h) each sender sends N texts of 100 bytes to its recipient, each
// with a key. A message is in flight until the server has confirmed it and the recipient has it.
// The recipient acknowledges each message by itself. Texts must arrive in order and byte for byte;
// a message that is sent again is ignored.
//
// Each command is a frame of its own. The commands that one read causes share one write a socket.

#include "client.h"

enum { TEXT_BYTES = 100, MAX_IN_FLIGHT = 256 };
static const char TEXT_START[] = "bench-";

struct output {
    unsigned char *bytes;
    size_t length;
};

// The sender of pair N is connection 2N and user 2N + 1. Its recipient is the next one.
struct pair {
    uint64_t sent, confirmed, delivered, completed;
    uint64_t sent_ns[MAX_IN_FLIGHT];
    char ack_subject[128];  // of the JetStream message whose body comes next
    struct output outputs[2];
};

static bool is_nats;
static struct pair *pairs;
static uint64_t pair_count, in_flight, goal, ready, acks_confirmed;

static struct pair *pair_of(const struct connection *one) {
    return &pairs[(one - connections) / 2];
}

static struct connection *sender_of(const struct pair *pair) {
    return &connections[2 * (pair - pairs)];
}

// The text with this number in this pair. It is valid until the next call.
static const char *message_text(const struct pair *pair, uint64_t sequence) {
    static char text[TEXT_BYTES + 1];
    if (!text[0]) {
        memset(text, 'x', TEXT_BYTES);
        memcpy(text, TEXT_START, sizeof TEXT_START - 1);
    }
    uint64_t digits = (uint64_t)(pair - pairs) * 10000000000 + sequence;
    for (int at = 14; at >= 0; at--, digits /= 10)
        text[sizeof TEXT_START - 1 + at] = (char)('0' + digits % 10);
    return text;
}

static void flush(struct pair *pair) {
    for (int side = 0; side < 2; side++) {
        struct output *output = &pair->outputs[side];
        send_bytes(sender_of(pair) + side, (const char *)output->bytes, output->length);
        output->length = 0;
    }
}

__attribute__((format(printf, 2, 3))) static void queue(struct connection *one, const char *format,
                                                        ...) {
    char text[256];
    va_list list;
    va_start(list, format);
    size_t length = (size_t)vsnprintf(text, sizeof text, format, list);
    va_end(list);
    struct output *output = &pair_of(one)->outputs[(one - connections) % 2];
    if (output->length > in_flight * FRAME_BYTES) flush(pair_of(one));
    output->length +=
        encode_frame(output->bytes + output->length, is_nats ? BINARY : TEXT, text, length);
}

static void send_message(struct pair *pair) {
    unsigned long long sequence = pair->sent++;
    const char *text = message_text(pair, sequence);
    ptrdiff_t index = pair - pairs;
    pair->sent_ns[sequence % MAX_IN_FLIGHT] = now_ns();
    if (is_nats) {
        enum { HEADER_BYTES = sizeof "NATS/1.0\r\nNats-Msg-Id: 00000-0000000000\r\n\r\n" - 1 };
        queue(sender_of(pair),
              "HPUB dm.%td sent.%td %d %d\r\nNATS/1.0\r\nNats-Msg-Id: %05td-%010llu\r\n\r\n%s\r\n",
              index, index, HEADER_BYTES, HEADER_BYTES + TEXT_BYTES, index, sequence, text);
    } else {
        queue(sender_of(pair),
              "{\"id\":%llu,\"rpc\":{\"method\":\"dm.send\",\"data\":{\"to\":\"%td\","
              "\"key\":\"%05td-%010llu\",\"text\":\"%s\"}}}",
              sequence + 2, 2 * index + 2, index, sequence, text);
    }
}

static void advance(struct pair *pair) {
    while (pair->completed < pair->confirmed && pair->completed < pair->delivered)
        record_latency(pair->sent_ns[pair->completed++ % MAX_IN_FLIGHT]);
    while (pair->sent < goal && pair->sent < pair->completed + in_flight) send_message(pair);
}

static void on_delivery(struct connection *one, const char *text, size_t length) {
    struct pair *pair = pair_of(one);
    if (length < TEXT_BYTES) fail("a message is too short: %.*s", (int)length, text);
    int order = memcmp(text, message_text(pair, pair->delivered), TEXT_BYTES);
    if (order < 0) return;
    if (order > 0 || pair->delivered == pair->sent)
        fail("recipient %td expected message %llu and received %.*s", pair - pairs,
             (unsigned long long)pair->delivered, (int)length, text);
    pair->delivered++;
    if (is_nats) {
        queue(one, "PUB %s 0\r\n\r\n", pair->ack_subject);
    } else {
        const char *seq = find(text, length, "\"seq\":");
        if (!seq) fail("a message has no seq: %.*s", (int)length, text);
        queue(one, "{\"id\":%llu,\"rpc\":{\"method\":\"inbox.ack\",\"data\":{\"seq\":%llu}}}",
              (unsigned long long)pair->delivered + 1, strtoull(seq + 6, NULL, 10));
    }
}

static bool begins(const char *line, size_t length, const char *text) {
    return length >= strlen(text) && !memcmp(line, text, strlen(text));
}

static void on_nats_line(struct connection *one, const char *line, size_t length) {
    struct pair *pair = pair_of(one);
    if (begins(line, length, "HMSG ")) {
        const char *subject = find(line, length, "$JS.ACK.");
        const char *end = subject ? memchr(subject, ' ', length - (size_t)(subject - line)) : NULL;
        if (!end) fail("nats-server sent %.*s", (int)length, line);
        int size = (int)(end - subject);
        snprintf(pair->ack_subject, sizeof pair->ack_subject, "%.*s", size, subject);
    } else if (begins(line, length, "{\"stream\":") && !find(line, length, "duplicate")) {
        pair->confirmed++;
    } else if (begins(line, length, "PING")) {
        queue(one, "PONG\r\n");
    } else if (begins(line, length, "PONG")) {
        ready++;
    } else if (begins(line, length, "-ERR") || begins(line, length, "{")) {
        fail("nats-server sent %.*s", (int)length, line);
    }
}

static void on_downpour_line(struct connection *one, const char *line, size_t length) {
    bool is_sender = one == sender_of(pair_of(one));
    if (reply_to_ping(one, line, length)) return;
    if (is_sender && find(line, length, "\"outcome\":\"sent\"")) pair_of(one)->confirmed++;
    else if (!is_sender && find(line, length, "\"rpc\":")) acks_confirmed++;
    else if (find(line, length, "\"connect\":")) ready++;
    else fail("downpour sent %.*s", (int)length, line);
}

static void on_line(struct connection *one, const char *line, size_t length) {
    const char *text = find(line, length, TEXT_START);
    if (text) on_delivery(one, text, length - (size_t)(text - line));
    else if (is_nats) on_nats_line(one, line, length);
    else on_downpour_line(one, line, length);
}

static size_t parse_and_send(struct connection *one, const char *bytes, size_t length) {
    size_t used = parse_frames(one, bytes, length);
    advance(pair_of(one));
    flush(pair_of(one));
    return used;
}

static void run_round(uint64_t size) {
    expect_latencies(size * pair_count);
    goal += size;
    for (struct pair *pair = pairs; pair < pairs + pair_count; pair++) {
        advance(pair);
        flush(pair);
    }
    poll_until(&latency_count, size * pair_count, "messages");
    if (!is_nats) poll_until(&acks_confirmed, goal * pair_count, "replies to inbox.ack");
}

static void join(struct pair *pair, int side, uint16_t port) {
    struct connection *one = sender_of(pair) + side;
    pair->outputs[side].bytes = malloc((in_flight + 1) * FRAME_BYTES);
    if (!pair->outputs[side].bytes) fail("out of memory");
    open_websocket(one, port, is_nats ? "/" : "/v1/ws");
    one->parse = parse_and_send;
    // The PONG confirms the subscription before it.
    if (is_nats)
        queue(one, "CONNECT {\"verbose\":false,\"headers\":true}\r\nSUB %s.%td 1\r\nPING\r\n",
              side ? "inbox" : "sent", pair - pairs);
    else sign_in(one);
    flush(pair);
}

int main(int argc, char **argv) {
    if (argc != 5 || (strcmp(argv[1], "downpour") && strcmp(argv[1], "nats")))
        fail("usage: direct downpour|nats PORT PAIRS IN_FLIGHT");
    is_nats = !strcmp(argv[1], "nats");
    uint16_t port = (uint16_t)number(argv[2], UINT16_MAX);
    pair_count = number(argv[3], MAX_CONNECTIONS / 2);
    in_flight = number(argv[4], MAX_IN_FLIGHT);
    pairs = calloc(pair_count, sizeof *pairs);
    if (!pairs) fail("out of memory");
    for (uint64_t at = 0; at < 2 * pair_count; at++) join(&pairs[at / 2], at % 2, port);
    poll_until(&ready, 2 * pair_count, "connect replies");
    serve_rounds();
    return 0;
}
