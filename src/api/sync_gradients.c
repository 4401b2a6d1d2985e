/* sync_gradients.c — a step on gradients in the program's memory that keeps their scale out of the
 * error feedback.  A magnitude is the mean absolute value of a tensor, times its weight.
 *
 * - A rank sends at most OUTLIER times its usual magnitude of a tensor, so a residual never holds a
 *   spike.  The result is scaled back, for the program to clip or skip it.
 * - If the whole gradient stays outside that factor of its usual magnitude, the state starts anew.
 * - The state of a tensor that no rank has used sits out the step.
 *
 * The summary has the number of ranks that have begun to send, and then for each tensor its
 * magnitude and that of what is sent. */

#include "api/sync.h"
#include "base/allocation.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "kernels/vector/arrays.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OUTLIER = 8, MAX_STREAK = 8, MEAN_STEPS = 30, LANES = 32 };

/* With fewer, the inactive units of a ReLU layer often look like unused rows. */
enum { MIN_TABLE_ROWS = 32 };

/* The majority of so many voters, times the mean magnitude, is about the gradient over time. */
static const double UNIT_GAIN_VOTERS = 8;
static const double GAIN_PER_SIZE = 1.125; /* larger votes cancel more often */

/* Of v - earlier; earlier may be NULL. */
static double sum_magnitudes(const tally_real *v, const tally_real *earlier, size_t n)
{
    tally_real lanes[LANES] = {0};
    const size_t full = earlier ? 0 : n - n % LANES;
    double sum = 0;

    for (size_t i = 0; i < full; i += LANES)
        for (size_t k = 0; k < LANES; k++)
            lanes[k] += (tally_real)fabs((double)v[i + k]);
    for (size_t i = full; i < n; i++)
        sum += fabs((double)(earlier ? v[i] - earlier[i] : v[i]));
    for (size_t k = 0; k < LANES; k++)
        sum += (double)lanes[k];
    return sum;
}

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

static void measure(tally_sync *s, size_t i, sync_input in)
{
    const size_t n = s->layout.tensors[i].span.count;
    double *own = s->summary + 1 + 2 * i;

    own[0] = in.values && n && fabs(in.weight) > 0 ? fabs(in.weight) : 0;
    if (in.values && own[0] > 0 && !s->is_exact)
        own[0] *= sum_magnitudes(in.values, in.earlier, n) / (double)n;
    /* A gradient that the program never clears keeps an old overflow, which must not skip every step. */
    if (!isfinite(own[0]) && in.earlier &&
        !isfinite(sum_magnitudes(in.earlier, NULL, n)))
        own[0] = 0;
    own[1] = own[0];
    if (!s->passes.count || !is_ordinary(own[0])) return;
    sync_level level = ((sync_pass *)s->passes.at[PASS_CURRENT])->levels[i];

    own[1] = update_level(&level, own[0]);
}

static tally_status send(tally_sync *s, size_t i, sync_input in)
{
    const tally_span span = s->layout.tensors[i].span;
    const double *own = s->summary + 1 + 2 * i;
    const tally_real weight =
        (tally_real)(own[1] < own[0] ? in.weight * own[1] / own[0] : in.weight);
    tally_real *to = s->gradient.g + span.first;

    if (!in.values || own[0] <= 0) {
        tally_vector_zero(span.count, to);
    } else {
        tally_vector_scale(weight, in.values, span.count, to);
        if (in.earlier) tally_vector_add(-weight, in.earlier, span.count, to);
    }
    return sync_mark_ready(s, i);
}

static tally_status select_pass(tally_sync *s)
{
    TALLY_TRY(sync_guard(s, TALLY_OK));
    return s->in_step ? TALLY_OK
                      : sync_passes_select(&s->passes, &s->exchange, s->step);
}

static sync_input input_of(sync_inputs in, size_t k)
{
    return (sync_input){in.values[k], in.earlier ? in.earlier[k] : NULL, in.weights[k]};
}

tally_status tally_sync_send(tally_sync *s, double rate, size_t count,
                             const size_t *indices, tally_real *const *tensors,
                             const tally_real *const *earlier, const double *weights)
{
    const sync_inputs in = {tensors, earlier, weights};
    const double begin = tally_now(s->comm);
    tally_real *g;

    if (s->bucket_count < 2) return TALLY_OK;
    TALLY_TRY(select_pass(s));
    for (size_t k = 0; k < count; k++) {
        const size_t i = indices[k];

        if (i >= s->layout.count || (s->in_step && s->ready[i])) continue;
        measure(s, i, input_of(in, k));
        if (!s->is_exact && !is_ordinary(s->summary[1 + 2 * i])) continue;
        if (!s->in_step) TALLY_TRY(tally_sync_begin(s, rate, &g));
        TALLY_TRY(send(s, i, input_of(in, k)));
    }
    if (s->in_step) TALLY_TRY(sync_guard(s, tally_poll(s->comm)));
    sync_count_exchange(s, begin);
    return TALLY_OK;
}

