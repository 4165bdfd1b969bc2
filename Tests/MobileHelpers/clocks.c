// Preloaded into a driver, it shifts that process's clocks. The file CLOCK_SHIFTS has two numbers of
// seconds: how far the wall clock has been set, and how long the phone has slept.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = (int)syscall(SYS_clock_gettime, clock, time);
    if (result != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_BOOTTIME)) return result;
    char text[64] = {0}, *rest;
    int file = open(getenv("CLOCK_SHIFTS"), O_RDONLY | O_CLOEXEC);
    if (file < 0 || read(file, text, sizeof text - 1) <= 0) abort();
    close(file);
    long set = strtol(text, &rest, 10), slept = strtol(rest, NULL, 10);
    time->tv_sec += slept + (clock == CLOCK_REALTIME ? set : 0);
    return 0;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    (void)zone;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return 0;
}
