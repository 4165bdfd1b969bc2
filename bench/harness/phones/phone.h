// One phone: its connection, its time-outs and its back-off, which are those of Centrifugo's SDKs.
//
// A viewer has joined when it has opened a WebSocket, signed in and entered the room. An HTTP phone
// has joined when /healthz has replied, which shows that the server has accepted the connection.
// A phone has at most one request under way.

#pragma once

#include "tally.h"
#include "tls13.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MAX_PHONES = 19000, MAX_PORTS = 8, MAX_MESSAGE = 2048 };
enum { TIMEOUT_MS = 5000, MIN_BACKOFF_MS = 500, MAX_BACKOFF_MS = 20000 };
enum { TEXT = 1, CLOSE = 8, PING = 9, PONG = 10, DRAINING = 3001 };

enum state {
    OFFLINE, DIALING, OPENING, CONNECTING, SUBSCRIBING, AWAITS_RESUBSCRIPTION,
    // From here on, the phone has joined.
    IDLE, ASKING, AWAITS_RETRY,
};

struct request {
    bool exists, is_reservation, is_retry;
    uint64_t arrival_ns, key, token;
};

struct phone {
    enum state state;
    int descriptor;
    bool is_listed;  // in `idle`
    unsigned failures, command_id;
    uint64_t token, offline_since_ns;
    struct request request;
    struct buffer input;
    struct tls tls;
};

static struct phone phones[MAX_PHONES];
// When each phone's time-out or pause ends, or 0. They are apart so that a scan is cheap.
static uint64_t alarms_ns[MAX_PHONES];
// Phones that were idle when they were listed, the longest idle first.
static struct { struct phone *ring[MAX_PHONES]; uint64_t head, tail; } idle;
static struct { const char *lines; size_t width; uint64_t count, next; } tokens;
static uint16_t ports[MAX_PORTS];
static int port_count, poller;
static bool are_viewers, uses_tls, retries;
static uint64_t joined, outstanding;
// What the phone that is being handled will send.
static struct buffer output;

static uint64_t take_token(void) {
    if (tokens.next >= tokens.count) fail("the file of tokens is used up");
    return tokens.next++;
}

// The arguments of "%.*s" for a token.
#define TOKEN(number) (int)tokens.width - 1, tokens.lines + (number) * tokens.width

static void enter(struct phone *phone, enum state state, uint64_t alarm_ms) {
    joined += (uint64_t)((state >= IDLE) - (phone->state >= IDLE));
    phone->state = state;
    alarms_ns[phone - phones] = alarm_ms ? now_ns() + alarm_ms * MS_NS : 0;
    if (state != IDLE || phone->is_listed) return;
    phone->is_listed = true;
    idle.ring[idle.tail++ % MAX_PHONES] = phone;
}

static struct phone *take_idle_phone(void) {
    while (idle.head < idle.tail) {
        struct phone *phone = idle.ring[idle.head++ % MAX_PHONES];
        phone->is_listed = false;
        if (phone->state == IDLE) return phone;
    }
    return NULL;
}

// Full jitter, but no sooner than the server has asked.
static uint64_t backoff_ms(struct phone *phone, uint64_t asked_ms) {
    uint64_t span = (uint64_t)MIN_BACKOFF_MS << (phone->failures < 6 ? phone->failures : 6);
    phone->failures++;
    if (span > MAX_BACKOFF_MS) span = MAX_BACKOFF_MS;
    uint64_t ms = MIN_BACKOFF_MS + (uint64_t)random() % span;
    if (ms > MAX_BACKOFF_MS) ms = MAX_BACKOFF_MS;
    return ms > asked_ms ? ms : asked_ms;
}

static void end_request(struct phone *phone) {
    phone->request.exists = false;
    outstanding--;
}

// Closes the connection and dials again later. `cause` is counted if the phone had not joined.
static void hang_up(struct phone *phone, enum counter cause, uint64_t asked_ms) {
    if (phone->state == ASKING) tally.counts[cause == JOINS_TIMED_OUT ? TIMED_OUT : CUT]++;
    if (phone->request.exists && !retries) end_request(phone);
    if (phone->state >= IDLE) {
        tally.counts[DEPARTURES]++;
        tally.departed_ns = phone->offline_since_ns = now_ns();
    }
    if (phone->state < IDLE || cause == DISMISSED) tally.counts[cause]++;
    close(phone->descriptor);
    phone->input.length = output.length = 0;
    enter(phone, OFFLINE, cause == DISMISSED ? 0 : backoff_ms(phone, asked_ms));
}

