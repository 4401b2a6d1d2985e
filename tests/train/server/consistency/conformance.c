/* conformance.c — what every consistency promises, whatever the servers. */

#include "base/family.h"
#include "run/example.h"
#include "support/errand.h"
#include "support/expect.h"

#include <stdio.h>
#include <string.h>

static const char *const servers[] = {"1,computes=false", "2", "all",
                                      "1,computes=true"};

/* Workers of uneven speed, so that gradients overtake each other. */
static double stagger(int rank, uint64_t call)
{
    return 1e-3 * (1 + rank % 3) + 1e-4 * (double)(call * 7 % 5);
}

static errand errand_of(const char *consistency, const char *where, char settings[256],
                        const char *more)
{
    snprintf(settings, 256,
             "trainer=server:servers=%s consistency=%s rule=%s rate=0.05 batch=3 "
             "bucket=1 %s",
             strcmp(consistency, "hogwild") == 0 ? "1" : where, consistency,
             strcmp(consistency, "eamsgd") == 0 ? "sgd" : "momentum", more);
    return (errand){.rows = 40, .settings = settings, .delay = stagger};
}

static const tally_about *consistency_at(size_t i)
{
    return tally_family_at(&tally_consistency_family, i);
}

/* Gradients a push. */
static uint64_t turn_of(const char *name)
{
    if (strcmp(name, "downpour") == 0) return 5;
    return strstr(name, "easgd") || strstr(name, "eamsgd") ? 10 : 1;
}

/* How many of `servers` it works with. */
static size_t roles_of(const char *name)
{
    return strcmp(name, "hogwild") == 0 ? 1 : 4;
}

/* Of 3 workers, or of 2 beside two servers. */
static const char *comm_of(const char *name, size_t role)
{
    static const char *const comms[] = {"sim:ranks=4,node=0,alpha_node=1e-4",
                                        "sim:ranks=4,node=0,rendezvous=true",
                                        "sim:ranks=3,node=0,alpha_node=1e-4"};

    return comms[roles_of(name) == 1 || role > 2 ? 2 : role];
}

/* 40 rows in steps of 9 by 3 workers, or of 6 by 2. */
static void expect_all_counted(const char *name, const char *where, const char *comm)
{
    char settings[256];
    errand e = errand_of(name, where, settings, "epochs=2");
    bool all = strcmp(where, "all") == 0 || strstr(where, "true");
    all = all || roles_of(name) == 1;
    uint64_t workers = all ? 3 : (uint64_t)(4 - (where[0] - '0')), done = 0;
    uint64_t turn = turn_of(name);

    errand again = e;

    expect_ok(errand_run(&e, comm));
    expect_ok(errand_run(&again, comm));
    const errand_rank *r = &e.rank[0];
    cr_assert(memcmp(r->w, again.rank[0].w, sizeof r->w) == 0, "%s", settings);
    cr_assert(eq(u64, r->tale.staleness_most, again.rank[0].tale.staleness_most));
    errand_close(&again);
    cr_assert(eq(u64, r->result.steps, 2 * r->steps_per_epoch), "%s", settings);
    cr_assert(eq(sz, r->tale.count, workers));
    cr_assert(eq(u64, r->tale.lost + r->tale.refused, 0));
    for (size_t m = 0; m < r->tale.count; m++)
        done += r->worker[m].pushes;
    cr_assert(eq(u64, done, r->tale.pushes));
    if (strcmp(name, "backup") != 0) {
        cr_assert(eq(u64, r->tale.dropped, 0), "%s", settings);
        if (strcmp(name, "local_sgd") != 0) /* whose turns vary */
            cr_assert(
                eq(u64, r->tale.pushes, (r->result.steps * workers + turn - 1) / turn),
                "%s", settings);
        cr_assert(eq(u64, r->result.samples, 2 * 40), "%s", settings);
        for (size_t i = 0; i < 40; i++)
            cr_assert(eq(uint, e.trained[i], 2), "%s: row %zu", settings, i);
    } else {
        cr_assert(eq(u64, r->tale.pushes, r->result.steps * (workers - 1)), "%s",
                  settings);
    }
    errand_close(&e);
}

/* With two servers, sends block until they are met. */
Test(consistency, every_batch_counts_once_and_a_repeat_has_the_same_bits)
{
    for (size_t i = 0; consistency_at(i); i++)
        for (size_t k = 0; k < roles_of(consistency_at(i)->name); k++)
            expect_all_counted(consistency_at(i)->name, servers[k],
                               comm_of(consistency_at(i)->name, k));
}

/* The second half starts from the checkpoint, on ranks that were not there. */
Test(consistency, a_run_resumes)
{
    for (size_t i = 0; consistency_at(i); i++) {
        for (size_t k = 0; k < roles_of(consistency_at(i)->name); k++) {
            const char *out = example_directory();
            char settings[256], other[256], more[128];

            snprintf(more, sizeof more, "steps=5 checkpoint_every=5 out=%s", out);
            errand first =
                errand_of(consistency_at(i)->name, servers[k], settings, more);
            expect_ok(errand_run(&first, comm_of(consistency_at(i)->name, k)));
            errand second =
                errand_of(consistency_at(i)->name, servers[k], other, "steps=9");
            second.resume = out;
            expect_ok(errand_run(&second, comm_of(consistency_at(i)->name, k)));
            cr_assert(eq(u64, second.rank[0].result.steps, 9), "%s", settings);
            cr_assert(lt(dbl, second.rank[0].result.test_loss,
                         first.rank[0].result.test_loss),
                      "%s", settings);
            errand_close(&first);
            errand_close(&second);
            example_remove(out);
        }
    }
}

/* eamsgd has a momentum of its own, and lookahead needs one. */
static const char *refusal(const char *name, const char *rule)
{
    if (strcmp(name, "eamsgd") == 0 && !strstr(rule, "rule=sgd"))
        return "the workers apply their own momentum";
    if (strcmp(name, "lookahead") == 0 && strstr(rule, "rule=sgd"))
        return "without momentum";
    return NULL;
}

/* Adam's number of updates, bounds on the gradient, rules that look elsewhere or that
 * keep a momentum on the worker. */
Test(consistency, every_kind_of_rule_and_clip_works)
{
    static const char *const rules[] = {
        "rule=adam rate=0.01",        "rule=nesterov:form=lookahead",
        "rule=signum rate=0.01",      "rule=sgd clip=norm:max=0.5,scope=local",
        "rule=sgd clip=norm:max=0.5",
    };

    for (size_t i = 0; consistency_at(i); i++) {
        const char *name = consistency_at(i)->name;
        char settings[256], more[128];
        errand start = errand_of(name, "1", settings, "steps=1");

        expect_ok(errand_run(&start, "sim:ranks=4,node=0"));
        for (size_t k = 0; k < sizeof rules / sizeof *rules; k++) {
            snprintf(more, sizeof more, "epochs=6 checkpoint_every=100 %s", rules[k]);
            errand e = errand_of(name, "1", settings, more);
            const char *refused = refusal(name, rules[k]);

            if (refused) {
                expect_fail(errand_run(&e, "sim:ranks=4,node=0"), OPTION, refused);
            } else {
                expect_ok(errand_run(&e, "sim:ranks=4,node=0"));
                cr_assert(
                    lt(dbl, e.rank[0].result.test_loss, start.rank[0].result.test_loss),
                    "%s %s", name, more);
            }
            errand_close(&e);
        }
        errand_close(&start);
    }
}
