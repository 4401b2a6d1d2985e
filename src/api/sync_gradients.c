/* sync_gradients.c — a step on gradients in the program's memory that keeps their scale out of the
 * error feedback.  A magnitude is the mean absolute value of a tensor, times its weight.
 *
 * - A rank sends at most OUTLIER times its usual magnitude of a tensor, so a residual never holds a
 *   spike.  The result is scaled back, for the program to clip or skip it.
 * - If the whole gradient stays outside that factor of its usual magnitude, the state starts anew.
 * - The state of a tensor that no rank has used sits out the step.
 *
 * The summary has the number of ranks that have begun to send, and then for each tensor its
 * magnitude and that of what is sent.
 *
 * This file decides, and the device passes over the gradient: to measure it, to send it, and to store
 * the result. */

#include "api/sync.h"
#include "parallel/exchange/exchange.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { OUTLIER = 8, MAX_STREAK = 8, MEAN_STEPS = 30 };

/* With fewer, the inactive units of a ReLU layer often look like unused rows. */
enum { MIN_TABLE_ROWS = 32 };

/* Whether outliers have lasted for as long as the mean that they are compared with, or MAX_STREAK steps. */
static bool has_moved(int *streak, int age, double ratio)
{
    const int side = (ratio > OUTLIER) - (ratio * OUTLIER < 1);

    *streak = side * *streak > 0 ? *streak + side : side;
    if (!side || abs(*streak) < (age < MAX_STREAK ? age : MAX_STREAK)) return false;
    *streak = 0;
    return true;
}

/* Returns the magnitude to send. */
static double update_level(sync_level *l, double magnitude)
{
    double mean = (double)l->mean;

    if (!(mean > 0) || has_moved(&l->streak, l->age, magnitude / mean))
        mean = magnitude;
    magnitude = fmin(magnitude, OUTLIER * mean);
    l->age += l->age < MEAN_STEPS;
    l->mean = (tally_real)(mean + (magnitude - mean) / l->age);
    return magnitude;
}

static bool is_ordinary(double magnitude)
{
    return magnitude > 0 && isfinite(magnitude);
}

/* ---- magnitudes ---- */

static tally_status sum_one(tally_sync *s, device *d, device_tensor t, bool squares,
                            double *sum)
{
    return device_sum_magnitudes(&s->sums, d, (device_tensors){&t, 1}, squares, sum);
}

static double weight_of(const tally_sync *s, size_t i)
{
    const sync_input in = s->inputs[i];
    const bool counts = in.values && s->layout.tensors[i].span.count;

    return counts && fabs(in.weight) > 0 ? fabs(in.weight) : 0;
}

/* A gradient that the program never clears keeps an old overflow, which must not skip every step. */
static tally_status ignore_old_overflow(tally_sync *s, size_t i, double *magnitude)
{
    device_tensor earlier = sync_tensor(s, i, 1);
    double sum;

    if (isfinite(*magnitude) || !earlier.earlier) return TALLY_OK;
    memcpy((void *)&earlier.values, (const void *)&earlier.earlier, sizeof(void *));
    earlier.earlier = NULL;
    TALLY_TRY(sum_one(s, s->device, earlier, false, &sum));
    if (!isfinite(sum)) *magnitude = 0;
    return TALLY_OK;
}

static double magnitude_to_send(const tally_sync *s, size_t i, double magnitude)
{
    if (!s->passes.count || !is_ordinary(magnitude)) return magnitude;
    sync_level level = ((const sync_pass *)s->passes.at[PASS_CURRENT])->levels[i];

    return update_level(&level, magnitude);
}

/* Writes the summary of the first `count` of s->work.indices. */
static tally_status measure(tally_sync *s, size_t count)
{
    const sync_workspace w = s->work;

    for (size_t k = 0; k < count; k++) {
        w.tensors[k] = sync_tensor(s, w.indices[k], 1);
        if (s->is_exact || weight_of(s, w.indices[k]) <= 0) w.tensors[k].span.count = 0;
    }
    TALLY_TRY(device_sum_magnitudes(&s->sums, s->device,
                                    (device_tensors){w.tensors, count}, false, w.sums));
    for (size_t k = 0; k < count; k++) {
        const size_t i = w.indices[k], n = w.tensors[k].span.count;
        double *own = s->summary + 1 + 2 * i;

        own[0] = weight_of(s, i) * (n ? w.sums[k] / (double)n : 1);
        TALLY_TRY(ignore_old_overflow(s, i, own));
        own[1] = magnitude_to_send(s, i, own[0]);
    }
    return TALLY_OK;
}

