/* agreement.c — all ranks agree on the status of a step before any of them applies it.
 *
 *     each rank to each    88 bytes: train/synchronous/report.h
 *
 * The report is sent alongside the gradient.  A step that failed on one rank changes the
 * weights on none, and a stop request on one rank stops all after the same step. */

#include "train/loop/agreement.h"

#include "base/status.h"
#include "base/stop.h"
#include "comm/monitor/mismatch.h"
#include "comm/monitor/watch.h"
#include "parallel/codec/codec.h"
#include "train/cost.h"

#include <math.h>
#include <stdio.h>

enum {
    REPORT_NUMBER = 1 /* of the control channel; the comm's own numbers start at 2000 */
};

tally_status step_agreement_open(step_agreement *a)
{
    TALLY_TRY(census_open(&a->census, a->comm->size));
    return tally_gather_open(&a->reports, a->comm, TALLY_CONTROL, REPORT_NUMBER,
                             sizeof(step_report));
}

void step_agreement_close(step_agreement *a)
{
    tally_gather_close(&a->reports);
    census_close(&a->census);
}

void step_agreement_begin(step_agreement *a, uint64_t step)
{
    a->step = step;
    a->mine = (step_report){0};
    tally_watch_sum(a->comm, &a->mine.collectives, &a->mine.signatures);
}

void step_agreement_check(step_agreement *a, tally_span s, const tally_real *g)
{
    if (a->check_every && a->step % a->check_every == 0)
        census_add(&a->mine, a->layout, s, g);
}

tally_status step_agreement_start(step_agreement *a, const tally_score *score,
                                  const tally_real *w, const tally_real *g, bool stop)
{
    a->w = w;
    a->mine.stop = stop || tally_stop_requested();
    a->mine.ready = tally_common_now(a->comm);
    step_report_fill(&a->mine, a->layout, w, g, score);
    return tally_gather_start(&a->reports, &a->mine);
}

/* A vote or a robust aggregate hides such values from the loss, so rank 0 warns, once for
 * each tensor of each rank. */
static void warn_of_non_finite(step_agreement *a)
{
    const tally_observer *o = a->observer;
    char message[1024];

    census_read(&a->census, a->all, a->comm->size, a->step + 1, a->layout, message,
                sizeof message);
    if (*message && o->warned && a->comm->rank == 0) o->warned(o->context, message);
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
static tally_status report_bad_weights(step_agreement *a)
{
    bool diverged = false;

    for (int r = 0; r < a->comm->size; r++)
        diverged = diverged || a->all[r].bad_loss;
    if (!diverged) return TALLY_OK;
    if (!a->mine.bad_loss) {
        a->mine.bad_tensor = first_bad_tensor(a->layout, a->w);
        a->mine.bad_weights = a->mine.bad_tensor > 0;
    }
    TALLY_TRY(tally_gather_start(&a->reports, &a->mine));
    TALLY_TRY(tally_gather_wait(&a->reports));
    a->all = (const void *)a->reports.all;
    return TALLY_OK;
}

static tally_status read_reports(step_agreement *a, step_verdict *verdict)
{
    char message[TALLY_SENTENCE_MOST], hint[256];
    tally_status status =
        step_report_read(a->all, a->comm->size, a->step + 1, a->layout, verdict);

    if (status != TALLY_DIVERGED) return status;
    step_overflow_hint(a->exchange, hint, sizeof hint);
    snprintf(message, sizeof message, "%.700s%s", tally_error_sentence(), hint);
    return tally_error_adopt(status, message);
}

tally_status step_agreement_wait(step_agreement *a, step_verdict *verdict)
{
    TALLY_TRY(tally_gather_wait(&a->reports));
    a->all = (const void *)a->reports.all;
    if (!step_report_agrees(a->all, a->comm->size)) {
        a->comm->ragged = true; /* pending messages may never complete */
        return tally_mismatch_name(a->comm);
    }
    if (a->has_stages) TALLY_TRY(report_bad_weights(a));
    TALLY_TRY(read_reports(a, verdict));
    warn_of_non_finite(a);
    return TALLY_OK;
}

tally_transfer step_agreement_cost(const tally_network *net, double waiting)
{
    tally_transfer reports = tally_cost_gather(net, sizeof(step_report));

    reports.seconds = fmax(reports.seconds - waiting, 0);
    return reports;
}
