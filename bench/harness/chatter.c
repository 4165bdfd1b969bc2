// The viewers of the room `bench`, who like, chat and read its recent chat.
//
//     chatter PORT TOKENS burst|closed|CALLS_PER_SECOND
//
// The file TOKENS has a line for each viewer. In its turn, a viewer sends the three calls at once.
// A round of size N (see client.h) lasts N seconds, and then waits for the remaining replies.
//
//     burst    Each viewer has one turn, at the start.
//     closed   A viewer has its next turn as soon as it has all replies.
//     a rate   Turns follow a fixed schedule. A viewer skips them for as long as the node has asked
//              it to wait, or while it has MAX_UNDER_WAY calls without a reply.
//
// A round prints two lines before that of client.h: `{}` once the load is on, and its counts.

#include "client.h"

enum { CALLS_IN_TURN = 3, MAX_UNDER_WAY = 48, JOINS_AT_ONCE = 100, TURNS_BETWEEN_POLLS = 256 };

static enum { BURST, CLOSED, SCHEDULED } mode;
static struct viewer {
    uint64_t resumes_ns, last_id;
    unsigned under_way;
} states[MAX_CONNECTIONS];
static uint64_t viewers, signed_in, subscribed, calls_per_second, began_ns, ends_ns;
static struct counts {
    uint64_t sent, skipped, served, shed, failed;
} counts;

__attribute__((format(printf, 2, 3)))
static void send_text(struct connection *one, const char *format, ...) {
    char text[FRAME_BYTES];
    va_list list;
    va_start(list, format);
    int length = vsnprintf(text, sizeof text, format, list);
    va_end(list);
    send_frame(one, TEXT, text, (size_t)length);
}

static void subscribe(struct connection *one) {
    send_text(one, "{\"id\":2,\"subscribe\":{\"channel\":\"room:bench\"}}");
}

static void take_turn(struct connection *one) {
    static const char *const calls[CALLS_IN_TURN] = {
        "\"rpc\":{\"method\":\"room.like\",\"data\":{\"room\":\"bench\"}}",
        "\"publish\":{\"channel\":\"room:bench\",\"data\":{\"text\":\"is it still in stock?\"}}",
        "\"rpc\":{\"method\":\"room.messages\",\"data\":{\"room\":\"bench\",\"count\":5}}"};
    unsigned char frames[CALLS_IN_TURN * FRAME_BYTES];
    size_t length = 0;
    struct viewer *viewer = &states[one - connections];
    // An id is the call's time in microseconds, so a reply gives its own latency.
    uint64_t id = (now_ns() - began_ns) / 1000;
    if (id < viewer->last_id) id = viewer->last_id;
    for (int call = 0; call < CALLS_IN_TURN; call++) {
        char text[160];
        int size = snprintf(text, sizeof text, "{\"id\":%llu,%s}", (unsigned long long)++id,
                            calls[call]);
        length += encode_frame(frames + length, TEXT, text, (size_t)size);
    }
    viewer->last_id = id;
    send_bytes(one, (const char *)frames, length);
    viewer->under_way += CALLS_IN_TURN;
    counts.sent += CALLS_IN_TURN;
}

static void on_error(struct viewer *viewer, const char *line, size_t length) {
    static const char WAIT[] = "wait ";
    if (!find(line, length, "\"temporary\":true")) fail("the node sent %.*s", (int)length, line);
    if (find(line, length, "overloaded")) counts.shed++;
    else counts.failed++;
    const char *wait = find(line, length, WAIT);
    if (!wait) return;
    uint64_t resumes_ns = received_ns + strtoull(wait + strlen(WAIT), NULL, 10) * 1000000;
    if (resumes_ns > viewer->resumes_ns) viewer->resumes_ns = resumes_ns;
}

