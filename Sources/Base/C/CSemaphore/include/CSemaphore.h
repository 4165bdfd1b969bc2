#pragma once
// A counting semaphore whose timed waits run on the monotonic clock. Swift's Glibc module does not
// declare sem_clockwait.
#include <stdbool.h>
#include <stdint.h>

typedef struct downpour_semaphore downpour_semaphore;

// The count begins at 0.
downpour_semaphore *_Nonnull downpour_semaphore_open(void);
void downpour_semaphore_close(downpour_semaphore *_Nonnull semaphore);

void downpour_semaphore_signal(downpour_semaphore *_Nonnull semaphore);

// Returns false if CLOCK_MONOTONIC reached the deadline first.
bool downpour_semaphore_wait(downpour_semaphore *_Nonnull semaphore, uint64_t deadline_ns);
