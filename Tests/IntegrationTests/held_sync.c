// Preloaded into a node: fdatasync waits for as long as the file named by HELD_SYNC exists.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int descriptor) {
    const char *gate = getenv("HELD_SYNC");
    while (gate != NULL && access(gate, F_OK) == 0) usleep(1000);
    return (int)syscall(SYS_fdatasync, descriptor);
}
