// The client's side of a full TLS 1.3 handshake (RFC 8446), with X25519 and AES-128-GCM.
//
// A handshake costs libssl's client more than it costs a server with an ECDSA certificate, so one
// core of such clients cannot overload one core of server. This client uses only libcrypto's
// primitives, has one key share for all connections, and reads neither the certificate nor its
// signature. The server does all of its usual work. This is not secure: use it only to make load.

#pragma once

#include "base.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

enum { CHANGE_CIPHER = 20, ALERT = 21, HANDSHAKE = 22, APPLICATION = 23 };
enum { SERVER_HELLO = 2, FINISHED = 20, KEY_SHARE = 51 };
enum { HASH = 32, TAG = 16, RECORD_HEAD = 5 };

struct direction {
    uint8_t secret[HASH], key[16], iv[12];
    uint64_t sequence;
};

struct tls {
    enum { AWAITS_HELLO, AWAITS_FINISHED, ESTABLISHED } stage;
    SHA256_CTX transcript;
    uint8_t handshake_secret[HASH];
    struct direction in, out;
    struct buffer records, messages;  // incomplete ones
};

static EVP_PKEY *own_share;
static EVP_CIPHER_CTX *cipher;
static const uint8_t ZEROS[HASH];

static void hmac(const uint8_t key[HASH], const uint8_t *text, size_t length, uint8_t out[HASH]) {
    uint8_t pad[64], inner[HASH];
    for (int round = 0; round < 2; round++) {
        memset(pad, round ? 0x5c : 0x36, sizeof pad);
        for (int at = 0; at < HASH; at++) pad[at] ^= key[at];
        SHA256_CTX hash;
        SHA256_Init(&hash);
        SHA256_Update(&hash, pad, sizeof pad);
        SHA256_Update(&hash, round ? inner : text, round ? HASH : length);
        SHA256_Final(round ? out : inner, &hash);
    }
}

// HKDF-Expand-Label, for at most one block. `context` is a hash, or NULL.
static void expand(const uint8_t secret[HASH], const char *label, const uint8_t *context,
                   uint8_t *out, uint8_t length) {
    uint8_t info[64] = {0, length}, block[HASH];
    info[2] = (uint8_t)sprintf((char *)info + 3, "tls13 %s", label);
    size_t at = 3 + info[2];
    info[at++] = context ? HASH : 0;
    if (context) memcpy(info + at, context, HASH), at += HASH;
    info[at++] = 1;
    hmac(secret, info, at, block);
    memcpy(out, block, length);
}

// One step of the key schedule: from the early secret to the handshake's, or on to the master.
static void next_secret(const uint8_t secret[HASH], const uint8_t input[HASH], uint8_t out[HASH]) {
    uint8_t empty[HASH], salt[HASH];
    SHA256_CTX hash;
    SHA256_Init(&hash);
    SHA256_Final(empty, &hash);
    expand(secret, "derived", empty, salt, HASH);
    hmac(salt, input, HASH, out);
}

static void set_keys(struct direction *way, const uint8_t *secret, const char *label,
                     const uint8_t *transcript) {
    expand(secret, label, transcript, way->secret, HASH);
    expand(way->secret, "key", NULL, way->key, sizeof way->key);
    expand(way->secret, "iv", NULL, way->iv, sizeof way->iv);
    way->sequence = 0;
}

static void hash_transcript(const struct tls *tls, uint8_t out[HASH]) {
    SHA256_CTX copy = tls->transcript;
    SHA256_Final(out, &copy);
}

// Encrypts or decrypts a record in place. `length` leaves out its head and its tag.
static void crypt_record(struct direction *way, uint8_t *record, size_t length, bool encrypts) {
    uint8_t nonce[12], *body = record + RECORD_HEAD;
    memcpy(nonce, way->iv, sizeof nonce);
    for (int at = 0; at < 8; at++) nonce[11 - at] ^= (uint8_t)(way->sequence >> (8 * at));
    way->sequence++;
    int count;
    if (!EVP_CipherInit_ex(cipher, NULL, NULL, way->key, nonce, encrypts) ||
        !EVP_CipherUpdate(cipher, NULL, &count, record, RECORD_HEAD) ||
        !EVP_CipherUpdate(cipher, body, &count, body, (int)length) ||
        !(encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG, body + length)) ||
        !EVP_CipherFinal_ex(cipher, body, &count) ||
        (encrypts && !EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG, body + length)))
        fail("a TLS record cannot be %s", encrypts ? "encrypted" : "decrypted");
}

// Appends one encrypted record to `output`.
static void tls_seal(struct tls *tls, uint8_t type, const void *bytes, size_t length,
                     struct buffer *output) {
    size_t start = output->length, size = length + 1 + TAG;
    uint8_t head[RECORD_HEAD] = {APPLICATION, 3, 3, (uint8_t)(size >> 8), (uint8_t)size};
    append(output, head, sizeof head);
    append(output, bytes, length);
    append(output, &type, 1);
    append(output, ZEROS, TAG);
    crypt_record(&tls->out, (uint8_t *)output->bytes + start, length + 1, true);
}

