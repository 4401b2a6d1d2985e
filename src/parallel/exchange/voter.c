/* voter.c — who votes, and on what.
 *
 * A majority of plain signs follows the median voter, which has not seen a rare class or token.
 * Two changes make it follow the mean.
 *
 * With levels=2, a host is one voter.  Its ranks sum their vectors, and each casts the ballot on
 * a slice.  Momentum is linear, so their sum is the momentum of the host's gradient.  Adam's updates
 * are nearly so, since the ranks' second moments are similar.
 *
 * With error feedback, a vote stands for a fixed amount of the vector v, and the voter keeps the
 * rest in a residual e.  A rare, large value then gets many votes in a row:
 *
 *     c = running mean of |v|, over 64 coordinates and scale_steps(); 1 for Adam's updates
 *     s = sign(e + v + lead v)
 *     e <- e + v - size c s
 *
 * Seide et al., 1-Bit Stochastic Gradient Descent, 2014; Karimireddy et al., Error Feedback Fixes
 * SignSGD, 2019, arXiv:1901.09847.  Departures: they send each step's scale, and average.  Here no
 * scale is sent, so it must change slowly, or it would cancel the rare values.  Stochastic signs
 * have the same mean without a residual, but their noise does not cancel over the steps.
 *
 * State: e, and one c for 64 weights; private to the rank.  It has the length of the whole vector,
 * so a checkpoint suits every placement.  On another slice it recovers within scale_steps(). */

#include "parallel/exchange/voter.h"

#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "kernels/device/device.h"

#include <math.h>
#include <string.h>

/* The residual delays the votes, which makes the weights overshoot.  A voter therefore anticipates
 * `lead` steps.  Its vote then follows the current value at once, and the residual corrects the mean
 * over about so many steps.  An optimizer after the vote adds its own delay, and needs the longest lead. */
typedef struct voter_input {
    const char *name;
    tally_real lead;
    bool is_normalized;
} voter_input;

enum { GRADIENT, MOMENTUM, UPDATE, INPUTS };

static const voter_input inputs[INPUTS] = {
    [GRADIENT] = {"gradient", 40, false},
    [MOMENTUM] = {"momentum", 4,  false},
    [UPDATE] = {"update",   2,  true },
};

/* The residual is limited to so many votes, which suffice for one isolated gradient. */
static const tally_real MAX_PENDING_VOTES = 32;
/* Otherwise one loss spike would make the votes too large for hundreds of steps. */
static const tally_real MAX_SCALE_GROWTH = 4;
/* With smaller votes, the residual of a constant gradient would only grow. */
static const double MIN_VOTE_SIZE = 1.25;
/* Beyond so many voters, larger votes only add noise. */
static const double MAX_SIZED_VOTERS = 64;

/* A long mean lags behind the gradients, which shrink quickly at first.  But it must span several
 * occurrences of a rare token, and each of many voters sees fewer. */
static double scale_steps(const voter *v)
{
    return 15 * sqrt(fmin(fmax(v->levels.peers.size, 4), 256));
}

/* The sum of m noisy values is about sqrt(m) times as large as one, so `relative` lets the votes of all
 * hosts stand for the same amount.  A larger host then has more influence by voting more consistently, and
 * not by a weight with which it could decide alone.
 *
 * Votes on a momentum set the length of the steps.  They grow with the voters, whose majority resolves
 * smaller differences. */
static double vote_size(const voter *v, double feedback, double ranks)
{
    const double voters = v->levels.peers.size, mean_ranks = v->x->comm->size / voters;
    const double relative = sqrt(mean_ranks / ranks);
    const double growth =
        v->input == &inputs[MOMENTUM] ? sqrt(sqrt(fmin(voters, MAX_SIZED_VOTERS))) : 1;

    if (v->input->is_normalized) return feedback * sqrt(mean_ranks);
    return fmax(feedback * growth * relative, MIN_VOTE_SIZE);
}

/* If noise dominates their values, the majority of n voters amplifies their mean vote by about
 * sqrt(2 n / pi).  The sum of a host's ranks amplifies it alike.
 *
 * With the short lead of a momentum, the voters partly vote in step.  That gain is empirical, and the
 * learning rate of a program's stored state depends on it. */
double voter_gain(const voter *v)
{
    const double n = v->x->comm->size, odd = 2 * ceil(n / 2) - 1;

    if (!(v->vote_size > 0)) return 1;
    if (v->input == &inputs[MOMENTUM])
        return fmax(1.125 * v->feedback, 1) * pow(8 / n, 0.25);
    return v->common_size / sqrt((2 * odd + 1) / M_PI);
}

sign_feedback_arguments voter_feedback(const voter *v, uint64_t step)
{
    if (!(v->vote_size > 0)) return (sign_feedback_arguments){0};
    return (sign_feedback_arguments){
        .residual = v->x->state.at[VOTE_RESIDUAL],
        .scale = v->input->is_normalized ? NULL : v->x->state.at[VOTE_SCALE],
        .gain = (tally_real)(1 / fmin((double)step + 1, scale_steps(v))),
        .lead = v->input->lead,
        .size = (tally_real)v->vote_size,
        .limit = MAX_PENDING_VOTES,
        .growth = MAX_SCALE_GROWTH};
}