static tally_status select_pass(tally_sync *s)
{
    if (s->in_step) return TALLY_OK;
    return sync_passes_select(&s->passes, &s->exchange, &s->on_device.state, s->step);
}

tally_status sync_summarize(tally_sync *s, double *summary)
{
    size_t count = 0;

    TALLY_TRY(select_pass(s));
    for (size_t i = 0; i < s->layout.count; i++)
        if (!s->in_step || !s->ready[i]) s->work.indices[count++] = i;
    TALLY_TRY(measure(s, count));
    s->summary[0] = s->in_step;
    memcpy(summary, s->summary,
           (s->is_exact ? 1 : 1 + 2 * s->layout.count) * sizeof *summary);
    return TALLY_OK;
}

tally_status sync_find_table(tally_sync *s, size_t i, int *verdict)
{
    const tally_tensor *t = &s->layout.tensors[i];
    const size_t rows = t->shape[0];
    device_tensor gradient = sync_tensor(s, i, 1);
    size_t unused;
    double sum;

    *verdict = is_ordinary(s->summary[1 + 2 * i]) ? -1 : 0;
    if (!*verdict || t->dimensions != 2 || rows < MIN_TABLE_ROWS) return TALLY_OK;
    gradient.earlier = NULL;
    TALLY_TRY(sum_one(s, s->device, gradient, false, &sum));
    /* A penalty on the weights reaches every row. */
    TALLY_TRY(device_count_small_rows(&s->sums, s->device, gradient, t->shape[1],
                                      sum / (double)rows / 16, &unused));
    if (3 * unused > 2 * rows) *verdict = 1;
    return TALLY_OK;
}

/* ---- sending ---- */

/* With `omits`, zeros are sent in its place. */
static tally_status add(tally_sync *s, size_t i, bool omits)
{
    const double *own = s->summary + 1 + 2 * i, weight = s->inputs[i].weight;
    device_tensor t =
        sync_tensor(s, i, own[1] < own[0] ? weight * own[1] / own[0] : weight);

    if (omits || own[0] <= 0) t.values = NULL;
    TALLY_TRY(device_exchange_add(&s->on_device, i, t));
    sync_mark_ready(s, i);
    if (!device_exchange_has_batch(&s->on_device)) return TALLY_OK;
    return device_exchange_send(&s->on_device, s->first_ready);
}

tally_status sync_send(tally_sync *s, double rate, size_t count)
{
    const double begin = tally_now(s->comm);

    TALLY_TRY(select_pass(s));
    TALLY_TRY(measure(s, count));
    for (size_t k = 0; k < count; k++) {
        const size_t i = s->work.indices[k];

        if (!s->is_exact && !is_ordinary(s->summary[1 + 2 * i])) continue;
        if (!s->in_step) TALLY_TRY(sync_begin_on_device(s, rate));
        TALLY_TRY(add(s, i, false));
    }
    if (s->in_step) {
        TALLY_TRY(device_exchange_send(&s->on_device, s->first_ready));
        TALLY_TRY(tally_poll(s->comm));
    }
    sync_count_exchange(s, begin);
    return TALLY_OK;
}

/* Adds what is left: zeros if the result is not wanted. */
static tally_status add_rest(tally_sync *s, double rate, bool is_wanted, bool is_table)
{
    if (!s->in_step) TALLY_TRY(sync_begin_on_device(s, rate));
    for (size_t i = s->layout.count; i-- > 0;) {
        /* Where a vote outvotes a gradient that is not finite, the mean of a table omits it. */
        const bool omits = !is_wanted || (is_table && !isfinite(s->summary[1 + 2 * i]));

        if (!s->ready[i]) TALLY_TRY(add(s, i, omits));
    }
    s->zeros.is_discarded = !is_wanted;
    return TALLY_OK;
}

static tally_status exchange(tally_sync *s, double rate, bool is_wanted, bool is_table)
{
    const double begin = tally_now(s->comm);

    TALLY_TRY(add_rest(s, rate, is_wanted, is_table));
    TALLY_TRY(device_exchange_finish(&s->on_device));
    return sync_end_step(s, fmax(begin, s->began));
}

/* ---- the result ---- */