// A phone sends so little that a socket which does not take it all has failed.
static void flush(struct phone *phone) {
    if (!output.length) return;
    ssize_t sent = send(phone->descriptor, output.bytes, output.length, MSG_NOSIGNAL);
    if (sent != (ssize_t)output.length) hang_up(phone, JOINS_FAILED, 0);
    output.length = 0;
}

static void write_bytes(struct phone *phone, const void *bytes, size_t length) {
    if (uses_tls) tls_seal(&phone->tls, APPLICATION, bytes, length, &output);
    else append(&output, bytes, length);
}

static void write_frame(struct phone *phone, int opcode, const char *payload, size_t length) {
    static const uint8_t mask[4] = {0x5d, 0xc1, 0x27, 0x9a};
    uint8_t frame[8 + MAX_MESSAGE];
    size_t at = length < 126 ? 2 : 4;
    frame[0] = (uint8_t)(0x80 | opcode);
    frame[1] = (uint8_t)(0x80 | (length < 126 ? length : 126));
    frame[2] = (uint8_t)(length >> 8);
    frame[3] = (uint8_t)length;
    memcpy(frame + at, mask, 4);
    at += 4;
    for (size_t index = 0; index < length; index++)
        frame[at + index] = (uint8_t)payload[index] ^ mask[index % 4];
    write_bytes(phone, frame, at + length);
}

// Writes an HTTP request, or a command once the WebSocket is open.
__attribute__((format(printf, 2, 3)))
static void say(struct phone *phone, const char *format, ...) {
    char text[MAX_MESSAGE];
    va_list list;
    va_start(list, format);
    size_t length = (size_t)vsnprintf(text, sizeof text, format, list);
    va_end(list);
    if (length >= sizeof text) fail("a message is longer than %d bytes", MAX_MESSAGE);
    if (are_viewers && phone->state > OPENING) write_frame(phone, TEXT, text, length);
    else write_bytes(phone, text, length);
}

static void dial(struct phone *phone) {
    // Each phone has its own source address, from 127.1.0.1 on, so ports do not run out.
    struct sockaddr_in from = {.sin_family = AF_INET}, to = {.sin_family = AF_INET};
    from.sin_addr.s_addr = htonl(0x7f010001 + (uint32_t)(phone - phones));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(ports[random() % port_count]);
    int on = 1, descriptor = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) fail("socket: %s; raise `ulimit -n` or use fewer phones", strerror(errno));
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(descriptor, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    if (bind(descriptor, (struct sockaddr *)&from, sizeof from)) fail("bind: %s", strerror(errno));
    tally.counts[DIALS]++;
    phone->descriptor = descriptor;
    enter(phone, DIALING, TIMEOUT_MS);
    if (connect(descriptor, (struct sockaddr *)&to, sizeof to) && errno != EINPROGRESS)
        return hang_up(phone, JOINS_FAILED, 0);
    struct epoll_event event = {.events = EPOLLOUT, .data.ptr = phone};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &event)) fail("epoll: %s", strerror(errno));
}

