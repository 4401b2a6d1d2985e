/* resident.h — the physical memory that this process occupies. */

#ifndef TALLY_BASE_SYSTEM_RESIDENT_H
#define TALLY_BASE_SYSTEM_RESIDENT_H

/* The memory of this process in bytes, shared pages included; 0 if the system does not tell. */
typedef struct resident_memory {
    double now, peak;
    double anonymous;    /* what the kernel cannot drop, also if it is swapped out */
    double mapped, data; /* all mappings; the private writable ones */
} resident_memory;

resident_memory resident_memory_read(void);

#endif