/* Returns the ratio of the whole gradient to its usual magnitude if that has moved, and else 1. */
static double update_means(tally_sync *s, const double *all)
{
    sync_pass *pass = s->passes.at[PASS_CURRENT];
    tally_real *means = s->passes.at[PASS_MAGNITUDES];
    const double steps = fmin((double)(s->step - pass->lag), MEAN_STEPS);
    double now = 0, usual = 0;

    for (size_t i = 0; i < s->layout.count; i++) {
        const double n = (double)s->layout.tensors[i].span.count,
                     own = s->summary[1 + 2 * i];
        const double mean = (double)means[i], sent = all[2 * i + 1];

        if (is_ordinary(own)) update_level(&pass->levels[i], own);
        if (!is_ordinary(sent)) continue;
        now += mean > 0 ? n * all[2 * i] : 0;
        usual += n * mean;
        means[i] = (tally_real)(mean > 0 ? mean + (sent - mean) / steps : sent);
    }
    /* A young state may be that of a spike, and would make this result far too large. */
    const int age = pass->age < MAX_STREAK && now < usual ? 1 : pass->age;
    const bool moved = usual > 0 && has_moved(&pass->streak, age, now / usual);

    pass->age = moved ? 0 : pass->age + (pass->age < MAX_STREAK);
    return moved ? now / usual : 1;
}

/* The factor that makes the used rows of a table about as large as signs: the sum of the magnitudes
 * over that of the squares.  These are of values around 1, or they might not fit a float. */
static tally_status like_signs(tally_sync *s, size_t i, double *factor)
{
    TALLY_TRY(device_exchange_expand(&s->on_device));
    const device_result r = s->on_device.result;
    const tally_span span = s->layout.tensors[i].span;
    device_tensor result = {span, r.values + span.first, NULL, 1, DEVICE_REAL};
    double sum, squares;

    *factor = 0;
    TALLY_TRY(sum_one(s, r.device, result, false, &sum));
    if (!(sum > 0)) return TALLY_OK;
    const double unit = ldexp(1, -ilogb(fmax(sum / (double)span.count, 0x1p-120)));

    result.factor = (tally_real)unit;
    TALLY_TRY(sum_one(s, r.device, result, true, &squares));
    if (squares > 0) *factor = sum * unit * unit / squares;
    return TALLY_OK;
}

/* What all results of a step share. */
typedef struct scaling {
    tally_sync_result kind;
    double scale, move, gain;
    bool has_moved;
} scaling;

/* all: the tensor's two values of the summary. */
static tally_status factor_of(tally_sync *s, size_t i, const double *all, scaling c,
                              double *factor)
{
    const tally_real *means = tally_sync_magnitudes(s);
    const tally_aggregate_ops *rule = s->exchange.aggregator.ops;
    const bool shows_spikes = c.kind == TALLY_SYNC_MEAN && !(rule && rule->robust);

    *factor = c.scale * fmin(c.move, 1);
    if (all[0] <= 0 && (s->passes.count || !s->returns_signs))
        *factor = 0;
    else if (s->returns_signs && c.kind != TALLY_SYNC_SCALED_SIGNS)
        *factor = 1;
    else if (s->returns_signs) /* a vote may stand for earlier gradients */
        *factor =
            c.scale * c.gain * (means && !c.has_moved ? (double)means[i] : all[1]);
    else if (c.kind == TALLY_SYNC_SIGNS)
        return like_signs(s, i, factor);
    else if (shows_spikes && all[1] < all[0])
        *factor *= all[0] / all[1];
    return TALLY_OK;
}

static scaling scaling_of(tally_sync *s, const double *all, tally_sync_result kind,
                          double scale)
{
    const double move = s->passes.count ? update_means(s, all) : 1;

    return (scaling){kind, scale, move, tally_vote_gain(&s->exchange),
                     move < 1 || move > 1};
}

static tally_status store_results(tally_sync *s, const double *all, scaling c)
{
    for (size_t i = 0; i < s->layout.count; i++) {
        double factor = 0;

        if (s->inputs[i].values) TALLY_TRY(factor_of(s, i, all + 2 * i, c, &factor));
        s->work.tensors[i] = sync_tensor(s, i, factor);
    }
    return device_exchange_store(&s->on_device, s->work.tensors, true);
}

/* All inputs, with the same factor. */
static const device_tensor *scaled_inputs(tally_sync *s, double factor)
{
    for (size_t i = 0; i < s->layout.count; i++)
        s->work.tensors[i] = sync_tensor(s, i, factor);
    return s->work.tensors;
}

/* ---- a step ---- */