static void send_opening(struct phone *phone) {
    if (!are_viewers) return say(phone, "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
    say(phone, "GET /v1/ws HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\n"
               "Connection: Upgrade\r\nSec-WebSocket-Key: ZG93bnBvdXItYmVuY2gtMQ==\r\n"
               "Sec-WebSocket-Version: 13\r\n\r\n");
}

static void subscribe(struct phone *phone) {
    enter(phone, SUBSCRIBING, TIMEOUT_MS);
    say(phone, "{\"id\":%u,\"subscribe\":{\"channel\":\"room:show\"}}", ++phone->command_id);
}

// A viewer asks many times, so it takes from pools whose limit for one user is above 1. An HTTP grab
// has no header to spare: short requests are the hardest case, since they look cheap to a server.
static void send_request(struct phone *phone) {
    struct request *request = &phone->request;
    unsigned long long key = request->key;
    tally.counts[RETRIES] += request->is_retry;
    enter(phone, ASKING, TIMEOUT_MS);
    if (are_viewers && request->is_reservation)
        say(phone, "{\"id\":%u,\"rpc\":{\"method\":\"stock.reserve\",\"data\":"
                   "{\"sku\":\"show\",\"qty\":1,\"key\":\"k%llu\"}}}", ++phone->command_id, key);
    else if (are_viewers)
        say(phone, "{\"id\":%u,\"rpc\":{\"method\":\"rain.grab\",\"data\":"
                   "{\"id\":\"show\",\"key\":\"k%llu\"}}}", ++phone->command_id, key);
    else if (request->is_reservation)
        say(phone, "POST /v1/stock/sale/reserve HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   "Authorization: Bearer %.*s\r\nIdempotency-Key: k%llu\r\n"
                   "Content-Type: application/json\r\nContent-Length: 9\r\n\r\n{\"qty\":1}",
            TOKEN(request->token), key);
    else
        say(phone, "POST /v1/rains/rain/grab HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   "Authorization: Bearer %.*s\r\n\r\n", TOKEN(request->token));
}

static void retry_request(struct phone *phone) {
    phone->request.is_retry = true;
    send_request(phone);
}

static void on_joined(struct phone *phone) {
    tally.counts[JOINS]++;
    tally.joined_ns = now_ns();
    record_since(&tally.join_us, phone->offline_since_ns);
    phone->failures = 0;
    if (phone->request.exists) retry_request(phone);
    else enter(phone, IDLE, 0);
}

// The number that follows `label`, or 0.
static uint64_t number_after(const char *text, size_t length, const char *label) {
    const char *found = find(text, length, label);
    return found ? strtoull(found + strlen(label), NULL, 10) : 0;
}

// What a rejection says. A time in milliseconds is more exact than Retry-After, so it comes first.
struct rejection { bool is_shed; uint64_t wait_ms; };

static struct rejection read_rejection(const char *text, size_t length) {
    struct rejection rejection = {.is_shed = find(text, length, "overloaded") != NULL,
                                  .wait_ms = number_after(text, length, "; wait ")};
    if (!rejection.wait_ms) rejection.wait_ms = 1000 * number_after(text, length, "Retry-After:");
    const char *blank = find(text, length, "\r\n\r\n"), *body = blank ? blank + 4 : text;
    if (!rejection.is_shed) note_unexpected(body, length - (size_t)(body - text));
    return rejection;
}

static void on_rejected_join(struct phone *phone, const char *text, size_t length) {
    struct rejection rejection = read_rejection(text, length);
    hang_up(phone, rejection.is_shed ? JOINS_SHED : JOINS_FAILED, rejection.wait_ms);
}

static void on_outcome(struct phone *phone, const char *text, size_t length, bool is_temporary) {
    struct request *request = &phone->request;
    if (find(text, length,
             request->is_reservation ? "\"outcome\":\"reserved\"" : "\"outcome\":\"granted\"")) {
        tally.served_ns = now_ns();
        bool is_late = tally.served_ns - request->arrival_ns > TIMEOUT_MS * MS_NS;
        tally.counts[is_late ? SERVED_LATE : SERVED]++;
        tally.counts[REPLAYED] += find(text, length, "\"replayed\":true") != NULL;
        record_since(&tally.served_us, request->arrival_ns);
    } else {
        struct rejection rejection = read_rejection(text, length);
        tally.counts[rejection.is_shed ? SHED : is_temporary ? UNAVAILABLE : OTHER]++;
        if (rejection.is_shed && !request->is_retry)
            record_since(&tally.shed_us, request->arrival_ns);
        if (is_temporary && retries)
            return enter(phone, AWAITS_RETRY, backoff_ms(phone, rejection.wait_ms));
    }
    phone->failures = 0;
    end_request(phone);
    enter(phone, IDLE, 0);
}

// Handles the HTTP response at the start of the input and returns its length, or 0 if incomplete.
static size_t parse_response(struct phone *phone, const char *text, size_t length) {
    const char *blank = find(text, length, "\r\n\r\n");
    if (!blank) return 0;
    size_t head = (size_t)(blank + 4 - text);
    const char *field = strcasestr(text, "\r\nContent-Length:");
    size_t size = head + (field && field < blank ? strtoul(field + 17, NULL, 10) : 0);
    if (length < size) return 0;
    int status = atoi(text + 9);
    if (phone->state == ASKING) {
        on_outcome(phone, text, size, status == 429 || status >= 500);
    } else if (phone->state != OPENING || status != (are_viewers ? 101 : 200)) {
        on_rejected_join(phone, text, size);
    } else if (are_viewers) {
        enter(phone, CONNECTING, TIMEOUT_MS);
        say(phone, "{\"id\":%u,\"connect\":{\"token\":\"%.*s\"}}", ++phone->command_id,
            TOKEN(phone->token));
    } else {
        on_joined(phone);
    }
    return size;
}

static void on_line(struct phone *phone, const char *line, size_t length) {
    if (length == 2) return say(phone, "{}");
    if (strncmp(line, "{\"id\":", 6)) {
        if (phone->state < IDLE || !find(line, length, "\"unsubscribe\":")) return;
        // The viewer has lost its position in the room.
        tally.counts[RESUBSCRIPTIONS]++;
        if (phone->state == ASKING) tally.counts[CUT]++;
        if (phone->request.exists && !retries) end_request(phone);
        phone->offline_since_ns = now_ns();
        return subscribe(phone);
    }
    if (strtoul(line + 6, NULL, 10) != phone->command_id) return;
    bool is_error = find(line, length, "\"error\":{");
    if (phone->state == ASKING) {
        on_outcome(phone, line, length, is_error && find(line, length, "\"temporary\":true"));
    } else if (phone->state == CONNECTING) {
        if (is_error) on_rejected_join(phone, line, length);
        else subscribe(phone);
    } else if (phone->state == SUBSCRIBING) {
        if (!is_error) return on_joined(phone);
        tally.counts[RESUBSCRIPTIONS]++;
        uint64_t asked_ms = read_rejection(line, length).wait_ms;
        enter(phone, AWAITS_RESUBSCRIPTION, backoff_ms(phone, asked_ms));
    }
}

// Handles the frame at the start of the input and returns its length, or 0 if it is incomplete.
static size_t parse_frame(struct phone *phone, const char *bytes, size_t length) {
    const uint8_t *head = (const uint8_t *)bytes;
    if (length < 2) return 0;
    if (!(head[0] & 0x80) || (head[1] & 0x80)) fail("a fragmented or masked frame");
    size_t header = head[1] == 127 ? 10 : head[1] == 126 ? 4 : 2, size = header == 2 ? head[1] : 0;
    if (length < header) return 0;
    for (size_t at = 2; at < header; at++) size = (size << 8) | head[at];
    if (length - header < size) return 0;
    const char *from = bytes + header, *end = from + size;
    int opcode = head[0] & 15;
    if (opcode == PING && size < 126) write_frame(phone, PONG, from, size);
    if (opcode == CLOSE) {
        int code = size < 2 ? 0 : (head[header] << 8) | head[header + 1];
        if (code >= 3500 && code < 4000) {
            note_unexpected(from + 2, size - 2);
            hang_up(phone, DISMISSED, 0);
        } else if (code == DRAINING) {
            hang_up(phone, JOINS_FAILED, 0);
        } else {
            on_rejected_join(phone, from + 2, size < 2 ? 0 : size - 2);
        }
    }
    while (opcode == TEXT && from < end && phone->state != OFFLINE) {
        const char *stop = memchr(from, '\n', (size_t)(end - from));
        if (!stop) stop = end;
        on_line(phone, from, (size_t)(stop - from));
        from = stop + 1;
    }
    return header + size;
}

static void on_readable(struct phone *phone) {
    static char bytes[1 << 16];
    ssize_t count = recv(phone->descriptor, bytes, sizeof bytes, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
    bool is_open = count > 0;
    if (is_open && uses_tls) {
        bool was_established = phone->tls.stage == ESTABLISHED;
        is_open = tls_receive(&phone->tls, bytes, (size_t)count, &phone->input, &output);
        if (!was_established && phone->tls.stage == ESTABLISHED) send_opening(phone);
    } else if (is_open) {
        append(&phone->input, bytes, (size_t)count);
    }
    while (phone->input.length) {
        size_t used = (are_viewers && phone->state > OPENING ? parse_frame : parse_response)(
            phone, phone->input.bytes, phone->input.length);
        if (phone->state == OFFLINE) return;
        if (!used) break;
        consume(&phone->input, used);
    }
    if (!is_open) hang_up(phone, JOINS_FAILED, 0);
}

static void on_socket_event(struct phone *phone, uint32_t events) {
    if (phone->state != DIALING) {
        on_readable(phone);
    } else if (events & (EPOLLERR | EPOLLHUP)) {
        hang_up(phone, JOINS_FAILED, 0);
    } else {
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = phone};
        epoll_ctl(poller, EPOLL_CTL_MOD, phone->descriptor, &event);
        // One time-out covers TCP, TLS and the upgrade.
        phone->state = OPENING;
        if (uses_tls) tls_begin(&phone->tls, &output);
        else send_opening(phone);
    }
    flush(phone);
}

static void on_alarm(struct phone *phone) {
    if (phone->state == OFFLINE) dial(phone);
    else if (phone->state == AWAITS_RESUBSCRIPTION) subscribe(phone);
    else if (phone->state == AWAITS_RETRY) retry_request(phone);
    else hang_up(phone, JOINS_TIMED_OUT, 0);
    flush(phone);
}
