// Closed-loop HTTP grabs by distinct users, each over a new TLS connection.
//
//     handshakes PORT CONNECTIONS CERTIFICATE PATH
//
// Every handshake must be a full one of TLS 1.3, with X25519, AES-128-GCM and that certificate, and
// every reply a new grant. The client then sends close_notify and resets the connection. A round of
// size N (see client.h) is N connections, and a latency lasts from connect to the complete reply.

#include "client.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

enum { MAX_CONCURRENT = 1000, MAX_PATH = 200, MAX_REPLY = 1024 };
static const char CIPHER[] = "TLS_AES_128_GCM_SHA256";

struct exchange {
    SSL *session;
    bool has_asked;
    size_t length;
    char reply[MAX_REPLY + 1];
};

static struct exchange exchanges[MAX_CONCURRENT];
static SSL_CTX *context;
static const char *path;
static uint16_t port;
static uint64_t connection_count, started, goal, asked, granted;

static parser parse_records;

__attribute__((noreturn)) static void fail_tls(const char *what) {
    const char *reason = ERR_reason_error_string(ERR_get_error());
    fail("%s: %s", what, reason ? reason : "the TLS session ended");
}

// Returns whether an OpenSSL call succeeded; false if it needs more input.
static bool succeeded(SSL *session, int result, const char *what) {
    if (result <= 0 && SSL_get_error(session, result) != SSL_ERROR_WANT_READ) fail_tls(what);
    return result > 0;
}

static void flush(struct connection *one) {
    BIO *output = SSL_get_wbio(exchanges[one - connections].session);
    char *bytes;
    long length = BIO_get_mem_data(output, &bytes);
    send_bytes(one, bytes, (size_t)length);
    (void)BIO_reset(output);
}

static void begin(struct connection *one) {
    if (started == goal) return;
    started++;
    SSL *session = SSL_new(context);
    BIO *input = BIO_new(BIO_s_mem()), *output = BIO_new(BIO_s_mem());
    if (!session || !input || !output) fail("out of memory");
    SSL_set_bio(session, input, output);
    exchanges[one - connections] = (struct exchange){.session = session};
    one->sent_ns = now_ns();
    dial(one, port, parse_records);
    succeeded(session, SSL_connect(session), "handshake");
    flush(one);
}

static void check_handshake(SSL *session) {
    int group = (int)SSL_get_negotiated_group(session);
    if (SSL_session_reused(session)) fail("a session was resumed");
    if (SSL_version(session) != TLS1_3_VERSION || group != NID_X25519 ||
        strcmp(SSL_get_cipher_name(session), CIPHER))
        fail("negotiated %s with %s and %s", SSL_get_version(session), OBJ_nid2sn(group),
             SSL_get_cipher_name(session));
}

static void ask(struct exchange *exchange) {
    char request[MAX_PATH + 128];
    // A bijection, so users are distinct and come in no order.
    uint32_t user = (uint32_t)(++asked * 2654435761u);
    int length = snprintf(
        request, sizeof request,
        "POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\nX-User: %u\r\n\r\n", path, user);
    if (SSL_write(exchange->session, request, length) != length) fail_tls("request");
    exchange->has_asked = true;
}

// Reads what has arrived, and returns whether the reply is complete.
static bool read_reply(struct exchange *exchange) {
    char *reply = exchange->reply;
    for (;;) {
        int room = (int)(MAX_REPLY - exchange->length);
        if (!room) fail("a reply is longer than %d bytes: %s", MAX_REPLY, reply);
        int count = SSL_read(exchange->session, reply + exchange->length, room);
        if (!succeeded(exchange->session, count, "reply")) return false;
        exchange->length += (size_t)count;
        const char *blank = strstr(reply, "\r\n\r\n");
        if (!blank) continue;
        const char *size = strcasestr(reply, "\r\nContent-Length:"), *body = blank + 4;
        if (!size || strncmp(reply, "HTTP/1.1 200", 12)) fail("unexpected reply: %s", reply);
        if (strlen(body) < strtoul(strchr(size, ':') + 1, NULL, 10)) continue;
        if (!strstr(body, "\"outcome\":\"granted\"") || strstr(body, "\"replayed\":true"))
            fail("not a new grant: %s", body);
        return true;
    }
}

static size_t parse_records(struct connection *one, const char *bytes, size_t length) {
    struct exchange *exchange = &exchanges[one - connections];
    SSL *session = exchange->session;
    if (BIO_write(SSL_get_rbio(session), bytes, (int)length) != (int)length) fail("out of memory");
    if (!exchange->has_asked) {
        if (succeeded(session, SSL_connect(session), "handshake")) {
            check_handshake(session);
            ask(exchange);
        }
        flush(one);
    } else if (read_reply(exchange)) {
        granted++;
        record_latency(one->sent_ns);
        SSL_shutdown(session);
        flush(one);
        SSL_free(session);
        close(one->descriptor);
        begin(one);
    }
    return length;
}

// No connection is a WebSocket.
static void on_line(struct connection *one, const char *line, size_t length) {
    fail("connection %td received a frame: %.*s", one - connections, (int)length, line);
}

static void run_round(uint64_t size) {
    expect_latencies(size);
    goal += size;
    for (uint64_t at = 0; at < connection_count; at++) begin(&connections[at]);
    poll_until(&granted, goal, "grants");
}

int main(int argc, char **argv) {
    if (argc != 5) fail("usage: handshakes PORT CONNECTIONS CERTIFICATE PATH");
    port = (uint16_t)number(argv[1], UINT16_MAX);
    connection_count = number(argv[2], MAX_CONCURRENT);
    path = argv[4];
    if (strlen(path) > MAX_PATH) fail("a path has at most %d bytes", MAX_PATH);
    // The client offers one group and one cipher, so the servers' preferences play no part.
    context = SSL_CTX_new(TLS_client_method());
    if (!context || !SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
        !SSL_CTX_set1_groups_list(context, "X25519") || !SSL_CTX_set_ciphersuites(context, CIPHER))
        fail_tls("OpenSSL");
    if (!SSL_CTX_load_verify_locations(context, argv[3], NULL)) fail_tls(argv[3]);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    poller = epoll_create1(EPOLL_CLOEXEC);
    serve_rounds();
    return 0;
}
