/* lifeline.c — those who watch each other do so quietly. */

#include "comm/lifeline.h"

#include "tally/collective.h"

#include "support/expect.h"

#include <sys/resource.h>
#include <time.h>

static void lost(void *context, int process)
{
    (void)context;
    cr_expect(false, "process %d is still there", process);
}

static long count_sleeps(void)
{
    struct rusage usage;

    getrusage(RUSAGE_SELF, &usage);
    return usage.ru_nvcsw;
}

static tally_status idle(tally_comm *c, void *sleeps)
{
    tally_lifeline *l;
    tally_status status = tally_lifeline_open(&l, c, 600, lost, NULL);

    if (c->rank == 0) {
        long before = count_sleeps();

        nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL);
        *(long *)sleeps = count_sleeps() - before;
    }
    status = tally_agree(c, status);
    tally_lifeline_close(l);
    return status;
}

Test(lifeline, a_sign_that_is_heard_is_not_answered_by_another)
{
    long sleeps = 0;

    expect_ok(tally_launch("sim:ranks=3", idle, &sleeps));
    cr_assert(lt(long, sleeps, 100));
}
