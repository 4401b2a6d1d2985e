/* conformance.c — what every probe promises: it does not change the weights, and it
 * measures the same after a resume. */

#include "tally/tally.h"

#include "base/declaration.h"
#include "base/file.h"
#include "run/example.h"
#include "run/metrics/metrics.h"
#include "support/arrays.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <stdio.h>
#include <stdlib.h>

static const char common[] =
    "data=digits threads=1 seed=3 model=mlp:hidden=8 batch=32 ";

typedef struct lesson {
    char how[1024];
    const char *resume;
    tally_real *w; /* of rank 0, at the end, and its buffers; owned */
    size_t length;
} lesson;

static tally_status learn(tally_comm *c, void *context)
{
    lesson *l = context;
    tally_run r = {.resume = l->resume};
    tally_status status = errand_set(&r, l->how);

    if (!status) status = open_manual(&r, c);
    if (!status) status = tally_run_train(&r);
    if (!status && c->rank == 0) {
        size_t length = r.f->layout.length, kept = r.f->kept.length;

        l->length = length + kept;
        l->w = malloc(l->length * sizeof *l->w);
        memcpy(l->w, r.w, length * sizeof *l->w);
        if (kept) memcpy(l->w + length, r.f->buffers, kept * sizeof *l->w);
    }
    tally_run_close(&r);
    return status;
}

static lesson teach(const char *comm, const char *more, const char *resume)
{
    lesson l = {.resume = resume};

    snprintf(l.how, sizeof l.how, "%s%s", common, more);
    expect_ok(tally_launch(comm, learn, &l));
    return l;
}

static void compare(const char *comm, const char *settings)
{
    lesson plain = teach(comm, settings, NULL), probed;
    const tally_about *about;
    char with[1024];
    size_t used = (size_t)snprintf(with, sizeof with,
                                   "%s probe.rows=64 probe.every=5 probe=", settings);

    for (size_t i = 0; (about = tally_family_at(&tally_probe_family, i)); i++)
        if (!tally_provides(about, NULL, "game_probe"))
            used += (size_t)snprintf(with + used, sizeof with - used, "%s%s",
                                     i ? "+" : "", about->name);
    probed = teach(comm, with, NULL);
    expect_same_bits(settings, probed.w, plain.w, plain.length);
    free(plain.w);
    free(probed.w);
}

Test(probed, weights_are_those_of_a_run_without)
{
    compare("self", "steps=12");
    compare("sim:ranks=2", "steps=12");
}

/* Running statistics are restored; dropout masks are those of the step. */
Test(probed, buffers_and_masks_are_unchanged)
{
    const char *directory = example_directory();
    const char *path = below(directory, "net.txt");
    char how[512];
    FILE *file = fopen(path, "w");

    cr_assert(file != NULL);
    fputs("dense out=8\nbatch_norm\nrelu\ndropout rate=0.2\ndense out=10\n", file);
    fclose(file);
    snprintf(how, sizeof how, "steps=8 model=file:path=%s", path);
    compare("sim:ranks=2", how);
    example_remove(directory);
}

static void expect_told(const char *path, const char *name, uint64_t step, bool should)
{
    tally_metrics *metrics;
    bool told;

    expect_ok(tally_metrics_open(&metrics, path, UINT64_MAX >> 1));
    expect_ok(tally_metrics_hold(metrics, name, step, &told));
    tally_metrics_close(metrics);
    cr_assert(told == should, "%s at step %llu", name, (unsigned long long)step);
}

/* Regret remembers the steps before the checkpoint. */
Test(probed, a_resumed_run_measures_the_same)
{
    const char *directory = example_directory();
    const char *whole = below(directory, "whole"), *part = below(directory, "part");
    const char *probe = "probe=regret:every=4,search=2+landscape:points=3";
    char how[512];
    char *bytes[2];
    size_t n[2];

    snprintf(how, sizeof how, "%s steps=12 checkpoint-every=6 out=%s", probe, whole);
    free(teach("sim:ranks=2", how, NULL).w);
    snprintf(how, sizeof how, "%s steps=6 out=%s", probe, part);
    free(teach("sim:ranks=2", how, NULL).w);
    snprintf(how, sizeof how, "%s steps=12 out=%s", probe, part);
    free(teach("sim:ranks=2", how, part).w);
    expect_told(below(whole, "metrics.jsonl"), "probe/regret/regret", 4, true);
    expect_told(below(whole, "metrics.jsonl"), "probe/regret/regret", 6, false);
    expect_told(below(whole, "metrics.jsonl"), "probe/regret/regret", 12, true);
    for (int i = 0; i < 2; i++)
        expect_ok(tally_file_read(below(i ? part : whole, "probes/landscape-12.csv"),
                                  1 << 20, &bytes[i], &n[i]));
    cr_assert(eq(str, bytes[0], bytes[1]));
    free(bytes[0]);
    free(bytes[1]);
    example_remove(directory);
}

static void expect_refusal(const char *how, tally_status status, const char *words)
{
    lesson l = {.resume = NULL};

    snprintf(l.how, sizeof l.how, "%s%s", common, how);
    tally_status got = tally_launch("self", learn, &l);
    cr_assert(got == status && strstr(tally_error_sentence(), words), "%s: %s", how,
              tally_error_sentence());
}

Test(probed, what_cannot_be_measured_is_refused_before_it_trains)
{
    expect_refusal("steps=1 probe=trace+trace", TALLY_OPTION, "given twice");
    expect_refusal("steps=1 probe=trace:exact=perhaps", TALLY_OPTION, "exact=perhaps");
    expect_refusal("steps=1 probe=trace trainer=admm", TALLY_OPTION,
                   "--probe trace cannot be used with --trainer admm");
}
