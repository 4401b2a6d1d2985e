/* progress.h — progress messages while a data source takes long to open. */

#ifndef TALLY_DATA_PROGRESS_H
#define TALLY_DATA_PROGRESS_H

#include <stddef.h>

typedef struct tally_progress {
    void (*tell)(void *context, const char *message); /* NULL: no listener */
    void *context;
    const char *source; /* the value of --data */
    double last;        /* time of the last message or of the start, in seconds */
} tally_progress;

/* Sets the listener for sources opened on this thread; NULL removes it. */
void tally_progress_listen(tally_progress *p);

/* Reports "data pictures: 900 of 20000 files are decoded", at most every ten
 * seconds. */
void tally_progress_report(size_t done, size_t total, const char *what);

#endif
