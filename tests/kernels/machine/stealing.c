#include "kernels/machine/stealing.h"

#include "kernels/machine/team.h"
#include "support/expect.h"

enum { PARTS = 5, TASKS = 9, ROUNDS = 20 };

typedef struct region {
    tally_deque deques[PARTS];
    int runs[PARTS][TASKS];
    atomic_int errors, stolen;
} region;

static region r;

/* Part 0 is slow: its first task lasts until another thread has stolen one. */
static void count_run(const void *owner, size_t task, void *worker)
{
    const size_t part = *(const size_t *)owner;

    r.runs[part][task]++;
    if (part == 0 && owner != worker) r.stolen++;
    for (int spins = 0; part == 0 && r.stolen == 0;)
        tally_team_pause(&spins);
}

static void run_part(void *context, size_t part)
{
    (void)context;
    for (int round = 1; round <= ROUNDS; round++) {
        tally_deque_run(&r.deques[part], TASKS, count_run, &part, &part);
        for (size_t i = 0; i < TASKS; i++)
            if (r.runs[part][i] != round) r.errors++;
    }
    for (int spins = 0; r.stolen == 0 && !r.deques[0].is_open;)
        tally_team_pause(&spins);
    tally_deque_finish(r.deques, PARTS, part, &part);
}

Test(stealing, every_task_has_run_once_when_its_owner_returns, .timeout = 120)
{
    tally_team_share(PARTS, run_part, NULL);
    cr_expect(r.stolen > 0);
    cr_expect(r.errors == 0);
}

Test(stealing, parts_may_run_one_after_the_other, .timeout = 120)
{
    r.stolen = 1;
    for (size_t part = 0; part < PARTS; part++)
        run_part(NULL, part);
    cr_expect(r.stolen == 1);
    cr_expect(r.errors == 0);
}
