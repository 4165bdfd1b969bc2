#pragma once
// Swift's Glibc module does not declare statx.

// How many names an open file has; 0 if it has none, or if that is unknown.
//
// Unlike fstat, it does not ask for the file's times. Once they have been read, Linux gives the next
// write a new time, and so has to update the inode.
unsigned downpour_file_links(int descriptor);
