#pragma once
// Sends on many sockets with one system call, through io_uring. One thread uses a ring.
#include <stddef.h>
#include <stdint.h>

// The most sends between two calls of downpour_ring_submit.
#define DOWNPOUR_RING_SENDS 256

typedef struct downpour_ring downpour_ring;

// Returns NULL if the kernel lacks io_uring (Linux 5.7 and later have enough), or forbids it.
downpour_ring *downpour_ring_open(void);
void downpour_ring_close(downpour_ring *ring);

// Queues a send that does not wait. The bytes must stay valid until downpour_ring_submit returns.
void downpour_ring_add(downpour_ring *ring, int socket, const void *bytes, uint32_t count);

// Performs the queued sends, and stores in `sent` the bytes that each socket took, in the order
// of queueing. A send that failed took 0.
void downpour_ring_submit(downpour_ring *ring, uint32_t *sent);
