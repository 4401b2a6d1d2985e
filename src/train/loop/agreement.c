/* agreement.c — what all ranks know of a step before any of them moves a weight.
 *
 *     each rank to each    88 bytes: report.h
 *
 * The report travels beside the gradient.  Weights are never moved by a step that
 * failed, and whoever is told to stop stops all after the same step. */

#include "train/loop/agreement.h"

#include "base/status.h"
#include "base/stop.h"
#include "comm/monitor/mismatch.h"
#include "comm/monitor/watch.h"
#include "parallel/codec/codec.h"

#include <stdio.h>

enum {
    REPORT_NUMBER = 1 /* of the control channel; the comm's own numbers start at 2000 */
};

tally_status trainer_agreement_open(trainer_agreement *a, tally_run *run)
{
    *a = (trainer_agreement){.run = run};
    TALLY_TRY(census_open(&a->census, run->comm->size));
    return tally_gather_open(&a->reports, run->comm, TALLY_CONTROL, REPORT_NUMBER,
                             sizeof(step_report));
}

void trainer_agreement_close(trainer_agreement *a)
{
    tally_gather_close(&a->reports);
    census_close(&a->census);
}

void trainer_agreement_begin(trainer_agreement *a)
{
    a->mine = (step_report){0};
    tally_watch_sum(a->run->comm, &a->mine.collectives, &a->mine.signatures);
}

void trainer_agreement_look(trainer_agreement *a, tally_span s, const tally_real *v)
{
    uint64_t every = a->run->options->census;

    if (every && a->run->step % every == 0)
        census_add(&a->mine, &a->run->f->layout, s, v);
}

tally_status trainer_agreement_tell(trainer_agreement *a, const tally_score *score,
                                    const tally_real *g)
{
    const tally_run *run = a->run;

    a->mine.stop = tally_stop_requested() || run->enough;
    a->mine.ready = tally_common_now(run->comm);
    step_report_fill(&a->mine, &run->f->layout, run->w, g, score);
    return tally_gather_start(&a->reports, &a->mine);
}

/* What a rank has lost may never show in the loss: rank 0 says so, once for each tensor
 * of each rank. */
static void tell_of_the_lost(trainer_agreement *a)
{
    tally_run *run = a->run;
    const tally_observer *o = &run->observer;
    char sentence[1024];

    census_read(&a->census, a->all, run->comm->size, run->step + 1, &run->f->layout,
                sentence, sizeof sentence);
    run->result.lost_values = a->census.count;
    if (*sentence && o->warned && run->comm->rank == 0) o->warned(o->context, sentence);
}

void trainer_suspect_codec(const tally_run *run, char *text, size_t room)
{
    const tally_exchange_ops *x = run->exchange.ops;
    const tally_about *about;
    void *options;

    *text = '\0';
    if (!x || !x->codes) return;
    if (tally_family_open(&tally_codec_family, run->options->codec, &about, &options))
        return;
    const tally_codec_ops *codec = (const void *)about;
    tally_options_close(about, options);
    if (codec->largest > 0)
        snprintf(text, room,
                 "; codec %s holds no gradient above %g: scale the data, or take "
                 "--codec %s:scale=0.0009765625 or another codec",
                 about->name, codec->largest, about->name);
}

static tally_status read_reports(trainer_agreement *a, step_verdict *verdict)
{
    const tally_run *run = a->run;
    char sentence[TALLY_SENTENCE_MOST], codec[256];
    tally_status status = step_report_read(a->all, run->comm->size, run->step + 1,
                                           &run->f->layout, verdict);

    if (status != TALLY_DIVERGED) return status;
    trainer_suspect_codec(run, codec, sizeof codec);
    snprintf(sentence, sizeof sentence, "%.700s%s", tally_error_sentence(), codec);
    return tally_error_adopt(status, sentence);
}

tally_status trainer_agreement_hear(trainer_agreement *a, step_verdict *verdict)
{
    const tally_run *run = a->run;
    tally_comm *c = run->comm;

    TALLY_TRY(tally_gather_wait(&a->reports));
    a->all = (const void *)a->reports.all;
    if (!step_report_agrees(a->all, c->size)) {
        c->ragged = true; /* what is under way may never end */
        return tally_mismatch_name(c);
    }
    TALLY_TRY(read_reports(a, verdict));
    tell_of_the_lost(a);
    return TALLY_OK;
}
