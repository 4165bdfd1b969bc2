#define _GNU_SOURCE
#include "CSendRing.h"

#include <assert.h>
#include <linux/io_uring.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

struct downpour_ring {
    int descriptor;
    uint32_t queued;
    // Both queues' counters, the completions and the order of submissions share one mapping.
    char *queues;
    size_t queues_bytes;
    struct io_uring_sqe *entries;
    struct io_uring_params layout;
};

static const size_t entries_bytes = DOWNPOUR_RING_SENDS * sizeof(struct io_uring_sqe);

static uint32_t *word(const downpour_ring *ring, uint32_t offset) {
    return (uint32_t *)(ring->queues + offset);
}

static void *map(const downpour_ring *ring, size_t bytes, off_t offset) {
    void *start = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE,
                       ring->descriptor, offset);
    return start == MAP_FAILED ? NULL : start;
}

downpour_ring *downpour_ring_open(void) {
    downpour_ring *ring = calloc(1, sizeof *ring);
    if (ring == NULL) return NULL;
    struct io_uring_params *layout = &ring->layout;
    ring->descriptor = (int)syscall(SYS_io_uring_setup, DOWNPOUR_RING_SENDS, layout);
    const uint32_t needed = IORING_FEAT_SINGLE_MMAP | IORING_FEAT_FAST_POLL;
    if (ring->descriptor >= 0 && (layout->features & needed) == needed) {
        size_t order = layout->sq_off.array + layout->sq_entries * sizeof(uint32_t);
        size_t results = layout->cq_off.cqes + layout->cq_entries * sizeof(struct io_uring_cqe);
        ring->queues_bytes = order > results ? order : results;
        ring->queues = map(ring, ring->queues_bytes, IORING_OFF_SQ_RING);
        ring->entries = map(ring, entries_bytes, IORING_OFF_SQES);
    }
    if (ring->queues == NULL || ring->entries == NULL) {
        downpour_ring_close(ring);
        return NULL;
    }
    for (uint32_t index = 0; index < DOWNPOUR_RING_SENDS; index++) {
        word(ring, layout->sq_off.array)[index] = index;
    }
    return ring;
}

void downpour_ring_close(downpour_ring *ring) {
    if (ring->entries != NULL) munmap(ring->entries, entries_bytes);
    if (ring->queues != NULL) munmap(ring->queues, ring->queues_bytes);
    if (ring->descriptor >= 0) close(ring->descriptor);
    free(ring);
}

void downpour_ring_add(downpour_ring *ring, int socket, const void *bytes, uint32_t count) {
    assert(ring->queued < DOWNPOUR_RING_SENDS);
    uint32_t position = *word(ring, ring->layout.sq_off.tail) + ring->queued;
    struct io_uring_sqe *entry = &ring->entries[position % DOWNPOUR_RING_SENDS];
    memset(entry, 0, sizeof *entry);
    entry->opcode = IORING_OP_SEND;
    entry->fd = socket;
    entry->addr = (uintptr_t)bytes;
    entry->len = count;
    // A full socket fails the send at once, so every send completes within its submission.
    entry->msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL;
    entry->user_data = ring->queued++;
}

// Stores the results that are there, and returns their number.
static uint32_t collect(downpour_ring *ring, uint32_t *sent) {
    const struct io_cqring_offsets *offsets = &ring->layout.cq_off;
    const struct io_uring_cqe *results = (void *)(ring->queues + offsets->cqes);
    uint32_t head = *word(ring, offsets->head);
    uint32_t tail = __atomic_load_n(word(ring, offsets->tail), __ATOMIC_ACQUIRE);
    for (uint32_t position = head; position != tail; position++) {
        const struct io_uring_cqe *result = &results[position & (ring->layout.cq_entries - 1)];
        sent[result->user_data] = result->res > 0 ? (uint32_t)result->res : 0;
    }
    __atomic_store_n(word(ring, offsets->head), tail, __ATOMIC_RELEASE);
    return tail - head;
}

void downpour_ring_submit(downpour_ring *ring, uint32_t *sent) {
    uint32_t *head = word(ring, ring->layout.sq_off.head);
    uint32_t *tail = word(ring, ring->layout.sq_off.tail);
    uint32_t first = *tail, count = ring->queued;
    ring->queued = 0;
    memset(sent, 0, count * sizeof *sent);
    __atomic_store_n(tail, first + count, __ATOMIC_RELEASE);
    syscall(SYS_io_uring_enter, ring->descriptor, count, 0, 0, NULL, 0);
    // Sends that the kernel did not take are withdrawn, and count as having sent nothing.
    uint32_t taken = __atomic_load_n(head, __ATOMIC_ACQUIRE) - first;
    __atomic_store_n(tail, first + taken, __ATOMIC_RELEASE);
    for (uint32_t done = collect(ring, sent); done < taken; done += collect(ring, sent)) {
        syscall(SYS_io_uring_enter, ring->descriptor, 0, 1, IORING_ENTER_GETEVENTS, NULL, 0);
    }
}