tally_status tally_sync_summarize(tally_sync *s, tally_real *const *tensors,
                                  const tally_real *const *earlier,
                                  const double *weights, double *summary)
{
    TALLY_TRY(select_pass(s));
    s->inputs = (sync_inputs){tensors, earlier, weights};
    for (size_t i = 0; i < s->layout.count; i++)
        if (!s->in_step || !s->ready[i]) measure(s, i, input_of(s->inputs, i));
    s->summary[0] = s->in_step;
    memcpy(summary, s->summary,
           (s->is_exact ? 1 : 1 + 2 * s->layout.count) * sizeof *summary);
    return TALLY_OK;
}

int tally_sync_is_table(const tally_sync *s, size_t i)
{
    if (!s->inputs.values || i >= s->layout.count ||
        !is_ordinary(s->summary[1 + 2 * i]))
        return 0;
    const tally_tensor *t = &s->layout.tensors[i];
    const size_t rows = t->shape[0], width = t->shape[1];
    const tally_real *v = s->inputs.values[i];
    size_t unused = 0;

    if (t->dimensions != 2 || rows < MIN_TABLE_ROWS) return -1;
    /* A penalty on the weights reaches every row. */
    const double small = sum_magnitudes(v, NULL, t->span.count) / (double)rows / 16;

    for (size_t row = 0; row < rows; row++)
        unused += sum_magnitudes(v + row * width, NULL, width) < small;
    return 3 * unused > 2 * rows ? 1 : -1;
}

/* ---- the result ---- */

/* Swaps the state of the idle tensors with `other`, unless that is NULL.  Returns its bytes. */
static size_t swap_idle(tally_sync *s, const double *all, unsigned char *other)
{
    size_t bytes = 0;

    for (size_t i = 0; s->passes.count && i < s->layout.count; i++)
        if (all[2 * i] <= 0)
            bytes += sync_swap_span(&s->exchange, s->layout.tensors[i].span,
                                    other ? other + bytes : NULL);
    return bytes;
}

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

/* Votes with error feedback may stand for earlier gradients, so their scale is a running mean.  The
 * majority of many voters responds more strongly, which must not raise the learning rate of SGD. */
static double vote_gain(const tally_sync *s)
{
    const tally_substring size =
        tally_spec_value(NULL, s->options->exchange, "feedback");
    char text[64];
    double value;

    if (!size.at || !s->passes.count) return 1;
    snprintf(text, sizeof text, "%.*s", (int)size.length, size.at);
    return fmax(tally_text_real(text, &value) ? GAIN_PER_SIZE * value : 0, 1) *
           pow(UNIT_GAIN_VOTERS / s->comm->size, 0.25);
}

/* The factor that makes the used rows of a table about as large as signs. */
static double like_signs(const tally_real *v, size_t n)
{
    double squares = 0;

    for (size_t i = 0; i < n; i++)
        squares += (double)v[i] * (double)v[i];
    return squares > 0 ? sum_magnitudes(v, NULL, n) / squares : 0;
}

static void store_results(tally_sync *s, const double *all, tally_sync_result kind,
                          double scale)
{
    const double move = s->passes.count ? update_means(s, all) : 1, gain = vote_gain(s);
    const tally_real *means = tally_sync_magnitudes(s);
    const bool has_moved = move < 1 || move > 1;
    const tally_aggregate_ops *rule = s->exchange.aggregator.ops;
    const bool shows_spikes = kind == TALLY_SYNC_MEAN && !(rule && rule->robust);

    for (size_t i = 0; i < s->layout.count; i++) {
        const tally_span span = s->layout.tensors[i].span;
        const tally_real *result = s->gradient.buffer + span.first;
        const sync_input in = input_of(s->inputs, i);
        double factor = scale * fmin(move, 1);

        if (!in.values) continue;
        if (s->is_exact)
            factor = scale;
        else if (all[2 * i] <= 0 && (s->passes.count || !s->returns_signs))
            factor = 0;
        else if (s->returns_signs && kind != TALLY_SYNC_SCALED_SIGNS)
            factor = 1;
        else if (s->returns_signs)
            factor = scale * gain *
                     (means && !has_moved ? (double)means[i] : all[2 * i + 1]);
        else if (kind == TALLY_SYNC_SIGNS)
            factor = like_signs(result, span.count);
        else if (shows_spikes && all[2 * i + 1] < all[2 * i])
            factor *= all[2 * i] / all[2 * i + 1];
        tally_vector_scale((tally_real)factor, result, span.count, in.values);
        if (in.earlier) tally_vector_add(1, in.earlier, span.count, in.values);
    }
    if (has_moved) sync_passes_clear(&s->passes, &s->exchange, s->step);
}

