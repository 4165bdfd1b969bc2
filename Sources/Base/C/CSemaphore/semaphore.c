#define _GNU_SOURCE
#include "CSemaphore.h"

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>
#include <time.h>

struct downpour_semaphore {
    sem_t count;
};

downpour_semaphore *downpour_semaphore_open(void) {
    downpour_semaphore *semaphore = malloc(sizeof *semaphore);
    if (semaphore == NULL || sem_init(&semaphore->count, 0, 0) != 0) abort();
    return semaphore;
}

void downpour_semaphore_close(downpour_semaphore *semaphore) {
    sem_destroy(&semaphore->count);
    free(semaphore);
}

void downpour_semaphore_signal(downpour_semaphore *semaphore) { sem_post(&semaphore->count); }

bool downpour_semaphore_wait(downpour_semaphore *semaphore, uint64_t deadline_ns) {
    struct timespec deadline = {
        .tv_sec = (time_t)(deadline_ns / 1000000000), .tv_nsec = (long)(deadline_ns % 1000000000)};
    while (sem_clockwait(&semaphore->count, CLOCK_MONOTONIC, &deadline) != 0) {
        if (errno != EINTR) return false;
    }
    return true;
}
