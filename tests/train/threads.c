/* Two steps on 3, 7 and 32 threads give the weights of one thread: bit for bit in int16, with every
 * optimizer, compressor and aggregation rule, and within rounding where a library or a convolution
 * multiplies.  Not a Criterion test, so that ThreadSanitizer can run it. */

#include "tally/aggregate.h"
#include "tally/codec.h"
#include "tally/rule.h"
#include "tally/tally.h"

#include "base/family.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ThreadSanitizer is too slow for the comparisons, and for large batches on every rank. */
#ifdef __SANITIZE_THREAD__
#    define ONLY_FINDS_RACES 1
#    define MODEL            "data=digits model=mlp:hidden=2400 batch=2 "
#else
#    define ONLY_FINDS_RACES 0
#    define MODEL            "data=mnist1k model=mlp:hidden=200 batch=50 "
#endif

/* One bucket, and a tensor of several blocks of sums. */
#define MLP           MODEL "compute=int16 bucket=1000000 "
#define DENSE_HESSIAN "data=digits model=mlp:hidden=6 compute=int16 steps=3 "
#define TEXT          "data=text:file=" SOURCE_DIR "/LICENSE,length=100,stride=1 batch=2 "

typedef struct result {
    const char *options;
    size_t threads, length;
    tally_real *w;
} result;

/* The test set would take longer than the steps. */
static tally_status skip_evaluation(tally_run *run, tally_split split,
                                    tally_score *score)
{
    (void)run;
    (void)split;
    *score = (tally_score){0};
    return TALLY_OK;
}

static tally_status train(tally_comm *comm, void *context)
{
    result *r = context;
    tally_run run = {0};
    char words[4096], *rest = words;

    snprintf(words, sizeof words, "steps=2 validate=0 threads=%zu %s", r->threads,
             r->options);
    for (char *name; (name = strtok_r(rest, " ", &rest));) {
        char *value = strchr(name, '=');

        *value++ = '\0';
        TALLY_TRY(tally_run_set(&run, name, value));
    }
    TALLY_TRY(open_manual(&run, comm));
    run.score = skip_evaluation;
    TALLY_TRY(tally_run_train(&run));
    if (comm->rank == 0) {
        r->length = run.f->layout.length;
        r->w = tally_allocate(r->length, sizeof *r->w);
        if (r->w) memcpy(r->w, run.w, r->length * sizeof *r->w);
    }
    tally_run_close(&run);
    return TALLY_OK;
}

static result weights_after(const char *comm, const char *options, size_t threads)
{
    result r = {options, threads};

    if (tally_launch(comm, train, &r) == TALLY_OK && r.w) return r;
    fprintf(stderr, "%s: %s\n", options, tally_error_sentence());
    exit(1);
}

static int failures;

static void expect_close(const result *a, const result *b, double tolerance)
{
    double largest = 0;

    for (size_t i = 0; i < a->length; i++) {
        const double difference = fabs((double)a->w[i] - (double)b->w[i]);

        if (!(difference <= largest)) largest = difference;
    }
    if (largest <= tolerance) return;
    fprintf(stderr, "%s: %zu and %zu threads differ by %g\n", a->options, a->threads,
            b->threads, largest);
    failures++;
}

/* Takes `count` of the numbers of threads, in turn.  What may differ must still repeat. */
static void compare(const char *comm, const char *options, double tolerance,
                    size_t count)
{
    static const size_t threads[] = {3, 7, 32};
    static size_t turn;

    if (ONLY_FINDS_RACES) {
        free(weights_after(comm, options, threads[turn++ % 3]).w);
        return;
    }
    const result alone = weights_after(comm, options, 1);

    for (size_t i = 0; i < count; i++) {
        const result shared = weights_after(comm, options, threads[turn++ % 3]);

        expect_close(&alone, &shared, tolerance);
        if (tolerance > 0 && i == 0) {
            const result again = weights_after(comm, options, shared.threads);

            expect_close(&shared, &again, 0);
            free(again.w);
        }
        free(shared.w);
    }
    free(alone.w);
}

static void compare_member(const char *comm, const char *option, const char *name,
                           double tolerance)
{
    char options[256];

    snprintf(options, sizeof options, MLP "%s=%s", option, name);
    compare(comm, options, tolerance, 1);
}

static void compare_models(void)
{
    compare(
        "self",
        TEXT
        "model=transformer:layers=1,heads=2,width=128,block=100,dropout=0.1 compute=int16 rule=adamw clip=norm",
        0, 3);
    compare("self",
            TEXT
            "model=transformer:layers=1,heads=2,width=128,block=100 rule=sgd rate=0.1",
            1e-5, 3);
    compare(
        "self",
        "data=mnist1k batch=50 compute=int16 model=mlp:hidden=200 augment=crop+flip+mixup",
        0, 3);
    compare("self", "data=mnist1k model=resnet batch=5 rule=sgd rate=0.001", 1e-4, 3);
    compare("self",
            "data=mnist1k batch=12 rule=sgd rate=0.01 model=file:path=" SOURCE_DIR
            "/tests/train/threads-model.txt",
            1e-4, 1);
    compare("self", "data=mnist1k model=lenet batch=40 rule=sgd rate=0.01", 1e-5, 3);
}

static void compare_precisions(void)
{
    static const char *const names[] = {"bf16", "fp16", "fp8", "int8", "lns"};
    char options[256];

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        snprintf(options, sizeof options, MODEL "rule=sgd rate=0.01 compute=%s",
                 names[i]);
        compare("self", options, 1e-4, 1);
    }
}

int main(void)
{
    const tally_about *member;

    compare_models();
    compare("sim:ranks=4", MLP "exchange=vote", 0, 3);
    compare("sim:ranks=3", MLP "exchange=allreduce", 0, 1);
    compare("sim:ranks=2", MLP "exchange=ordered", 0, 1);
    compare("sim:ranks=2", MLP "exchange=powersgd rate=0.01", 1e-4, 1);
    compare("sim:ranks=2",
            MLP "exchange=gather:memory=dgc,back=coded codec=topk:k=0.1 rule=sgd", 0,
            3);
    compare("sim:ranks=2", /* a message of three sections */
            "data=digits model=mlp:hidden=8000 batch=2 compute=int16 bucket=4000000 "
            "exchange=gather codec=chunk_topk",
            0, 1);
    compare("self", MLP "rule=lbfgs", 0, 1);
    compare("self", DENSE_HESSIAN "rule=bfgs", 0, 1);
    compare("self", DENSE_HESSIAN "rule=sr1 accumulate=1", 0, 1);
    compare_precisions();
    for (size_t i = 0; (member = tally_family_at(&tally_rule_family, i)); i++)
        if (!((const tally_rule_ops *)(const void *)member)->asks)
            compare_member("self", "rule", member->name,
                           strcmp(member->name, "muon") == 0 ? 1e-4 : 0);
    for (size_t i = 0; (member = tally_family_at(&tally_codec_family, i)); i++)
        compare_member("sim:ranks=2", "exchange=gather codec", member->name, 0);
    for (size_t i = 0; (member = tally_family_at(&tally_aggregate_family, i)); i++)
        compare_member("sim:ranks=7", "exchange=gather aggregate", member->name, 0);
    return failures > 0;
}