/* Sends what is left: zeros if the result is not wanted. */
static tally_status exchange(tally_sync *s, double rate, bool is_wanted, bool is_table)
{
    const double begin = tally_now(s->comm);
    tally_real *g;

    if (!s->in_step) TALLY_TRY(tally_sync_begin(s, rate, &g));
    for (size_t i = s->layout.count; i-- > 0;) {
        /* Where a vote outvotes a gradient that is not finite, the mean of a table omits it. */
        const bool omits = !is_wanted || (is_table && !isfinite(s->summary[1 + 2 * i]));

        if (!s->ready[i])
            TALLY_TRY(send(s, i, omits ? (sync_input){0} : input_of(s->inputs, i)));
    }
    TALLY_TRY(
        sync_guard(s, gradient_sync_finish_into(&s->gradient, s->gradient.buffer)));
    return sync_end_step(s, fmax(begin, s->began));
}

static tally_status drop(tally_sync *s, double rate, bool has_sent, bool has_overflowed)
{
    if (has_sent) TALLY_TRY(exchange(s, rate, false, false));
    sync_passes_note(&s->passes, has_overflowed ? SYNC_OVERFLOW
                                 : has_sent     ? SYNC_PASS
                                                : SYNC_NOTHING_SENT);
    for (size_t i = 0; has_overflowed && i < s->layout.count; i++)
        for (size_t k = 0; s->inputs.values[i] && k < s->layout.tensors[i].span.count;
             k++)
            s->inputs.values[i][k] = (tally_real)NAN;
    return TALLY_OK;
}

static tally_status complete(tally_sync *s, double rate, const double *summary,
                             tally_sync_result kind, double scale)
{
    const double *all = summary + 1;

    if (kind == TALLY_SYNC_REPEAT || kind == TALLY_SYNC_OVERFLOW)
        return drop(s, rate, summary[0] > 0, kind == TALLY_SYNC_OVERFLOW);
    if (s->is_exact && !s->in_step && !s->inputs.earlier && !(scale < 1 || scale > 1))
        return sync_reduce_in_place(s, rate, s->inputs.values, s->inputs.weights);
    tally_real *g;

    if (!s->in_step) TALLY_TRY(tally_sync_begin(s, rate, &g));
    TALLY_SCOPED unsigned char *aside = tally_allocate(swap_idle(s, all, NULL), 1);

    if (!aside)
        return sync_guard(
            s, TALLY_FAIL(MEMORY, "no memory for the state of unused tensors"));
    swap_idle(s, all, aside);
    TALLY_TRY(exchange(s, rate, true, kind == TALLY_SYNC_SIGNS && !s->returns_signs));
    swap_idle(s, all, aside);
    store_results(s, all, kind, scale);
    sync_passes_note(&s->passes, SYNC_PASS);
    return TALLY_OK;
}

tally_status tally_sync_complete(tally_sync *s, double rate, const double *summary,
                                 tally_sync_result kind, double scale)
{
    if (!s->inputs.values)
        return TALLY_FAIL(OPTION,
                          "no step is in progress: call tally_sync_summarize first");
    const tally_status status = complete(s, rate, summary, kind, scale);

    s->inputs = (sync_inputs){0};
    return status;
}

/* The summary cannot travel with the gradients: it decides whether they are sent, and with which state. */
tally_status tally_sync_reduce(tally_sync *s, double rate, tally_real *const *tensors,
                               const double *weights)
{
    const size_t n = 1 + 2 * s->layout.count;
    double total = 0;

    if (s->in_step && !s->failure)
        return TALLY_FAIL(OPTION, "a step is in progress: finish it first");
    TALLY_TRY(sync_prepare_step(s));
    if (!s->passes.count) return sync_reduce_in_place(s, rate, tensors, weights);
    const tally_aggregate_ops *rule = s->exchange.aggregator.ops;
    const bool is_robust = s->returns_signs || (rule && rule->robust);
    const double begin = tally_now(s->comm);
    double *sums = s->summary + n;

    TALLY_TRY(tally_sync_summarize(s, tensors, NULL, weights, sums));
    TALLY_TRY(
        sync_guard(s, tally_all_reduce(s->comm, sums, n, TALLY_FLOAT64, TALLY_ADD)));
    sync_count_exchange(s, begin);
    for (size_t i = 0; i < n; i++)
        total += sums[i];
    return tally_sync_complete(
        s, rate, sums,
        isfinite(total) || is_robust ? TALLY_SYNC_MEAN : TALLY_SYNC_OVERFLOW, 1);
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
