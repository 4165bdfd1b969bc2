// What the programs of this folder share: fatal errors, clocks and growing buffers.

#pragma once

#define _GNU_SOURCE
// OpenSSL 3 deprecates the low-level calls that make these programs cheap.
#define OPENSSL_API_COMPAT 10101

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const uint64_t MS_NS = 1000000, SECOND_NS = 1000000000;

__attribute__((noreturn, format(printf, 1, 2))) static void fail(const char *format, ...) {
    va_list list;
    va_start(list, format);
    vfprintf(stderr, format, list);
    va_end(list);
    fputc('\n', stderr);
    exit(1);
}

static inline uint64_t clock_ns(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * SECOND_NS + (uint64_t)time.tv_nsec;
}

static inline uint64_t now_ns(void) { return clock_ns(CLOCK_MONOTONIC); }

static inline const char *find(const char *bytes, size_t length, const char *text) {
    return memmem(bytes, length, text, strlen(text));
}

// Bytes that are followed by a zero, once there are any.
struct buffer {
    char *bytes;
    size_t length, capacity;
};

static inline void append(struct buffer *buffer, const void *bytes, size_t length) {
    if (buffer->length + length >= buffer->capacity) {
        buffer->capacity = 2 * (buffer->length + length) + 1;
        buffer->bytes = realloc(buffer->bytes, buffer->capacity);
        if (!buffer->bytes) fail("out of memory");
    }
    memcpy(buffer->bytes + buffer->length, bytes, length);
    buffer->length += length;
    buffer->bytes[buffer->length] = 0;
}

static inline void consume(struct buffer *buffer, size_t length) {
    if (!length) return;
    buffer->length -= length;
    memmove(buffer->bytes, buffer->bytes + length, buffer->length + 1);
}
