#define _GNU_SOURCE
#include "CFileLinks.h"

#include <fcntl.h>
#include <sys/stat.h>

unsigned downpour_file_links(int descriptor) {
    struct statx file;
    if (statx(descriptor, "", AT_EMPTY_PATH, STATX_NLINK, &file) != 0) return 0;
    return file.stx_mask & STATX_NLINK ? file.stx_nlink : 0;
}
