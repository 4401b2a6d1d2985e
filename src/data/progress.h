/* progress.h — how far a data source has got with opening.
 *
 * Sources count, and another thread reads the counts to report them (run/data/loading.h). */

#ifndef TALLY_DATA_PROGRESS_H
#define TALLY_DATA_PROGRESS_H

#include <stdatomic.h>
#include <stddef.h>

typedef struct tally_progress {
    atomic_size_t done, total;
    atomic_size_t events; /* grows as long as the work advances */
    const char *_Atomic what;
    void (*warn)(void *context, const char *message); /* may be NULL */
    void *context;
} tally_progress;

/* Sets the listener of this thread, or none, and returns the previous one. */
tally_progress *tally_progress_listen(tally_progress *p);
tally_progress *tally_progress_listener(void);

/* This rank's part of "900 of 20000 files are decoded".  what: a string literal. */
void tally_progress_report(size_t done, size_t total, const char *what);

/* The work advances, by an amount that is not counted. */
void tally_progress_advance(void);

/* Only on the thread that opens the source. */
void tally_progress_warn(const char *message);

#endif
