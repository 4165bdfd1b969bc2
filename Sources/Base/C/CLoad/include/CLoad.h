#pragma once
// The Linux calls that the load generator needs and Swift's Glibc module lacks.
#include <stdint.h>

// Set in an event of downpour_poll_wait if the peer has closed its side.
#define DOWNPOUR_POLL_HANGUP 0x80000000u
#define DOWNPOUR_POLL_EVENTS 256

// Returns an epoll descriptor, or -1.
int downpour_poll_open(void);
// Watches a socket, edge-triggered, for input and for room to write. Returns 0, or -1.
int downpour_poll_add(int poll, int socket);
// Stores up to DOWNPOUR_POLL_EVENTS ready sockets in `events`. Returns their number, or -1.
int downpour_poll_wait(int poll, uint32_t *events, int timeout_ms);

// Stores up to `capacity` CPUs that the calling thread may use. Returns their number.
int downpour_allowed_cpus(int *cpus, int capacity);
// Restricts the calling thread, and the processes that it starts, to one CPU. Returns 0, or -1.
int downpour_pin(int cpu);
// Raises the limit on open files as far as is allowed. Returns the limit.
uint64_t downpour_raise_file_limit(void);
