/* watch_loans.c — the communicators that have borrowed a watchdog.  tally_comm is public and cannot grow, so the
 * process has one list of them. */

#include "comm/watch_loans.h"

#include "base/status.h"
#include "comm/progress.h"

#include <pthread.h>
#include <stdlib.h>

typedef struct loan {
    tally_comm *borrower;
    const struct tally_watch *watch;
    struct loan *next;
} loan;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static loan *loans;

tally_status watch_loans_lend(const tally_comm *c, tally_comm *sub)
{
    if (!c->watch) return TALLY_OK;
    loan *l = malloc(sizeof *l);

    if (!l) return TALLY_FAIL(MEMORY, "no memory for a communicator");
    sub->watch = c->watch;
    pthread_mutex_lock(&lock);
    *l = (loan){sub, c->watch, loans};
    loans = l;
    pthread_mutex_unlock(&lock);
    return TALLY_OK;
}

/* Removes a loan of that borrower or of that watchdog, and returns its borrower; NULL if there is none. */
static tally_comm *remove_loan(const tally_comm *borrower,
                               const struct tally_watch *watch)
{
    loan **at = &loans;

    pthread_mutex_lock(&lock);
    while (*at && (*at)->borrower != borrower && (*at)->watch != watch)
        at = &(*at)->next;
    loan *found = *at;

    if (found) *at = found->next;
    pthread_mutex_unlock(&lock);
    tally_comm *of_found = found ? found->borrower : NULL;

    free(found);
    return of_found;
}

void watch_loans_forget(const tally_comm *sub)
{
    remove_loan(sub, NULL);
}

void watch_loans_recall(const struct tally_watch *watch)
{
    for (tally_comm *sub; (sub = remove_loan(NULL, watch));) {
        TALLY_SCOPED_PROGRESS(sub); /* its thread looks at it */

        if (sub->watch == watch) sub->watch = NULL;
    }
}
