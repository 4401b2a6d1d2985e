/* thread.c — which signals our own threads take. */

#include "base/system/thread.h"

#include <criterion/criterion.h>

#include <signal.h>

static void *read_mask(void *mask)
{
    pthread_sigmask(SIG_BLOCK, NULL, mask);
    return NULL;
}

Test(thread, takes_only_the_signals_of_faults)
{
    static const int faults[] = {SIGBUS, SIGSEGV, SIGFPE, SIGILL},
                     requests[] = {SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
    sigset_t blocked;
    pthread_t thread;

    cr_assert(tally_thread_start(&thread, NULL, read_mask, &blocked) == 0);
    cr_assert(pthread_join(thread, NULL) == 0);
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++)
        cr_expect(sigismember(&blocked, faults[i]) == 0, "signal %d", faults[i]);
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++)
        cr_expect(sigismember(&blocked, requests[i]) == 1, "signal %d", requests[i]);
}
