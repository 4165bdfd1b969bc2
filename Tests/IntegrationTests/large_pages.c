// Preloaded into a node, this makes getpagesize and madvise act as on a kernel with pages of 64 KiB.
#define _GNU_SOURCE
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE = 65536 };

int getpagesize(void) { return PAGE; }

int madvise(void *start, size_t bytes, int advice) {
    if (advice == MADV_DONTNEED) {
        int is_partial = ((uintptr_t)start | bytes) % PAGE != 0;
        fputs(is_partial ? "discarded a part of a page\n" : "discarded large pages\n", stderr);
        if ((uintptr_t)start % PAGE != 0) {
            errno = EINVAL;
            return -1;
        }
        bytes = (bytes + PAGE - 1) / PAGE * PAGE;
    }
    return (int)syscall(SYS_madvise, start, bytes, advice);
}