static void on_line(struct connection *one, const char *line, size_t length) {
    if (reply_to_ping(one, line, length) || length < 6 || memcmp(line, "{\"id\":", 6)) return;
    char *rest;
    uint64_t id = strtoull(line + 6, &rest, 10);
    bool is_error = !strncmp(rest, ",\"error\":", 9);
    struct viewer *viewer = &states[one - connections];
    if (signed_in < viewers) {
        if (is_error) fail("connect failed: %.*s", (int)length, line);
        signed_in++;
        return;
    }
    if (is_error) on_error(viewer, line, length);
    if (subscribed < viewers) {
        if (is_error) subscribe(one);
        else subscribed++;
        return;
    }
    counts.served += !is_error;
    record_latency(began_ns + id * 1000);
    if (!--viewer->under_way && mode == CLOSED && received_ns < ends_ns) take_turn(one);
}

// Returns true if further turns are due already.
static bool take_due_turns(uint64_t now) {
    uint64_t due = (now - began_ns) / 1000 * calls_per_second / 1000000;
    for (int taken = 0; counts.sent + counts.skipped < due;) {
        uint64_t at = (counts.sent + counts.skipped) / CALLS_IN_TURN % viewers;
        if (now < states[at].resumes_ns || states[at].under_way >= MAX_UNDER_WAY) {
            counts.skipped += CALLS_IN_TURN;
        } else {
            take_turn(&connections[at]);
            if (++taken == TURNS_BETWEEN_POLLS) return true;
        }
    }
    return false;
}

static void run_round(uint64_t seconds) {
    expect_latencies(MAX_LATENCIES);
    counts = (struct counts){0};
    began_ns = now_ns();
    ends_ns = began_ns + seconds * SECOND_NS;
    for (uint64_t at = 0; at < viewers; at++) {
        states[at].last_id = 0;
        if (mode != SCHEDULED) take_turn(&connections[at]);
    }
    puts("{}");
    fflush(stdout);
    for (uint64_t now = now_ns(); now < ends_ns; now = now_ns()) {
        bool is_behind = mode == SCHEDULED && take_due_turns(now);
        if (poll_once(is_behind ? 0 : 1)) fail("stdin ended or had a command during a round");
    }
    poll_until(&latency_count, counts.sent, "replies");
    printf("{\"sent\": %.0f, \"skipped\": %.0f, \"served\": %.0f, \"shed\": %.0f, "
           "\"failed\": %.0f, \"seconds\": %.3f}\n",
           (double)counts.sent, (double)counts.skipped, (double)counts.served, (double)counts.shed,
           (double)counts.failed, (double)(now_ns() - began_ns) / 1e9);
}

static void join(uint16_t port, FILE *tokens) {
    char token[FRAME_BYTES];
    while (fgets(token, sizeof token, tokens)) {
        if (viewers == MAX_CONNECTIONS) fail("there are more than %d tokens", MAX_CONNECTIONS);
        struct connection *one = &connections[viewers++];
        open_websocket(one, port, "/v1/ws");
        send_text(one, "{\"id\":1,\"connect\":{\"token\":\"%.*s\"}}", (int)strcspn(token, "\n"),
                  token);
        if (viewers % 10 == 0) poll_until(&signed_in, viewers, "connect replies");
    }
    if (!viewers) fail("there are no tokens");
    poll_until(&signed_in, viewers, "connect replies");
    for (uint64_t at = 0; at < viewers; at++) {
        if (at % JOINS_AT_ONCE == 0) poll_until(&subscribed, at, "subscriptions");
        subscribe(&connections[at]);
    }
    poll_until(&subscribed, viewers, "subscriptions");
}

int main(int argc, char **argv) {
    if (argc != 4) fail("usage: chatter PORT TOKENS burst|closed|CALLS_PER_SECOND");
    mode = !strcmp(argv[3], "burst") ? BURST : !strcmp(argv[3], "closed") ? CLOSED : SCHEDULED;
    if (mode == SCHEDULED) calls_per_second = number(argv[3], 10000000);
    FILE *tokens = fopen(argv[2], "r");
    if (!tokens) fail("%s: %s", argv[2], strerror(errno));
    join((uint16_t)number(argv[1], UINT16_MAX), tokens);
    fclose(tokens);
    serve_rounds();
    return 0;
}
