/* families.c — a convolutional net learns whatever its ranks agree by: every member that
 * the families list, with nothing about networks in any of them. */

#include "tally/tally.h"

#include "data/augment/augment.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* One run, and its loss on the test pictures, as rank 0 saw it. */
typedef struct lesson {
    char how[128]; /* settings beside those of all */
    double before, after;
} lesson;

static tally_status score_test(tally_run *run, double *loss)
{
    tally_score score = {0};

    if (!run->crew) return TALLY_OK; /* it holds no weights */
    TALLY_TRY(tally_run_score(run, TALLY_TEST, &score));
    if (run->comm->rank == 0) *loss = score.loss_sum / (double)score.count;
    return TALLY_OK;
}

static tally_status learn(tally_comm *c, void *context)
{
    lesson *l = context;
    tally_run run = {0};
    tally_status status = errand_set(
        &run, "data=digits model=cnn:size=3,channels=8,hidden=none threads=1 "
              "rule=adam rate=0.01 batch=16 steps=24");

    if (!status) status = errand_set(&run, l->how);
    if (!status) status = open_manual(&run, c);
    if (!status) status = score_test(&run, &l->before);
    if (!status) status = tally_run_train(&run);
    if (!status && c->rank == 0) l->after = run.result.test_loss;
    tally_run_close(&run);
    return status;
}

static void expect_learning(int ranks, const char *first, const char *member,
                            const char *last)
{
    lesson l = {.before = NAN};
    char comm[32];

    snprintf(comm, sizeof comm, "sim:ranks=%d,node=0", ranks);
    snprintf(l.how, sizeof l.how, "%s%s%s", first, member, last);
    expect_ok(tally_launch(comm, learn, &l));
    cr_assert(l.after < l.before, "%s: %g to %g", l.how, l.before, l.after);
}

/* Each member's name stands between `first` and `last`. */
static void each(const tally_family *family, int ranks, const char *first,
                 const char *last)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(family, i)); i++)
        expect_learning(ranks, first, about->name, last);
}

Test(families, a_cnn_learns_from_every_kind_of_changed_samples)
{
    each(&tally_augment_family, 2, "augment=", "");
    expect_learning(2, "augment=", "crop+mixup+cutmix", "");
}

/* An estimator that agrees by a few numbers leaves nothing to exchange. */
Test(families, a_cnn_learns_by_every_exchange)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_exchange_family, i)); i++)
        if (!((const tally_exchange_ops *)(const void *)about)->keeps)
            expect_learning(3, "exchange=", about->name, "");
}

Test(families, a_cnn_learns_by_every_codec)
{
    each(&tally_codec_family, 3, "exchange=gather codec=", "");
}

/* With one that may lie, the choosiest takes seven. */
Test(families, a_cnn_learns_by_every_aggregate)
{
    each(&tally_aggregate_family, 7, "exchange=gather aggregate=", "");
}

Test(families, a_cnn_learns_under_every_attack)
{
    each(&tally_attack_family, 4,
         "exchange=gather aggregate=median attack=", ":ranks=3");
}

Test(families, a_cnn_learns_in_every_precision)
{
    each(&tally_precision_family, 2, "precision=", "");
}

/* Trainer hogwild is one of them.  Local steps are of rule sgd. */
Test(families, a_cnn_learns_with_every_consistency)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_consistency_family, i)); i++)
        expect_learning(4,
                        strcmp(about->name, "lookahead") == 0
                            ? "rule=momentum rate=0.002 trainer=server consistency="
                            : "rule=sgd rate=0.02 trainer=server consistency=",
                        about->name, "");
}

/* What builds on earlier gradients wants steps that follow them, and what has none more of
 * them. */
Test(families, a_cnn_learns_by_every_estimator)
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_estimator_family, i)); i++) {
        bool remembers = ((const tally_estimator_ops *)(const void *)about)->traits &
                         TALLY_REMEMBERS;

        expect_learning(2,
                        remembers ? "rule=sgd rate=0.05 steps=150 estimator="
                                  : "rate=0.002 steps=150 estimator=",
                        about->name, "");
    }
}
