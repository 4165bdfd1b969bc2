// A library for LD_PRELOAD that counts a process's allocations, and its writes to TCP sockets.
//
// BENCH_COUNTER names the file with `struct counts`, which counter.py makes and reads. Several
// processes may share it. An allocation costs one more addition, without a lock.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PORTS = 65536, THREADS = 4096, DESCRIPTORS = 65536 };

static struct counts {
    // By the port that the connection was made to. Writes to anything else count for port 0.
    uint64_t writes[PORTS];
    // A cache line for each thread. Beyond THREADS, a new thread shares the line of an old one.
    struct { uint64_t allocations, padding[7]; } threads[THREADS];
    uint64_t thread_count;
} *counts;

static __thread uint64_t *allocations __attribute__((tls_model("initial-exec")));
static uint16_t ports[DESCRIPTORS];

__attribute__((constructor)) static void open_counts(void) {
    const char *path = getenv("BENCH_COUNTER");
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *memory = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) abort();
    close(file);
    counts = memory;
}

static inline void count_allocation(void) {
    if (__builtin_expect(!allocations, 0)) {
        if (!counts) return;
        uint64_t thread = __atomic_fetch_add(&counts->thread_count, 1, __ATOMIC_RELAXED);
        allocations = &counts->threads[thread % THREADS].allocations;
    }
    ++*allocations;
}

// glibc's own entry points, since dlsym would allocate.
void *__libc_malloc(size_t), *__libc_calloc(size_t, size_t), *__libc_realloc(void *, size_t);
void *__libc_memalign(size_t, size_t);

void *malloc(size_t size) {
    count_allocation();
    return __libc_malloc(size);
}

void *calloc(size_t count, size_t size) {
    count_allocation();
    return __libc_calloc(count, size);
}

void *realloc(void *memory, size_t size) {
    count_allocation();
    return __libc_realloc(memory, size);
}

void *aligned_alloc(size_t alignment, size_t size) {
    count_allocation();
    return __libc_memalign(alignment, size);
}

int posix_memalign(void **memory, size_t alignment, size_t size) {
    return (*memory = aligned_alloc(alignment, size)) ? 0 : ENOMEM;
}

static void set_port(int file, const struct sockaddr *address) {
    if (file < 0 || file >= DESCRIPTORS) return;
    ports[file] = address && address->sa_family == AF_INET
        ? ntohs(((const struct sockaddr_in *)address)->sin_port) : 0;
}

int connect(int file, __CONST_SOCKADDR_ARG address, socklen_t length) {
    set_port(file, address.__sockaddr__);
    return (int)syscall(SYS_connect, file, address.__sockaddr__, length);
}

int accept4(int listener, __SOCKADDR_ARG address, socklen_t *length, int flags) {
    int file = (int)syscall(SYS_accept4, listener, address.__sockaddr__, length, flags);
    struct sockaddr own;
    socklen_t size = sizeof own;
    if (file >= 0 && !getsockname(file, &own, &size)) set_port(file, &own);
    return file;
}

int accept(int listener, __SOCKADDR_ARG address, socklen_t *length) {
    return accept4(listener, address, length, 0);
}

int close(int file) {
    set_port(file, NULL);
    return (int)syscall(SYS_close, file);
}

static void count_write(int file) {
    if (counts && file >= 0 && file < DESCRIPTORS)
        __atomic_fetch_add(&counts->writes[ports[file]], 1, __ATOMIC_RELAXED);
}

ssize_t write(int file, const void *bytes, size_t length) {
    count_write(file);
    return syscall(SYS_write, file, bytes, length);
}

ssize_t writev(int file, const struct iovec *parts, int count) {
    count_write(file);
    return syscall(SYS_writev, file, parts, count);
}

ssize_t send(int file, const void *bytes, size_t length, int flags) {
    count_write(file);
    return syscall(SYS_sendto, file, bytes, length, flags, NULL, 0);
}
