// Preloaded into a process: shifts its wall clock by the milliseconds in the file named by
// SHIFTED_CLOCK, one int64 that a test may change at any time. Other clocks are left alone.
//
// A wait until a time of the wall clock ends when the shifted clock gets there, as it does in the
// kernel after a real step: early after a step forwards, and late after a step backwards.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000LL
// How soon a wait notices a step.
#define SLICE_NS 50000000LL
// A condition does not tell which clock it uses, but no machine has been up since 1970.
#define LONGEST_UPTIME_SECONDS 500000000

static const int64_t no_shift = 0;
static const int64_t *shift_ms = &no_shift;
static int (*real_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map_shift(void) {
    real_clock = dlsym(RTLD_NEXT, "clock_gettime");
    const char *path = getenv("SHIFTED_CLOCK");
    int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    shift_ms = mmap(NULL, sizeof *shift_ms, PROT_READ, MAP_SHARED, file, 0);
    if (shift_ms == MAP_FAILED) {
        perror("SHIFTED_CLOCK");
        _exit(70);
    }
    close(file);
}

static int64_t to_ns(const struct timespec *time) {
    if (time->tv_sec >= INT64_MAX / SECOND_NS) return INT64_MAX;
    return time->tv_sec * SECOND_NS + time->tv_nsec;
}

static struct timespec from_ns(int64_t ns) {
    return (struct timespec){.tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    // Other libraries' constructors may run first.
    int result = real_clock ? real_clock(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
        *time = from_ns(to_ns(time) + __atomic_load_n(shift_ms, __ATOMIC_RELAXED) * 1000000);
    }
    return result;
}

static int64_t now_ns(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return to_ns(&time);
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    (void)zone;
    int64_t ns = now_ns(CLOCK_REALTIME);
    *time = (struct timeval){.tv_sec = ns / SECOND_NS, .tv_usec = ns % SECOND_NS / 1000};
    return 0;
}

time_t time(time_t *result) {
    time_t seconds = now_ns(CLOCK_REALTIME) / SECOND_NS;
    if (result != NULL) *result = seconds;
    return seconds;
}

static int64_t left_ns(const struct timespec *deadline) {
    return to_ns(deadline) - now_ns(CLOCK_REALTIME);
}

// The monotonic time at which the next slice of a wait ends.
static struct timespec slice_end(const struct timespec *deadline) {
    int64_t left = left_ns(deadline);
    return from_ns(now_ns(CLOCK_MONOTONIC) + (left < 0 ? 0 : left < SLICE_NS ? left : SLICE_NS));
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
    for (;;) {
        struct timespec end = slice_end(deadline);
        int result = sem_clockwait(semaphore, CLOCK_MONOTONIC, &end);
        if (result == 0 || errno != ETIMEDOUT || left_ns(deadline) <= 0) return result;
    }
}

int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict deadline) {
    if (deadline->tv_sec < LONGEST_UPTIME_SECONDS) {
        return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, deadline);
    }
    struct timespec end = slice_end(deadline);
    int result = pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &end);
    // Waiting again here could miss a signal, so the end of a slice is a spurious wake-up.
    return result == ETIMEDOUT && left_ns(deadline) > 0 ? 0 : result;
}
