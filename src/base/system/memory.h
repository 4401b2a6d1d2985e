/* memory.h — memory limits, and a check that an allocation fits before it is made.
 *
 * Linux overcommits memory and later kills the process that touches it, so a successful
 * malloc proves nothing.  Local; thread-safe. */

#ifndef TALLY_BASE_MEMORY_H
#define TALLY_BASE_MEMORY_H

#include "tally/status.h"

#include <stdint.h>

/* Total bytes for all processes of this cgroup: physical memory, or the limit of the
 * cgroup (v1 or v2) if that is lower. */
uint64_t tally_memory_limit(void);

/* Bytes that are available now. */
uint64_t tally_memory_left(void);

/* The lower of this process's limits on address space and data; *flag <- its ulimit flag. */
double tally_memory_process_limit(char *flag);

/* The limit and the available bytes for a system whose /proc and /sys are under root. */
uint64_t tally_memory_limit_below(const char *root);
uint64_t tally_memory_left_below(const char *root);

/* Sets how many ranks allocate equal amounts from this memory; the default is 1. */
void tally_memory_share(int ranks);

/* Notes what is left for those ranks together.  Call it before a collective that precedes their large
 * allocations: later, what a faster rank has taken would count twice. */
void tally_memory_mark(void);

/* The bytes that those ranks may take together: what was marked, or `left` (tally_memory_left) if that is
 * more.  Without a mark there is no such limit. */
double tally_memory_left_for_ranks(double left);

/* Returns TALLY_MEMORY if `bytes` on each of those ranks exceed that or the limit, or exceed
 * the free memory or the ulimit of this one.  what: printf format of a plural subject
 * for the error message, such as "activations of 32 samples". */
tally_status tally_memory_check(double bytes, const char *what, ...) TALLY_PRINTF(2, 3);

#endif