// Starts a handshake, and appends the ClientHello to `output`.
static void tls_begin(struct tls *tls, struct buffer *output) {
    static uint8_t hello[] = {
        HANDSHAKE, 3, 1, 0, 116, 1, 0, 0, 112, 3, 3,
        [43] = 0,                                 // after the random: no session id
        0, 2, 0x13, 0x01, 1, 0, 0, 69,            // the cipher; no compression; extensions:
        0, 43, 0, 3, 2, 3, 4,                     // TLS 1.3
        0, 10, 0, 4, 0, 2, 0, 29,                 // X25519
        0, 13, 0, 8, 0, 6, 4, 3, 8, 4, 4, 1,      // ECDSA, RSA-PSS and RSA, with SHA-256
        0, KEY_SHARE, 0, 38, 0, 36, 0, 29, 0, 32, [120] = 0};
    static uint64_t count;
    if (!own_share) {
        size_t size = 32;
        own_share = EVP_PKEY_Q_keygen(NULL, NULL, "X25519");
        cipher = EVP_CIPHER_CTX_new();
        if (!own_share || !EVP_PKEY_get_raw_public_key(own_share, hello + 89, &size) ||
            !EVP_CipherInit_ex(cipher, EVP_aes_128_gcm(), NULL, NULL, NULL, 1) ||
            RAND_bytes(hello + 11, 32) != 1)
            fail("OpenSSL lacks X25519 or AES-GCM");
    }
    count++;
    memcpy(hello + 11, &count, sizeof count);
    tls->stage = AWAITS_HELLO;
    tls->records.length = tls->messages.length = 0;
    SHA256_Init(&tls->transcript);
    SHA256_Update(&tls->transcript, hello + RECORD_HEAD, sizeof hello - RECORD_HEAD);
    append(output, hello, sizeof hello);
}

static void on_server_hello(struct tls *tls, const uint8_t *message, size_t length) {
    // The extensions follow the head, version, random, empty session id, cipher and compression.
    size_t at = 4 + 2 + 32 + 1 + 2 + 1 + 2;
    while (at + 4 <= length && (message[at] || message[at + 1] != KEY_SHARE))
        at += 4 + (size_t)((message[at + 2] << 8) | message[at + 3]);
    if (at + 8 + 32 > length) fail("the server does not accept TLS 1.3 with X25519");
    static EVP_PKEY_CTX *context;
    if (!context && EVP_PKEY_derive_init(context = EVP_PKEY_CTX_new(own_share, NULL)) != 1)
        fail("X25519 failed");
    uint8_t shared[HASH], early[HASH], transcript[HASH];
    size_t size = sizeof shared;
    EVP_PKEY *peer = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, message + at + 8, 32);
    if (EVP_PKEY_derive_set_peer_ex(context, peer, 0) != 1 ||
        EVP_PKEY_derive(context, shared, &size) != 1)
        fail("X25519 failed");
    EVP_PKEY_free(peer);
    hmac(ZEROS, ZEROS, HASH, early);
    next_secret(early, shared, tls->handshake_secret);
    hash_transcript(tls, transcript);
    set_keys(&tls->in, tls->handshake_secret, "s hs traffic", transcript);
    set_keys(&tls->out, tls->handshake_secret, "c hs traffic", transcript);
    tls->stage = AWAITS_FINISHED;
}

static void on_finished(struct tls *tls, struct buffer *output) {
    uint8_t transcript[HASH], key[HASH], master[HASH], finished[4 + HASH] = {FINISHED, 0, 0, HASH};
    hash_transcript(tls, transcript);
    expand(tls->out.secret, "finished", NULL, key, HASH);
    hmac(key, transcript, HASH, finished + 4);
    tls_seal(tls, HANDSHAKE, finished, sizeof finished, output);
    next_secret(tls->handshake_secret, ZEROS, master);
    set_keys(&tls->in, master, "s ap traffic", transcript);
    set_keys(&tls->out, master, "c ap traffic", transcript);
    tls->stage = ESTABLISHED;
}

static void on_handshake_bytes(struct tls *tls, const uint8_t *bytes, size_t length,
                               struct buffer *output) {
    append(&tls->messages, bytes, length);
    while (tls->stage != ESTABLISHED && tls->messages.length >= 4) {
        const uint8_t *message = (uint8_t *)tls->messages.bytes;
        size_t size = 4 + (size_t)((message[1] << 16) | (message[2] << 8) | message[3]);
        if (tls->messages.length < size) return;
        SHA256_Update(&tls->transcript, message, size);
        if (message[0] == SERVER_HELLO) on_server_hello(tls, message, size);
        if (message[0] == FINISHED) on_finished(tls, output);
        consume(&tls->messages, size);
    }
}

// Takes bytes from the socket. Appends the server's data to `input`, and the client's part of the
// handshake to `output`. Returns false after an alert.
static bool tls_receive(struct tls *tls, const char *bytes, size_t count, struct buffer *input,
                        struct buffer *output) {
    append(&tls->records, bytes, count);
    while (tls->records.length >= RECORD_HEAD) {
        uint8_t *record = (uint8_t *)tls->records.bytes, *body = record + RECORD_HEAD;
        size_t size = (size_t)((record[3] << 8) | record[4]), length = size;
        if (tls->records.length < RECORD_HEAD + size) break;
        uint8_t type = record[0];
        if (type == APPLICATION) {
            if (size <= TAG) fail("a TLS record is too short");
            crypt_record(&tls->in, record, length -= TAG, false);
            do type = body[--length];
            while (!type && length);
        }
        if (type == ALERT) return false;
        if (type == APPLICATION) append(input, body, length);
        // Session tickets come later, and are not used.
        if (type == HANDSHAKE && tls->stage != ESTABLISHED)
            on_handshake_bytes(tls, body, length, output);
        consume(&tls->records, RECORD_HEAD + size);
    }
    return true;
}
