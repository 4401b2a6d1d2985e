/* memory.h — how much memory there is, and whether something fits, before it is taken.
 *
 * The system promises more than it has, and kills who uses it: so asking for memory
 * says nothing.  Local; any thread may ask. */

#ifndef TALLY_BASE_MEMORY_H
#define TALLY_BASE_MEMORY_H

#include "tally/status.h"

#include <stdint.h>

/* Bytes that this process and its neighbours in its cgroup may have together: of the
 * machine, or less where a cgroup (version 1 or 2) says so. */
uint64_t tally_memory_limit(void);

/* Bytes that could be had now, without what others use. */
uint64_t tally_memory_left(void);

/* The same of a system whose /proc and /sys are below root. */
uint64_t tally_memory_limit_below(const char *root);
uint64_t tally_memory_left_below(const char *root);

/* Ranks that take as much as this one does from the same memory; 1 until it is said. */
void tally_memory_share(int ranks);

/* TALLY_MEMORY when so many bytes on each of those ranks are more than the limit, or on
 * this one more than is left or than ulimit allows.  what: begins the sentence, in printf
 * form: "activations of 32 rows" take .... */
tally_status tally_memory_check(double bytes, const char *what, ...) TALLY_PRINTF(2, 3);

#endif
