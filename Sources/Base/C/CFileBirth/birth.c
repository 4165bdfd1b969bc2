#define _GNU_SOURCE
#include "CFileBirth.h"

#include <fcntl.h>
#include <sys/stat.h>

uint64_t downpour_file_birth_ns(const char *path) {
    struct statx file;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &file) != 0) return 0;
    if (!(file.stx_mask & STATX_BTIME)) return 0;
    return (uint64_t)file.stx_btime.tv_sec * 1000000000 + file.stx_btime.tv_nsec;
}
