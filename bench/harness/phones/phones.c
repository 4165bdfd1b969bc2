// A crowd of phones that dial ports of 127.0.0.1. phone.h has their behaviour.
//
//     phones viewers|http tls|plain COUNT FIRST_TOKEN
//
// Each line on stdin is a command, and gets one JSON object with the counters of tally.h:
//
//     tokens PATH     Uses the tokens in this file, which may have grown.
//     ports PORT...   Each dial from now on goes to one of these, at random.
//     dial RATE       The phones dial for the first time, RATE a second.
//     offer RATE COUNT RESERVATIONS RETRIES WINDOW
//                     COUNT requests arrive, RATE a second whatever the replies. RESERVATIONS in
//                     100 are reservations, and the others grabs. With RETRIES 1, a phone repeats a
//                     request until it has an outcome. A WINDOW above 0 closes the loop: a request
//                     then arrives whenever fewer than that are under way.
//     stop            No more requests arrive.
//     reset           Zeroes the counters and the clock. So do `dial` and `offer`.
//     status, report  Change nothing. A report also has percentiles.
//
// Each HTTP request is that of a new user, with a new token. The program ends with its stdin.

#include "phone.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

// The most dials or arrivals between two polls, and the most events of a poll.
enum { BATCH = 256, EVENTS = 1024 };
static const uint64_t SCAN_NS = 10 * 1000000, SHORTEST_SLEEP_NS = 200000;

// Events at a fixed rate.
struct schedule {
    uint64_t began_ns, done, count;
    double rate;
};

static struct schedule dials, arrivals;
static uint64_t phone_count;
static unsigned reservation_percent, window;

static uint64_t due_ns(const struct schedule *schedule) {
    if (schedule->done >= schedule->count) return UINT64_MAX;
    return schedule->began_ns + (uint64_t)((double)schedule->done * 1e9 / schedule->rate);
}

static uint64_t next_arrival_ns(void) {
    if (!window || arrivals.done >= arrivals.count) return due_ns(&arrivals);
    return outstanding < window && idle.head < idle.tail ? now_ns() : UINT64_MAX;
}

static void arrive(uint64_t arrival_ns) {
    static uint64_t keys;
    arrivals.done++;
    tally.counts[ARRIVALS]++;
    record_since(&tally.lag_us, arrival_ns);
    struct phone *phone = take_idle_phone();
    if (!phone) {
        tally.counts[NO_CONNECTION]++;
        return;
    }
    phone->request = (struct request){
        .exists = true, .is_reservation = (unsigned)random() % 100 < reservation_percent,
        .arrival_ns = arrival_ns, .key = ++keys, .token = are_viewers ? 0 : take_token()};
    outstanding++;
    send_request(phone);
    flush(phone);
}

// Does what is due, and returns when the next thing is.
static uint64_t keep_schedules(void) {
    static uint64_t scan_ns;
    uint64_t ns;
    for (int count = 0; count < BATCH && (ns = due_ns(&dials)) <= now_ns(); count++) {
        struct phone *phone = &phones[dials.done++];
        record_since(&tally.lag_us, ns);
        phone->offline_since_ns = ns;
        if (are_viewers) phone->token = take_token();
        dial(phone);
    }
    for (int count = 0; count < BATCH; count++) {
        ns = next_arrival_ns();
        if (ns > now_ns()) break;
        arrive(ns);
    }
    if ((ns = now_ns()) >= scan_ns) {
        for (uint64_t at = 0; at < phone_count; at++)
            if (alarms_ns[at] && alarms_ns[at] <= ns) on_alarm(&phones[at]);
        scan_ns = ns + SCAN_NS;
    }
    ns = next_arrival_ns();
    if (due_ns(&dials) < ns) ns = due_ns(&dials);
    return ns < scan_ns ? ns : scan_ns;
}

static void map_tokens(const char *path) {
    struct stat file;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0 || fstat(descriptor, &file)) fail("%s: %s", path, strerror(errno));
    if (tokens.lines) munmap((void *)tokens.lines, tokens.count * tokens.width);
    size_t size = (size_t)file.st_size;
    tokens.lines = mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, descriptor, 0);
    const char *end = tokens.lines == MAP_FAILED ? NULL : memchr(tokens.lines, '\n', size);
    if (!end) fail("%s holds no tokens", path);
    tokens.width = (size_t)(end + 1 - tokens.lines);
    tokens.count = size / tokens.width;
    close(descriptor);
}