tally_status voter_pack(const voter *v, tally_span slice, uint64_t step,
                        tally_real *values, tally_view ballot)
{
    const device_tensor vector = {slice, values + slice.first, NULL, 1, DEVICE_REAL};
    sign_feedback_arguments a = voter_feedback(v, step);

    a.tensors = (device_tensors){&vector, 1};
    a.span = slice;
    a.bits = ballot.bits;
    a.mask = ballot.mask;
    return device_run(&device_host, KERNEL_sign_feedback, &a, device_items(slice));
}

/* ---- the ranks of a host ---- */

/* Within a bucket of `count` values. */
static tally_span slice_of(const voter *v, int member, size_t count)
{
    const tally_span words =
        tally_sharded_shard(member, v->levels.host.owners, tally_bits_words(count));
    const size_t first = tally_min(64 * words.first, count);

    return (tally_span){first, tally_min(64 * words.count, count - first)};
}

tally_span voter_bucket(const voter *v, size_t k)
{
    const tally_span s = v->x->plan[k];
    const size_t first = tally_max(s.first, v->first);

    return (tally_span){first, tally_max(s.first + s.count, first) - first};
}

tally_span voter_slice(const voter *v, size_t k)
{
    const tally_span bucket = voter_bucket(v, k),
                     s = slice_of(v, v->levels.host.me, bucket.count);

    return (tally_span){bucket.first + s.first, s.count};
}

tally_status voter_start(voter *v, size_t k, tally_real *values,
                         tally_status (*ready)(void *context), void *context)
{
    if (!voter_is_host(v)) return ready(context);
    v->sums[k].finished = ready;
    v->sums[k].context = context;
    return shard_inboxes_start(&v->inboxes, &v->sums[k],
                               values + voter_bucket(v, k).first);
}

tally_status voter_wait(voter *v, size_t k)
{
    return voter_is_host(v) ? tally_task_wait(&v->sums[k].task) : TALLY_OK;
}

void voter_bill(const voter *v, size_t k, tally_bill *bill)
{
    if (voter_is_host(v))
        reduce_scatter_tell(&v->sums[k], tally_bill_values,
                            &(tally_billed){bill, voter_bucket(v, k)});
}

tally_status voter_open_sums(voter *v, size_t number)
{
    if (!voter_is_host(v)) return TALLY_OK;
    const tally_exchange *x = v->x;
    const size_t owners = (size_t)v->levels.host.owners;
    shard_part *parts =
        tally_arena_allocate(&v->arena, x->plan_count * owners, sizeof *parts);
    size_t values = 0;

    v->sums = tally_arena_allocate(&v->arena, x->plan_count, sizeof *v->sums);
    TALLY_TRY(tally_arena_check(&v->arena, "the sums of %zu buckets", x->plan_count));
    for (size_t k = 0; k < x->plan_count; k++, parts += owners) {
        const shard_layout layout = {v->levels.host, voter_bucket(v, k).count, parts,
                                     owners};

        if (layout.n == 0) continue;
        for (int q = 0; q < layout.group.owners; q++)
            parts[q] = (shard_part){slice_of(v, q, layout.n), q};
        values = tally_max(values, reduce_scatter_inbox_among(&layout));
        TALLY_TRY(reduce_scatter_open_among(&v->sums[k], x->comm,
                                            TALLY_TAG(x->channel, 2 * (number + k)),
                                            &layout, NULL));
    }
    return shard_inboxes_open(&v->inboxes, &v->arena, x->plan_count, values);
}

/* ---- open and close ---- */

static tally_status find_input(const char *name, const voter_input **input)
{
    for (*input = inputs; *input < inputs + INPUTS; ++*input)
        if (strcmp(name, (*input)->name) == 0) return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "exchange vote: input=%s, expected gradient, momentum or update", name);
}

tally_status voter_open(voter *v, tally_exchange *x, bool wants_hosts, double feedback,
                        const char *input)
{
    static const tally_slot verdict_only[] = {
        {"verdict", TALLY_SHARED, TALLY_EACH_BIT},
        TALLY_END
    };

    *v = (voter){x};
    TALLY_TRY(two_level_open(&v->levels, x->comm, wants_hosts));
    if (!(feedback > 0)) return tally_state_open(&x->state, verdict_only, x->layout);
    TALLY_TRY(find_input(input ? input : inputs[MOMENTUM].name, &v->input));
    v->feedback = feedback;
    v->vote_size = vote_size(v, feedback, v->levels.host.size);
    v->common_size =
        vote_size(v, feedback, (double)x->comm->size / v->levels.peers.size);
    TALLY_TRY(tally_state_open(&x->state, x->ops->about.slots, x->layout));
    return tally_state_resize(&x->state, VOTE_SCALE,
                              tally_bits_words(x->layout->length));
}

void voter_close(voter *v)
{
    for (size_t k = 0; v->sums && k < v->x->plan_count; k++)
        shard_transfer_close(&v->sums[k]);
    two_level_close(&v->levels);
    tally_arena_free(&v->arena);
}
