#include "support/expect.h"
#include "train/common/learner/oracle.h"

enum { ITEMS = 3, LENGTH = 1000, STEPS = 6 };

typedef struct job {
    double seconds[ITEMS]; /* of an item, on each host */
    int drifts_from;       /* the step from which the ranks' results differ */
    bool is_allowed, replicates;
} job;

typedef struct worker {
    tally_comm *comm;
    const job *job;
    int host, step, computed;
    tally_real v[ITEMS][LENGTH];
} worker;

static tally_status work(void *of, size_t i)
{
    worker *w = of;

    tally_spend(w->comm, w->job->seconds[w->host]);
    w->v[i][0] +=
        (tally_real)(1 + (w->step >= w->job->drifts_from && (size_t)w->host != i));
    w->computed++;
    return TALLY_OK;
}

static tally_status take_steps(tally_comm *c, void *context)
{
    worker w = {c, context, c->rank / ((c->size + ITEMS - 1) / ITEMS)};
    int32_t of_hosts[ITEMS] = {0};
    tally_span spans[ITEMS];
    learner_oracle o;

    for (size_t i = 0; i < ITEMS; i++)
        spans[i] = (tally_span){i * LENGTH, LENGTH};
    learner_oracle_open(&o, NULL, c);
    o.replication.is_allowed = w.job->is_allowed;
    for (; w.step < STEPS; w.step++) {
        w.computed = 0;
        expect_ok(learner_oracle_for_rules(&o).deal(&o, work, &w, ITEMS, spans,
                                                    (tally_real *)w.v));
        for (size_t i = 0; i < ITEMS; i++)
            cr_assert(eq(int, (int)w.v[i][0], w.step + 1));
    }
    of_hosts[w.host] = w.computed;
    expect_ok(tally_all_reduce(c, of_hosts, ITEMS, TALLY_INT32, TALLY_ADD));
    cr_assert(eq(int, of_hosts[w.host], w.job->replicates ? ITEMS : 1));
    learner_oracle_close(&o);
    return TALLY_OK;
}

static void check(job j)
{
    expect_ok(tally_launch("sim:ranks=3,alpha=1", take_steps, &j));
    expect_ok(tally_launch("sim:ranks=8,node=3,alpha=1", take_steps, &j));
}

Test(replication, replaces_a_transfer_that_takes_longer_than_the_work)
{
    check((job){
        {0.1, 0.1, 0.1},
        STEPS, true, true
    });
    check((job){
        {2, 2, 2},
        STEPS, true, false
    });
}

Test(replication, does_not_give_all_work_to_a_slow_host)
{
    check((job){
        {0.1, 0.1, 5},
        STEPS, true, false
    });
}

Test(replication, keeps_the_results_of_the_owners_if_ranks_differ)
{
    check((job){.drifts_from = 0, .is_allowed = true});
    check((job){.drifts_from = 2, .is_allowed = true});
}

Test(replication, needs_an_optimizer_that_allows_it)
{
    check((job){.drifts_from = STEPS});
}
