/* faults.c — pushes that cannot be: refused, counted and named; the weights stay.
 *
 * An oversized push ends the run instead, because Open MPI 4.1 has overrun the buffer by then. */

#include "data/sequences.h"
#include "train/common/learner/byzantine.h"
#include "train/server/store/serve.h"

#include <math.h>

/* A score counts labels, and a row of text has one per token. */
static uint64_t labels_most(const tally_store *s, uint64_t batches)
{
    const tally_source *source = s->job->f->source;

    if (!source) return batches;
    const tally_sequences *examples = tally_sequences_of(source);
    const size_t labels = examples ? examples->longest : source->labels;

    return s->job->sampler->batch * (labels ? labels : 1) * batches;
}

static bool is_time(double seconds)
{
    return isfinite(seconds) && seconds >= 0;
}

const char *tally_store_find_fault(const tally_store *s, const tally_client *p)
{
    const tally_push *push = &p->push;
    const tally_reply *assigned = &tally_client_assignment(p, 0)->reply;

    if (!p->complete) return "has a part or a header of the wrong length";
    if (p->garbled) return "cannot be decoded by the compressor";
    if (push->layout != tally_layout_hash(&s->job->f->layout))
        return "is for a different model";
    if (tally_store_coordinates(s) &&
        (push->ticket != assigned->ticket || push->batches != assigned->batches))
        return "is for samples that were not assigned to it";
    if (!tally_tickets_has(&s->tickets, tally_push_turn(push)))
        return "is for samples that do not exist";
    if (push->version > s->version) return "is for a future version of the weights";
    if (push->in_flight > (uint32_t)p->capacity)
        return "asks for more batches than a worker may hold";
    if (!p->finite) return "has values that are not finite";
    if (!tally_store_buffers_are_finite(s, p)) return "has buffers that are not finite";
    if (!isfinite(push->score.loss_sum)) return "has a loss that is not finite";
    if (push->score.count > labels_most(s, push->batches) ||
        push->score.correct > push->score.count)
        return "reports more samples than were assigned to it";
    if (!is_time(push->computing) || !is_time(push->starved) || !is_time(push->waiting))
        return "reports invalid times";
    if (!isfinite(push->rate) || push->rate < 0) return "has an invalid learning rate";
    return NULL;
}

static tally_status check_rejections(const tally_store *s, uint64_t max_per_worker)
{
    if (s->in_vain < max_per_worker * (uint64_t)s->count) return TALLY_OK;
    return TALLY_FAIL(DIVERGED,
                      "%llu pushes in a row were rejected; the last one %s; %s",
                      (unsigned long long)s->in_vain, s->fault,
                      byzantine_divergence_advice(s->job->learner->attack));
}

tally_status tally_store_refuse(tally_store *s, tally_client *p, const char *fault)
{
    const tally_reply *assigned = &tally_client_assignment(p, 0)->reply;

    if (p->tale->refused++ < 3)
        tally_store_warn(s, "push %llu of rank %d %s: rejected",
                         (unsigned long long)p->clock, p->tale->rank, fault);
    s->tale->refused++;
    s->fault = fault;
    s->in_vain++;
    TALLY_TRY(tally_store_note_divergence(s, check_rejections(s, MAX_REJECTED)));
    if (tally_store_coordinates(s)) {
        p->push.ticket = assigned->ticket;
        p->push.batches = assigned->batches;
    }
    if (!tally_tickets_has(&s->tickets, tally_push_turn(&p->push)))
        return TALLY_FAIL(NETWORK,
                          "a push of rank %d %s; only server 0 can recover from that",
                          p->tale->rank, fault);
    if (s->consistency->need) return tally_store_gather_nothing(s, p);
    tally_tickets_settle(&s->tickets, tally_push_turn(&p->push));
    return s->consistency->rejected ? s->consistency->rejected(s, p) : TALLY_OK;
}

static tally_status check_updates(const tally_store *s)
{
    if (s->tale->pushes > 0 && (s->restored ? s->version : tally_store_updates(s)) == 0)
        return TALLY_FAIL(DIVERGED,
                          "no update was applied: server %d never had enough valid "
                          "gradients for its aggregate; pushes rejected: %llu, "
                          "workers lost: %llu of %d",
                          s->index, (unsigned long long)s->tale->refused,
                          (unsigned long long)s->tale->lost, s->count);
    if (s->tale->pushes > 0 || !s->fault) return TALLY_OK;
    return TALLY_FAIL(
        DIVERGED,
        "no update was applied: server %d rejected all %llu pushes; the last one %s",
        s->index, (unsigned long long)s->tale->refused, s->fault);
}

tally_status tally_store_check_divergence(const tally_store *s, uint64_t done)
{
    if (s->divergence[0]) return TALLY_FAIL(DIVERGED, "%s", s->divergence);
    if (done == step_reporter_total(&s->reporter)) TALLY_TRY(check_updates(s));
    return check_rejections(s, MAX_REJECTED_AT_END);
}
