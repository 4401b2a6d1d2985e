/* agreement.c — all ranks agree on the status of a step before any of them applies it.
 *
 *     in each step                     an all-reduce of 56 bytes: train/synchronous/report.h
 *     beside it, every few seconds     a gather of the compute times to rank 0, 8 bytes per rank
 *     after new non-finite values      a gather of the reports that locate them
 *
 * The summary is sent alongside the gradient.  A step that failed on one rank changes the
 * weights on none, and a stop request on one rank stops all after the same step. */

#include "train/common/loop/agreement.h"

#include "base/allocation.h"
#include "base/status.h"
#include "base/stop.h"
#include "comm/job_ranks.h"
#include "comm/monitor/mismatch.h"
#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "train/common/cost.h"
#include "train/common/learner/byzantine.h"

#include <math.h>
#include <stdio.h>
#include <xxhash.h>

tally_status step_agreement_open(step_agreement *a, tally_arena *memory)
{
    TALLY_TRY(census_open(&a->census, a->comm->size, memory));
    a->census.job_ranks = tally_job_ranks(a->comm);
    TALLY_TRY(tally_merge_open(&a->summaries, a->comm, TALLY_CONTROL,
                               STEP_SUMMARY_NUMBER, sizeof(step_summary),
                               step_summary_merge));
    return tally_fold_open(&a->times, a->comm, STEP_TIMES_NUMBER, sizeof(compute_time),
                           NULL, NULL);
}

void step_agreement_close(step_agreement *a)
{
    tally_merge_close(&a->summaries);
    tally_fold_close(&a->times);
}

void step_agreement_begin(step_agreement *a, uint64_t step, bool wants_times)
{
    uint64_t called[2] = {0};

    tally_watch_sum(a->comm, &called[0], &called[1]);
    a->step = step;
    a->mine = (step_report){0};
    a->summary = (step_summary){.collectives = XXH3_64bits(called, sizeof called)};
    a->gathers_times = a->times_are_due;
    if (wants_times && !a->gathers_times) a->summary.flags |= STEP_WANTS_TIMES;
}

void step_agreement_check(step_agreement *a, tally_span s, const tally_real *g)
{
    if (a->check_every && a->step % a->check_every == 0)
        census_add(&a->mine, a->layout, s, g);
}

tally_status step_agreement_start(step_agreement *a, const tally_score *score,
                                  const tally_real *w, const tally_real *g, bool stop)
{
    step_summary *s = &a->summary;

    a->w = w;
    step_report_fill(&a->mine, a->layout, w, g, score);
    s->score = *score;
    s->ready = tally_common_now(a->comm);
    s->lost = a->mine.lost;
    if (stop || tally_stop_requested()) s->flags |= STEP_STOPS;
    if (a->mine.bad_loss) s->flags |= STEP_DIVERGED;
    if (census_is_new(&a->census, &a->mine, a->comm->rank))
        s->flags |= STEP_NEW_NON_FINITE;
    TALLY_TRY(tally_merge_start(&a->summaries, s));
    return a->gathers_times ? tally_fold_start(&a->times, &a->time) : TALLY_OK;
}

/* A vote or a robust aggregate hides such values from the loss, so rank 0 warns, once for
 * each tensor of each rank. */
static tally_status warn_of_non_finite(step_agreement *a)
{
    const tally_observer *o = a->observer;
    char message[1024];
    TALLY_SCOPED step_report *all = NULL;

    TALLY_TRY(tally_gather_to_root(a->comm, &a->mine, sizeof a->mine, &all));
    if (!all) {
        a->census.told[a->comm->rank] |= a->mine.lost_tensors;
        return TALLY_OK;
    }
    census_read(&a->census, all, a->comm->size, a->step + 1, a->layout, message,
                sizeof message);
    if (*message && o->warned) o->warned(o->context, message);
    return TALLY_OK;
}

void step_overflow_hint(const tally_exchange *x, char *text, size_t size)
{
    const tally_about *about;
    void *options;

    *text = '\0';
    if (!x->ops || !x->ops->codes) return;
    if (tally_family_open(&tally_codec_family, x->codec, &about, &options)) return;
    const tally_codec_ops *codec = (const void *)about;
    tally_options_close(about, options);
    if (codec->largest > 0)
        snprintf(text, size,
                 "; compressor %s cannot represent gradients above %g: scale the "
                 "data, or use --compression %s:scale=0.0009765625 or another "
                 "compressor",
                 about->name, codec->largest, about->name);
}

/* Only the last stage has a loss, so the others look at their weights once it is bad. */
static tally_status fail_diverged(step_agreement *a)
{
    char message[TALLY_SENTENCE_MOST] = "", hint[256];
    TALLY_SCOPED step_report *all = NULL;

    if (a->has_stages && !a->mine.bad_loss) {
        a->mine.bad_tensor = first_bad_tensor(a->layout, a->w);
        a->mine.bad_weights = a->mine.bad_tensor > 0;
    }
    TALLY_TRY(tally_gather_to_root(a->comm, &a->mine, sizeof a->mine, &all));
    if (all && step_report_read(all, a->comm->size, tally_job_ranks(a->comm),
                                a->step + 1, a->layout)) {
        step_overflow_hint(a->exchange, hint, sizeof hint);
        snprintf(message, sizeof message, "%.600s; %s%s", tally_error_sentence(),
                 byzantine_divergence_advice(a->attack), hint);
    }
    TALLY_TRY(comm_broadcast(a->comm, 0, message, sizeof message));
    return tally_error_adopt(TALLY_FAIL(DIVERGED, "%s", message), message);
}

tally_status step_agreement_wait(step_agreement *a, step_summary *verdict)
{
    TALLY_TRY(tally_merge_wait(&a->summaries, verdict));
    if (a->gathers_times) TALLY_TRY(tally_fold_wait(&a->times));
    if (verdict->flags & STEP_MISMATCH) {
        a->comm->ragged = true; /* pending messages may never complete */
        return tally_mismatch_name(a->comm);
    }
    if (verdict->flags & STEP_DIVERGED) return fail_diverged(a);
    a->times_are_due = (verdict->flags & STEP_WANTS_TIMES) != 0;
    a->lost += verdict->lost;
    return verdict->flags & STEP_NEW_NON_FINITE ? warn_of_non_finite(a) : TALLY_OK;
}

const compute_time *step_agreement_times(const step_agreement *a)
{
    return a->gathers_times && a->comm->rank == 0 ? (const void *)a->times.records
                                                  : NULL;
}

tally_transfer step_agreement_cost(const tally_network *net, double waiting)
{
    tally_transfer reports = tally_merge_cost(net, sizeof(step_summary));

    reports.seconds = fmax(reports.seconds - waiting, 0);
    return reports;
}
