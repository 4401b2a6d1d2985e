/* recall.c — what a checkpoint keeps of a codec's memories.
 *
 *     known      the weights as each worker knows them              coding.c: v
 *     memory     what each worker's pushes left out                 coding.c: e
 *     answered   of each worker: 0 nothing is kept, 1 its last push has been answered,
 *                2 not yet
 *
 * A worker sends its memory with the pushes of a step after which a checkpoint is due,
 * and when it is told to stop; with servers=all not then, for a rank would wait for
 * itself.  A memory that is older than a worker's last push is not kept: it starts from
 * zero.  When a run goes on, each worker is first sent what it knew and remembered.
 *
 * bsp with a codec thus resumes bit for bit.  State: two slices for each worker,
 * private to each server.  Sent: d values more for each worker and checkpoint. */

#include "train/server/store/serve.h"
#include "train/synchronous/report.h"

#include <stdlib.h>
#include <string.h>

enum { KNOWN, MEMORY, ANSWERED };

enum { NOTHING, ANSWERED_IT, NOT_YET };

bool tally_recall_is_wanted(const server_job *job)
{
    return tally_coding_wanted(job->codec) && job->comm->rank < job->servers &&
           job->checkpoint_every && job->saves_codec_state;
}

tally_status tally_recall_open(const server_job *job, tally_state *state)
{
    size_t workers = (size_t)job->workers;
    tally_span *slices = calloc((size_t)job->servers, sizeof *slices);
    if (!slices) return TALLY_FAIL(MEMORY, "no memory for %d slices", job->servers);
    tally_slices(&job->f->layout, job->servers, slices);
    size_t count = slices[job->comm->rank].count;
    free(slices);
    TALLY_TRY(tally_state_resize(state, KNOWN, workers * count));
    TALLY_TRY(tally_state_resize(state, MEMORY, workers * count));
    return tally_state_resize(state, ANSWERED, workers);
}

/* Worker m's part of a slot. */
static tally_real *part_of(const tally_store *s, int slot, const tally_client *p)
{
    size_t m = (size_t)(p - s->clients), each = slot == ANSWERED ? 1 : s->slice.count;

    return (tally_real *)s->state->at[slot] + m * each;
}

void tally_recall_keep(tally_store *s)
{
    size_t bytes = s->slice.count * sizeof(tally_real);

    for (int m = 0; tally_recall_is_wanted(s->job) && m < s->count; m++) {
        tally_client *p = &s->clients[m];
        bool remembers = p->left && p->left_good;

        memcpy(part_of(s, KNOWN, p), p->newest->sent, bytes);
        memset(part_of(s, MEMORY, p), 0, bytes);
        if (remembers) memcpy(part_of(s, MEMORY, p), p->left, bytes);
        *part_of(s, ANSWERED, p) = !p->knows                ? NOTHING
                                   : p->presence == WORKING ? ANSWERED_IT
                                                            : NOT_YET;
    }
}

bool tally_recall_load(tally_store *s, tally_client *p, bool *answered)
{
    size_t bytes = s->slice.count * sizeof(tally_real);

    if (!tally_recall_is_wanted(s->job) || *part_of(s, ANSWERED, p) <= NOTHING)
        return false;
    memcpy(p->newest->sent, part_of(s, KNOWN, p), bytes);
    if (p->left) memcpy(p->left, part_of(s, MEMORY, p), bytes);
    p->left_good = true;
    *answered = *part_of(s, ANSWERED, p) <= ANSWERED_IT;
    return true;
}

static bool workers_have_state(const tally_store *s)
{
    return tally_recall_is_wanted(s->job) &&
           (tally_coding_remembers(&s->coding) || s->job->plugin_owner);
}

bool tally_recall_is_due(const tally_store *s, tally_turn turn)
{
    const server_job *job = s->job;
    uint64_t every = job->checkpoint_every, parts = (uint64_t)s->count;
    uint64_t last = turn.first + turn.count - 1,
             planned = job->learner->control.checkpoint_step;

    if (!workers_have_state(s)) return false;
    /* An asynchronous worker's last push may be some turns before the last step. */
    const uint64_t margin = job->plugin_owner && !job->consistency->need
                                ? 2 * (uint64_t)job->in_flight * turn.count
                                : 0;

    /* The turn holds, or ends in, a step after which one is due, or the last one. */
    return (last / parts + 1) / every > turn.first / parts / every ||
           (turn.first / parts < planned && planned <= last / parts + 1) ||
           last / parts + 1 + margin >= step_reporter_total(&s->reporter);
}

tally_status tally_recall_expect(tally_store *s, tally_client *p)
{
    if (s->job->plugin_owner && s->index == 0 && !p->plugin.next)
        TALLY_TRY(plugin_message_receive(&p->plugin, s->job, p->rank));
    if (!p->left) return TALLY_OK;
    p->left_due = true;
    return tally_server_receive(s->job, p->rank, TAG_MEMORY, p->left,
                                s->slice.count * sizeof *p->left, &p->left_in);
}

void tally_recall_take(tally_store *s, tally_client *p, size_t bytes)
{
    p->left_due = false;
    p->left_good = bytes == s->slice.count * sizeof *p->left &&
                   tally_all_finite(p->left, s->slice.count);
}

bool tally_recall_asks_at_the_end(const tally_store *s)
{
    const server_job *job = s->job;
    bool apart = job->servers + job->workers <= job->comm->size;

    return s->is_interrupted && !s->divergence[0] && !s->reporter.reason && apart &&
           workers_have_state(s);
}

/* The memory of a worker that falls silent starts from zero. */
tally_status tally_recall_collect(tally_store *s)
{
    if (!s->awaits_state) return TALLY_OK;
    s->awaits_state = false;
    for (int m = 0; m < s->count; m++) {
        tally_client *p = &s->clients[m];

        p->left_good = false;
        if (p->presence != LOST && !p->left_in.active)
            TALLY_TRY(tally_recall_expect(s, p));
    }
    for (tally_client *p = s->clients; p < s->clients + s->count; p++) {
        if (p->presence != LOST && p->plugin.next) {
            TALLY_TRY(plugin_message_wait(&p->plugin, s->job, p->rank));
            p->plugin_pushes = p->plugin.next ? UINT64_MAX : p->received;
        }
        if (p->presence == LOST || !p->left_in.active) continue;
        TALLY_TRY(tally_wait_while_alive(s->job->comm, &p->left_in, s->job->patience));
        if (!p->left_in.active) tally_recall_take(s, p, p->left_in.bytes);
    }
    return TALLY_OK;
}
