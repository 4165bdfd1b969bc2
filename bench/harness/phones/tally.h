// What the generator counts, and its reports.

#pragma once

#include "base.h"

// Each arrival ends as one of SERVED to OTHER. A repeated request is counted each time.
#define COUNTERS(X)                                                                              \
    X(ARRIVALS, "arrivals")                                                                      \
    X(SERVED, "served")           /* a grant or a reservation, within 5 s of the arrival */      \
    X(SERVED_LATE, "served_late")                                                                \
    X(SHED, "shed")               /* "the node is overloaded" */                                 \
    X(UNAVAILABLE, "unavailable") /* any other temporary error */                                \
    X(TIMED_OUT, "timed_out")                                                                    \
    X(CUT, "cut")                 /* the connection ended before the reply */                    \
    X(NO_CONNECTION, "no_connection")                                                            \
    X(OTHER, "other")                                                                            \
    X(REPLAYED, "replayed")       /* of those that were served */                                \
    X(RETRIES, "retries")                                                                        \
    X(DIALS, "dials")                                                                            \
    X(JOINS, "joins")                                                                            \
    X(JOINS_SHED, "joins_shed")                                                                  \
    X(JOINS_TIMED_OUT, "joins_timed_out")                                                        \
    X(JOINS_FAILED, "joins_failed") /* refused, closed without a reply, or another error */      \
    X(DEPARTURES, "departures")   /* connections of joined phones that ended */                  \
    X(RESUBSCRIPTIONS, "resubscriptions")                                                        \
    X(DISMISSED, "dismissed")     /* told not to come back */

#define AS_CASE(name, text) name,
#define AS_TEXT(name, text) text,
enum counter { COUNTERS(AS_CASE) COUNTER_COUNT };
static const char *const COUNTER_NAMES[] = {COUNTERS(AS_TEXT)};

static struct {
    uint64_t counts[COUNTER_COUNT];
    uint64_t began_ns, began_cpu_ns;
    // When the last of each happened, or 0.
    uint64_t joined_ns, departed_ns, served_ns;
    // Microseconds from the intended time: to a useful reply, to a first request's rejection, to a
    // phone's join, and to the moment at which the generator acted.
    struct buffer served_us, shed_us, join_us, lag_us;
    char unexpected[200];
} tally;

static void reset_tally(void) {
    memset(tally.counts, 0, sizeof tally.counts);
    tally.joined_ns = tally.departed_ns = tally.served_ns = 0;
    tally.served_us.length = tally.shed_us.length = tally.join_us.length = tally.lag_us.length = 0;
    tally.unexpected[0] = 0;
    tally.began_ns = now_ns();
    tally.began_cpu_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID);
}

static void record_since(struct buffer *series, uint64_t since_ns) {
    uint32_t us = (uint32_t)((now_ns() - since_ns) / 1000);
    append(series, &us, sizeof us);
}

// Keeps the first error that is no rejection for overload, in a form that needs no JSON escapes.
static void note_unexpected(const char *text, size_t length) {
    if (tally.unexpected[0]) return;
    if (length >= sizeof tally.unexpected) length = sizeof tally.unexpected - 1;
    for (size_t at = 0; at < length; at++) {
        bool is_plain = text[at] >= ' ' && text[at] <= '~' && text[at] != '"' && text[at] != '\\';
        tally.unexpected[at] = is_plain ? text[at] : '\'';
    }
    tally.unexpected[length] = 0;
}

static int by_value(const void *left, const void *right) {
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static void print_percentiles(const char *name, struct buffer *series) {
    uint32_t *us = (uint32_t *)series->bytes;
    size_t count = series->length / sizeof *us;
    if (!count) return;
    qsort(us, count, sizeof *us, by_value);
    printf(", \"%s_p50_ms\": %.2f, \"%s_p99_ms\": %.2f, \"%s_max_ms\": %.2f", name,
           us[count / 2] / 1e3, name, us[count * 99 / 100] / 1e3, name, us[count - 1] / 1e3);
}

static void print_moment(const char *name, uint64_t ns) {
    if (ns) printf(", \"%s\": %.3f", name, (double)(ns - tally.began_ns) / 1e9);
}

// Continues a JSON object. Percentiles take time, so they are for the end of a measurement.
static void print_tally(bool has_percentiles) {
    for (int at = 0; at < COUNTER_COUNT; at++)
        printf(", \"%s\": %llu", COUNTER_NAMES[at], (unsigned long long)tally.counts[at]);
    print_moment("seconds", now_ns());
    print_moment("last_join_s", tally.joined_ns);
    print_moment("last_departure_s", tally.departed_ns);
    print_moment("last_served_s", tally.served_ns);
    printf(", \"generator_cpu_s\": %.3f",
           (double)(clock_ns(CLOCK_PROCESS_CPUTIME_ID) - tally.began_cpu_ns) / 1e9);
    if (!has_percentiles) return;
    print_percentiles("served", &tally.served_us);
    print_percentiles("shed", &tally.shed_us);
    print_percentiles("join", &tally.join_us);
    print_percentiles("lag", &tally.lag_us);
    if (tally.unexpected[0]) printf(", \"first_error\": \"%s\"", tally.unexpected);
}
