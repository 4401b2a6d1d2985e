/* annotations.c — what a plot says of runs that are not comparable: idle ranks and unequal steps. */

#include "tools/report/annotations.h"

#include "base/declaration.h"
#include "plan/method/micro_batches.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

const char *report_used_ranks(const char *trainer, int ranks, int idle, size_t matrices,
                              char text[REPORT_ANNOTATION_MAX])
{
    const long long given = (long long)ranks + idle;

    if (matrices > 0 && matrices < (size_t)ranks &&
        tally_spec_provides(&tally_trainer_family, trainer, "proximal_layers"))
        ranks = (int)matrices;
    snprintf(text, REPORT_ANNOTATION_MAX, "(%d of %lld ranks)", ranks, given);
    return ranks < given ? text : "";
}

const char *report_step_samples(const char *trainer, uint64_t global_batch,
                                char text[REPORT_ANNOTATION_MAX])
{
    if (tally_spec_provides(&tally_trainer_family, trainer, "full_batch"))
        return "the whole training set";
    snprintf(text, REPORT_ANNOTATION_MAX, "%" PRIu64, global_batch);
    return global_batch ? text : "";
}

/* ---- names by value ---- */

void report_values_add(report_values *v, const char *name, const char *value)
{
    if (!value || !*value || v->count == REPORT_RUNS_MOST) return;
    v->name[v->count] = name;
    v->value[v->count++] = value;
}

static size_t first_with_value_of(const report_values *v, size_t k)
{
    size_t first = 0;

    while (strcmp(v->value[first], v->value[k]) != 0)
        first++;
    return first;
}

bool report_values_differ(const report_values *v)
{
    for (size_t k = 1; k < v->count; k++)
        if (first_with_value_of(v, k) > 0) return true;
    return false;
}

void report_values_list(const report_values *v, tally_strbuf *text)
{
    for (size_t first = 0; first < v->count; first++) {
        if (first_with_value_of(v, first) < first) continue;
        report_add(text, "%s%s in %s", first ? "; " : "", v->value[first],
                   v->name[first]);
        for (size_t k = first + 1; k < v->count; k++)
            if (first_with_value_of(v, k) == first)
                report_add(text, ", %s", v->name[k]);
    }
}

const char *report_note_of_steps(report_page *p, const char *note,
                                 const report_values *samples)
{
    TALLY_SCOPED_STRBUF list = {0};

    if (!report_values_differ(samples)) return note;
    report_values_list(samples, &list);
    p->memory.failed |= list.failed;
    return report_format(p, "Samples per step: %s.%s%s", tally_strbuf_text(&list).at,
                         note ? " " : "", note ? note : "");
}

/* ---- run folders ---- */

/* 0 if the run has no batches, or if their size changes. */
static uint64_t global_batch_of(const report_run *r)
{
    const char *schedule = report_run_used(r, "batch_schedule");
    resumed_batch stored = {0};

    if (!*report_run_used(r, "batch") && !*report_run_used(r, "global_batch")) return 0;
    if (*schedule && !tally_config_is_default("batch_schedule", schedule)) return 0;
    tally_micro_batches_read(&stored, r->manifest);
    return stored.global;
}

void report_annotate_runs(report_page *p)
{
    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];
        const char *trainer = report_run_option(r, "trainer");
        char text[REPORT_ANNOTATION_MAX];
        const int idle = report_given_ranks(r) - report_run_ranks(r);

        p->used_ranks[k] =
            report_format(p, "%s",
                          report_used_ranks(trainer, report_run_ranks(r), idle,
                                            report_run_matrices(r), text));
        p->samples[k] = report_format(
            p, "%s", report_step_samples(trainer, global_batch_of(r), text));
    }
}

const char *report_with_used_ranks(report_page *p, size_t k, const char *text)
{
    const char *used = p->used_ranks[k];

    return used && *used ? report_format(p, "%s %s", text, used) : text;
}
