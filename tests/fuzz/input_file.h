/* input_file.h — a fuzzer's input, for readers that take a path. */

#ifndef TEST_FUZZ_INPUT_FILE_H
#define TEST_FUZZ_INPUT_FILE_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* The path of a file in memory that holds these bytes until the next call. */
static inline const char *input_file(const uint8_t *bytes, size_t count)
{
    static int file = -1;
    static char path[64];

    if (file < 0) file = memfd_create("input", 0);
    if (ftruncate(file, 0) != 0 || pwrite(file, bytes, count, 0) != (ssize_t)count)
        abort();
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    return path;
}

#endif
