/* evaluate.c — the net's score, by the pipeline: the model's own layers, forward.
 *
 *     group 0      fetches rows, its layers      x ->
 *     group g                        its layers       x ->
 *     last group                          its layers, loss
 *
 * Each rank uses the weights of its own layers, so no weight travels; while a group
 * works on some rows the one below works on the next.  The members of a team deal the
 * rows. Bytes: rows x width of the cut x sizeof(tally_real), and 4 a row for the
 * labels. */

#include "base/scalar.h"
#include "model/loss/loss.h"
#include "model/net.h"
#include "model/score.h"
#include "train/admm/admm.h"

#include <string.h>

enum {
    ROWS_AT_A_TIME = 256,
    VALUES_NUMBER = 20,
    LABELS_NUMBER = 21,
    SCORES_NUMBER = 23 /* of STATE */
};

/* Two of each: one is being sent while the other is being filled. */
typedef struct admm_pass {
    tally_real *x, *y;  /* rows × the widest, of a layer's input and output */
    tally_real *out[2]; /* what leaves */
    int32_t *label[2];
    tally_request sent[4]; /* values and labels of each */
    const tally_loss *loss;
    uint64_t max_rows;
} pass;

static tally_status open_pass(pass *p, tally_arena *arena, const admm *a)
{
    size_t values = ROWS_AT_A_TIME * tally_max(a->layers[0].in, a->widest);

    p->x = tally_arena_allocate(arena, values, sizeof *p->x);
    p->y = tally_arena_allocate(arena, values, sizeof *p->y);
    for (int k = 0; k < 2; k++) {
        p->out[k] = tally_arena_allocate(arena, values, sizeof *p->x);
        p->label[k] = tally_arena_allocate(arena, ROWS_AT_A_TIME, sizeof(int32_t));
    }
    return tally_arena_check(arena, "the evaluation of %d samples", ROWS_AT_A_TIME);
}

/* p->x <- the layers of the model that are this rank's, of p->x.  A layer with weights is
 * the next of a->layers; what follows belongs to it. */
static void forward(pass *p, const admm *a, size_t rows)
{
    size_t own = 0; /* layers with weights so far */
    size_t count;
    const tally_layer *l = tally_net_layers(a->net, &count), *end = l + count;

    for (; l < end; l++) {
        if (l->span.count > 0) own++;
        if (a->layers[own - 1].owner != a->group) continue;
        l->ops->forward(l, a->w, p->x, rows, p->y);
        tally_real *swap = p->x;
        p->x = p->y;
        p->y = swap;
    }
}

/* The width of what this group takes, or gives. */
static size_t width_of(const admm *a, bool taken)
{
    size_t width = 0;

    for (size_t i = 0; i < a->count; i++) {
        const admm_layer *l = &a->layers[i];

        if (l->owner != a->group) continue;
        if (taken) return l->in;
        width = l->out;
    }
    return width;
}

static tally_status take(pass *p, admm *a, tally_split split, const uint64_t *rows,
                         size_t n, int k)
{
    tally_request r[2] = {{0}};
    bool held_out = split == TALLY_VALIDATE && a->net->source->validate_count == 0;
    int from = admm_peer(a, a->group - 1);

    if (a->group == 0)
        return a->net->source->ops->fetch(
            a->net->source, held_out ? TALLY_TRAIN : split, rows, n, p->x, p->label[k]);
    TALLY_TRY(tally_irecv(a->comm, from, TALLY_TAG(TALLY_STATE, VALUES_NUMBER), p->x,
                          n * width_of(a, true) * sizeof *p->x, &r[0]));
    TALLY_TRY(tally_irecv(a->comm, from, TALLY_TAG(TALLY_STATE, LABELS_NUMBER),
                          p->label[k], n * sizeof(int32_t), &r[1]));
    TALLY_TRY(tally_wait(a->comm, &r[0], NULL));
    return tally_wait(a->comm, &r[1], NULL);
}

static tally_status give(pass *p, admm *a, size_t n, int k)
{
    int to = admm_peer(a, a->group + 1);
    size_t bytes = n * width_of(a, false) * sizeof *p->x;

    memcpy(p->out[k], p->x, bytes);
    TALLY_TRY(tally_isend(a->comm, to, TALLY_TAG(TALLY_STATE, VALUES_NUMBER), p->out[k],
                          bytes, &p->sent[2 * k]));
    return tally_isend(a->comm, to, TALLY_TAG(TALLY_STATE, LABELS_NUMBER), p->label[k],
                       n * sizeof(int32_t), &p->sent[2 * k + 1]);
}

static tally_status await_sent(pass *p, const admm *a, int k)
{
    for (int i = 2 * k; i < 2 * k + 2; i++)
        if (p->sent[i].active) TALLY_TRY(tally_wait(a->comm, &p->sent[i], NULL));
    return TALLY_OK;
}

static tally_status run_pass(pass *p, admm *a, tally_split split, tally_score *score)
{
    uint64_t rows[ROWS_AT_A_TIME];
    tally_sampler sampler = *a->sampler;
    int member = a->comm->rank % a->team_size, k = 0;

    sampler.size = a->team_size;
    const uint64_t all = tally_sampler_share(&sampler, split, member);
    const uint64_t share =
        tally_min(all, (p->max_rows - 1) / (uint64_t)a->team_size + 1);

    for (uint64_t first = 0; first < share; first += ROWS_AT_A_TIME, k = !k) {
        size_t n = tally_min(share - first, ROWS_AT_A_TIME);

        for (size_t i = 0; i < n; i++)
            tally_sampler_rows(&sampler, split, member, (first + i) * all / share, 1,
                               &rows[i]);
        TALLY_TRY(await_sent(p, a, k));
        TALLY_TRY(take(p, a, split, rows, n, k));
        forward(p, a, n);
        if (a->group + 1 < a->groups)
            TALLY_TRY(give(p, a, n, k));
        else
            p->loss->ops->score(p->loss, p->x, p->label[k], n, width_of(a, false), 1,
                                NULL, score);
    }
    TALLY_TRY(await_sent(p, a, 0));
    return await_sent(p, a, 1);
}

static tally_status allocate_pass(admm *a)
{
    a->pass = tally_arena_allocate(&a->arena, 1, sizeof *a->pass);
    if (!a->pass) return TALLY_FAIL(MEMORY, "no memory for an evaluation");
    a->pass->loss = tally_net_loss(a->net);
    return open_pass(a->pass, &a->arena, a);
}

/* The first evaluation, which all ranks enter, allocates for all later ones. */
static tally_status open_evaluation(admm *a)
{
    TALLY_TRY(tally_agree(a->comm, allocate_pass(a)));
    return tally_gather_open(&a->scores, a->comm, TALLY_STATE, SCORES_NUMBER,
                             sizeof(tally_score));
}

tally_status admm_evaluate(admm *a, tally_split split, uint64_t max_rows,
                           tally_score *score)
{
    tally_score mine = {0};

    if (!a->scores.all) TALLY_TRY(open_evaluation(a));
    a->pass->max_rows = max_rows;
    TALLY_TRY(run_pass(a->pass, a, split, &mine));
    TALLY_TRY(tally_gather_start(&a->scores, &mine));
    TALLY_TRY(tally_gather_wait(&a->scores));
    const tally_score *all = (const void *)a->scores.all;

    /* In the order of ranks: the same bits on each. */
    *score = (tally_score){0};
    for (int r = 0; r < a->comm->size; r++)
        tally_score_add(score, &all[r]);
    return TALLY_OK;
}
