/* replies.c — what a server sends its workers, and when.
 *
 *     may m start?  then   a note: version, ticket; the slice as it is now, or through
 *                          the codec; and receives for the push that it will answer
 *
 * What a worker is sent is a copy, so the weights go on changing while it travels.  Each
 * worker gets its own reply.  If each update were encoded once for all, a worker would need all
 * updates since its last reply, which costs a gigabit link more time than it saves the CPU. */

#include "base/stop.h"
#include "comm/comm.h"
#include "data/shards.h"
#include "kernels/vector/arrays.h"
#include "train/server/store/serve.h"
#include "train/server/worker/local.h"

#include <string.h>

/* *at <- the slice at which p is to compute. */
static tally_status choose_weights(tally_store *s, const tally_client *p,
                                   tally_prediction *at)
{
    const tally_step t = {.number = tally_store_optimizer_steps(s) + 1};

    if (s->consistency->reply) {
        *at = s->consistency->reply(s, p, s->coding.coded ? s->room : p->newest->sent);
        return TALLY_OK;
    }
    *at = (tally_prediction){0};
    TALLY_TRY(tally_rule_place(s->job->learner->rule, &t, s->live, s->room, &at->w));
    at->w += s->slice.first;
    return TALLY_OK;
}

/* The first reply of a session through a codec: the weights, or what p knew of them
 * when the run was saved, and what it remembered. */
static tally_status fill_first(tally_store *s, tally_client *p, tally_prediction at,
                               const void **message, size_t *bytes)
{
    const tally_assignment *a = p->newest;
    tally_piece slice = {s->version, s->slice.first, s->slice.count};
    size_t whole = *bytes;
    bool answered;

    if (!tally_recall_load(s, p, &answered)) {
        tally_prediction_write(at, s->slice.count, a->sent);
        return TALLY_OK;
    }
    if (!answered)
        TALLY_TRY(
            tally_coding_reply(&s->coding, slice, at, a->sent, a->message, bytes));
    memcpy(a->message, a->sent, whole);
    if (p->left) memcpy(a->message + whole, p->left, whole);
    *message = a->message;
    *bytes = p->left ? 2 * whole : whole;
    return TALLY_OK;
}

/* Writes the weights for p, as they are or through the codec. */
static tally_status fill_reply(tally_store *s, tally_client *p, const void **message,
                               size_t *bytes)
{
    const tally_assignment *a = p->newest;
    tally_piece slice = {s->version, s->slice.first, s->slice.count};
    tally_prediction at;

    *message = a->sent;
    *bytes = s->slice.count * sizeof *a->sent;
    if (tally_is_elastic(s->consistency) && p->knows) return TALLY_OK;
    if (a->holds == s->version && !s->coding.coded) return TALLY_OK;
    TALLY_TRY(choose_weights(s, p, &at));
    if (s->coding.coded && p->knows) {
        size_t coded;
        const tally_status status =
            tally_coding_reply(&s->coding, slice, at, a->sent, a->message, &coded);

        if (status != TALLY_FORMAT) {
            *message = a->message;
            *bytes = coded;
            return status;
        }
        /* Weights that have diverged cannot be encoded.  The next pushes will be rejected. */
        tally_error_clear();
        p->newest->reply.whole = true;
    } else if (s->coding.coded) {
        return fill_first(s, p, at, message, bytes);
    }
    tally_prediction_write(at, s->slice.count, a->sent);
    return TALLY_OK;
}

static tally_status send_weights(tally_store *s, tally_client *p)
{
    tally_assignment *a = p->newest;
    const void *message;
    size_t bytes;

    p->version = a->reply.version = s->version;
    a->reply.whole = !s->coding.coded || !p->knows;
    TALLY_TRY(fill_reply(s, p, &message, &bytes));
    if (p->near) {
        tally_near_tell();
        tally_count_written(s->job->comm, p->rank,
                            tally_server_tag(s->job, p->rank, TAG_WEIGHTS), bytes);
    } else {
        TALLY_TRY(tally_server_send(s->job, p->rank, TAG_WEIGHTS, message, bytes,
                                    &a->sends[SEND_WEIGHTS]));
    }
    p->knows = true;
    if (tally_store_is_remote(s, p)) s->tale->bytes_replied += bytes;
    return TALLY_OK;
}

