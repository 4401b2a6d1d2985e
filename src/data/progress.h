/* progress.h — what is said while a source takes long to open. */

#ifndef TALLY_DATA_PROGRESS_H
#define TALLY_DATA_PROGRESS_H

#include <stddef.h>

typedef struct tally_progress {
    void (*tell)(void *context, const char *message); /* NULL: nobody listens */
    void *context;
    const char *source; /* as --data has it */
    double last;        /* when it was told, or the listening began; seconds */
} tally_progress;

/* Whoever opens a source on this thread listens from now on; NULL: nobody does. */
void tally_progress_listen(tally_progress *p);

/* "data pictures: 900 of 20000 files are decoded", every ten seconds at most. */
void tally_progress_report(size_t done, size_t total, const char *what);

#endif