static tally_status drop(tally_sync *s, double rate, bool has_sent, bool has_overflowed)
{
    if (has_sent) TALLY_TRY(exchange(s, rate, false, false));
    if (has_sent) TALLY_TRY(device_exchange_discard(&s->on_device));
    sync_passes_note(&s->passes, has_overflowed ? SYNC_OVERFLOW
                                 : has_sent     ? SYNC_PASS
                                                : SYNC_NOTHING_SENT);
    if (!has_overflowed) return TALLY_OK;
    TALLY_TRY(sync_open_on_device(s));
    return device_exchange_store(&s->on_device, scaled_inputs(s, (double)NAN), false);
}

/* A step whose results are the exchange's own.  The inputs have been measured. */
static tally_status reduce_plainly(tally_sync *s, double rate, double scale)
{
    TALLY_TRY(sync_prepare_step(s));
    TALLY_TRY(sync_open_on_device(s));
    if (!s->in_step && !(scale < 1 || scale > 1) && sync_can_reduce_in_place(s))
        return sync_reduce_in_place(s, rate);
    const double begin = tally_now(s->comm);

    TALLY_TRY(add_rest(s, rate, true, false));
    TALLY_TRY(device_exchange_finish_into(&s->on_device, scaled_inputs(s, scale)));
    return sync_end_step(s, fmax(begin, s->began));
}

/* Lists in s->work.spans the tensors with a state that no rank has used. */
static size_t find_idle(tally_sync *s, const double *all)
{
    size_t count = 0;

    for (size_t i = 0; s->passes.count && i < s->layout.count; i++)
        if (all[2 * i] <= 0) s->work.spans[count++] = s->layout.tensors[i].span;
    return count;
}

tally_status sync_complete(tally_sync *s, double rate, const double *summary,
                           tally_sync_result kind, double scale)
{
    const double *all = summary + 1;
    device_state *state = &s->on_device.state;

    if (kind == TALLY_SYNC_REPEAT || kind == TALLY_SYNC_OVERFLOW)
        return drop(s, rate, summary[0] > 0, kind == TALLY_SYNC_OVERFLOW);
    if (s->is_exact) return reduce_plainly(s, rate, scale);
    if (!s->in_step) TALLY_TRY(sync_begin_on_device(s, rate));
    const size_t idle = find_idle(s, all);

    TALLY_TRY(device_state_set_aside(state, s->work.spans, idle));
    TALLY_TRY(exchange(s, rate, true, kind == TALLY_SYNC_SIGNS && !s->returns_signs));
    const scaling c = scaling_of(s, all, kind, scale);

    TALLY_TRY(store_results(s, all, c));
    TALLY_TRY(device_state_put_back(state, s->work.spans, idle));
    if (c.has_moved)
        TALLY_TRY(sync_passes_clear(&s->passes, &s->exchange, state, s->step));
    sync_passes_note(&s->passes, SYNC_PASS);
    return TALLY_OK;
}

/* The summary cannot travel with the gradients: it decides whether they are sent, and with which state. */
static tally_status reduce_with_feedback(tally_sync *s, double rate)
{
    const size_t n = 1 + 2 * s->layout.count;
    const tally_aggregate_ops *rule = s->exchange.aggregator.ops;
    const bool is_robust = s->returns_signs || (rule && rule->robust);
    const double begin = tally_now(s->comm);
    double *sums = s->summary + n, total = 0;

    TALLY_TRY(sync_summarize(s, sums));
    TALLY_TRY(tally_all_reduce(s->comm, sums, n, TALLY_FLOAT64, TALLY_ADD));
    sync_count_exchange(s, begin);
    for (size_t i = 0; i < n; i++)
        total += sums[i];
    return sync_complete(
        s, rate, sums,
        isfinite(total) || is_robust ? TALLY_SYNC_MEAN : TALLY_SYNC_OVERFLOW, 1);
}

tally_status sync_reduce(tally_sync *s, double rate)
{
    TALLY_TRY(sync_prepare_step(s));
    if (s->passes.count) return reduce_with_feedback(s, rate);
    for (size_t i = 0; i < s->layout.count; i++)
        s->summary[1 + 2 * i] = s->summary[2 + 2 * i] = weight_of(s, i);
    return reduce_plainly(s, rate, 1);
}

void tally_sync_optimizer_step(tally_sync *s)
{
    sync_passes_note(&s->passes, SYNC_STEP);
}

void tally_sync_accumulate(tally_sync *s)
{
    sync_passes_note(&s->passes, SYNC_ACCUMULATION);
}

tally_real *tally_sync_magnitudes(tally_sync *s)
{
    return s->passes.count ? s->passes.at[PASS_MAGNITUDES] : NULL;
}