/* All of a reply but its note.  One without whole weights builds on the reply before. */
static tally_status assign(tally_store *s, tally_client *p, tally_assignment *a)
{
    const bool pulls = tally_reply_pulls(s->job, p->replies++);

    if (a != p->newest && (s->coding.coded || !pulls))
        tally_vector_copy(p->newest->sent, s->slice.count, a->sent);
    p->newest = a;
    if (p->pending++ == 0) TALLY_TRY(tally_store_expect_push(s, p));
    TALLY_TRY(tally_store_send_buffers(s, p, a));
    return pulls ? send_weights(s, p) : TALLY_OK;
}

static tally_status send_reply(tally_store *s, tally_client *p)
{
    tally_assignment *a = tally_client_assignment(p, p->pending);
    const uint64_t slowest = tally_store_slowest(s), clock = tally_client_next_clock(p);

    if (clock > slowest + s->tale->lead_most) s->tale->lead_most = clock - slowest;
    a->reply = (tally_reply){.version = p->version,
                             .ticket = p->turn.first,
                             .batches = (uint32_t)p->turn.count,
                             .step = p->dealt_step,
                             .part = p->dealt_part,
                             .stop = tally_stop_requested() || s->divergence[0],
                             .remember = tally_recall_is_due(s, p->turn)};
    p->assigned_batches += p->turn.count;
    /* That may release workers that are ahead, and a replay must release them at the same point. */
    if (tally_sampler_is_partitioned(s->job->sampler)) s->changed = true;
    TALLY_TRY(assign(s, p, a));
    TALLY_TRY(tally_server_send(s->job, p->rank, TAG_REPLY, &a->reply, sizeof a->reply,
                                &a->sends[SEND_NOTE]));
    if (p->presence == WAITING) p->heard = tally_store_now(s);
    p->presence = WORKING;
    return TALLY_OK;
}

/* A server goes on serving while it evaluates or waits for server 0.  Where gradients are
 * gathered it must not pass a step that it has yet to save or validate, which would
 * get the weights of a later one. */
static bool waits_for_checkpoint(const tally_store *s)
{
    const server_job *job = s->job;
    const uint64_t step = tally_store_step(s);

    return s->consistency->need && job->checkpoint_every && *job->folder &&
           step > step_reporter_done(&s->reporter) &&
           step_reporter_next_snapshot(&s->reporter, step - 1) == step;
}

/* Of gathered gradients every server knows who gets which ticket; else only server 0 deals. */
static bool deal(tally_store *s, tally_client *p)
{
    const uint64_t step = tally_store_step(s);

    if (!s->consistency->need) {
        if (!tally_store_coordinates(s)) return true;
        if (tally_server_deals_parts(s->job)) return tally_store_deal_part(s, p);
        return tally_tickets_deal(&s->tickets, p->turn_length, &p->turn);
    }
    if (p->dealt > step) return tally_tickets_deal_again(&s->tickets, &p->turn);
    p->turn.first = step * (uint64_t)s->count + (uint64_t)(p - s->clients);
    p->dealt = step + 1;
    return true;
}

static bool may_start(tally_store *s, tally_client *p)
{
    if (s->phase != RUNNING) return !tally_store_coordinates(s);
    if (waits_for_checkpoint(s) || fair_share_is_exceeded(p) ||
        fair_share_is_ahead(s, p))
        return false;
    return (!s->consistency->may_start || s->consistency->may_start(s, p)) &&
           deal(s, p);
}

/* Workers that have nothing to do come first, then those with one batch, and so on. */
static tally_status start_workers(tally_store *s)
{
    for (int held = 0; held < s->job->in_flight; held++)
        for (tally_client *p = s->clients; p < s->clients + s->count; p++)
            if (p->presence == (held ? WORKING : WAITING) && p->pending == held &&
                held < p->in_flight && may_start(s, p))
                TALLY_TRY(send_reply(s, p));
    return TALLY_OK;
}

tally_status tally_store_answer(tally_store *s)
{
    while (s->changed) {
        s->changed = false;
        TALLY_TRY(tally_store_end_workers(s));
        TALLY_TRY(start_workers(s));
        if (fair_share_release(s)) TALLY_TRY(start_workers(s));
    }
    return TALLY_OK;
}
