#pragma once
// Swift's Glibc module does not declare statx.
#include <stdint.h>

// When a file was created, in Unix nanoseconds; 0 if that is unknown, as on some file systems.
uint64_t downpour_file_birth_ns(const char *_Nonnull path);