static void obey(char *line) {
    double rate;
    unsigned long long count;
    unsigned retry;
    if (!strncmp(line, "tokens ", 7)) {
        map_tokens(line + 7);
    } else if (!strncmp(line, "ports ", 6)) {
        char *rest = line + 5;
        for (port_count = 0; *rest && port_count < MAX_PORTS; port_count++)
            ports[port_count] = (uint16_t)strtoul(rest, &rest, 10);
    } else if (sscanf(line, "dial %lf", &rate) == 1 && rate > 0 && port_count && !dials.count) {
        reset_tally();
        dials = (struct schedule){tally.began_ns, 0, phone_count, rate};
    } else if (sscanf(line, "offer %lf %llu %u %u %u", &rate, &count, &reservation_percent, &retry,
                      &window) == 5 && rate > 0) {
        reset_tally();
        retries = retry;
        arrivals = (struct schedule){tally.began_ns, 0, count, rate};
    } else if (!strcmp(line, "stop")) {
        arrivals.count = arrivals.done;
    } else if (!strcmp(line, "reset")) {
        reset_tally();
    } else if (strcmp(line, "status") && strcmp(line, "report")) {
        fail("a wrong command: %s", line);
    }
    printf("{\"joined\": %llu, \"unfinished\": %llu, \"next_token\": %llu",
           (unsigned long long)joined,
           (unsigned long long)(outstanding + arrivals.count - arrivals.done),
           (unsigned long long)tokens.next);
    print_tally(!strcmp(line, "report"));
    puts("}");
    fflush(stdout);
}

// Returns false at the end of stdin. The harness awaits each reply, so no line stays buffered.
static bool read_command(void) {
    char line[4200];
    if (!fgets(line, sizeof line, stdin)) return false;
    line[strcspn(line, "\n")] = 0;
    obey(line);
    return true;
}

// A reset leaves no sockets in TIME_WAIT for the next measurement.
static void reset_connections(void) {
    struct linger reset = {.l_onoff = 1, .l_linger = 0};
    for (uint64_t at = 0; at < phone_count; at++)
        if (phones[at].state != OFFLINE)
            setsockopt(phones[at].descriptor, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

int main(int argc, char **argv) {
    if (argc != 5) fail("usage: phones viewers|http tls|plain COUNT FIRST_TOKEN");
    are_viewers = !strcmp(argv[1], "viewers");
    uses_tls = !strcmp(argv[2], "tls");
    phone_count = strtoull(argv[3], NULL, 10);
    tokens.next = strtoull(argv[4], NULL, 10);
    if (!phone_count || phone_count > MAX_PHONES) fail("from 1 to %d phones", MAX_PHONES);
    srandom((unsigned)now_ns());
    reset_tally();
    poller = epoll_create1(EPOLL_CLOEXEC);
    struct epoll_event events[EVENTS], command = {.events = EPOLLIN, .data.ptr = NULL};
    if (epoll_ctl(poller, EPOLL_CTL_ADD, STDIN_FILENO, &command)) fail("stdin must be a pipe");
    for (;;) {
        uint64_t next_ns = keep_schedules(), ns = now_ns();
        uint64_t sleep_ns = next_ns <= ns ? 0 : next_ns - ns;
        if (sleep_ns && sleep_ns < SHORTEST_SLEEP_NS) sleep_ns = SHORTEST_SLEEP_NS;
        struct timespec timeout = {.tv_nsec = (long)sleep_ns};
        int ready = epoll_pwait2(poller, events, EVENTS, &timeout, NULL);
        if (ready < 0 && errno != EINTR) fail("epoll: %s", strerror(errno));
        for (int at = 0; at < ready; at++) {
            if (events[at].data.ptr) {
                on_socket_event(events[at].data.ptr, events[at].events);
            } else if (!read_command()) {
                reset_connections();
                return 0;
            }
        }
    }
}
