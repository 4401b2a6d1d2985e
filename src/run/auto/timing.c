/* timing.c — times the parts of a step besides the gradient, each in a few milliseconds.
 *
 * A trial grows with the rank's threads, so that they divide it as they divide a step.  Its time then
 * includes the work that stays serial, and the limit that the memory bandwidth sets.  A thread that
 * starts late can make so short a trial a hundred times as long, so the trial of an exchange also runs
 * at a size that one thread does alone, and the lower time per value counts. */

#include "run/auto/timing.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "base/system/clock.h"
#include "comm/transport/sim/sim.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/simulated_team.h"
#include "optim/optimizer/rule.h"
#include "parallel/exchange/exchange.h"
#include "train/common/cost.h"
#include "train/server/coding.h"
#include "train/trainer.h"

#include <math.h>

enum { SIDE = 128, VALUES = SIDE * SIDE, MAX_UPDATED = 1 << 18, REPEATS = 3 };

double timing_now(const tally_comm *c)
{
    return c->ops->spend || simulated_team_is_active()
               ? tally_thread_seconds() / sim_speed_of(c)
               : tally_monotonic_seconds();
}

/* The side of a square matrix with about VALUES of the weights for each thread. */
static size_t trial_side(size_t weights)
{
    const size_t values = tally_min(weights, VALUES * tally_gemm_thread_count());

    return tally_max(tally_round_up((size_t)sqrt((double)values), SIDE / 2), SIDE);
}

static void fill(tally_real *v, size_t count)
{
    uint32_t state = 1;

    for (size_t i = 0; i < count; i++) {
        state = state * 1664525U + 1013904223U;
        v[i] = (tally_real)((double)state / UINT32_MAX - 0.5);
    }
}

typedef tally_status operation(void *context, uint64_t repeat, tally_real *v);

/* *seconds <- the shortest call on so many random values. */
static tally_status time_repeats(const tally_comm *c, operation *call, void *context,
                                 size_t count, double *seconds)
{
    TALLY_SCOPED tally_real *v = tally_allocate(count, sizeof *v);
    const size_t side = trial_side(count);

    if (!v) return TALLY_FAIL(MEMORY, "no memory for %zu values", count);
    *seconds = (double)INFINITY;
    fill(v, count);
    for (uint64_t i = 0; i < REPEATS; i++) {
        fill(v, tally_min(count, side * side)); /* an exchange overwrites them */
        const double start = timing_now(c);

        TALLY_TRY(call(context, i, v));
        *seconds = fmin(*seconds, timing_now(c) - start);
    }
    return TALLY_OK;
}

static tally_status update(void *context, uint64_t repeat, tally_real *v)
{
    tally_rule *optimizer = context;
    const size_t count = optimizer->layout->length;

    return tally_rule_apply(
        optimizer, &(tally_step){.number = repeat + 1, .rate = 1e-3},
        (tally_span){0, count}, v, (tally_view){.values = v + count}, NULL);
}

tally_status timing_of_update(const tally_comm *c, rank_rates rates, size_t weights,
                              double *seconds)
{
    enum { MAX_GROWTH = 8 };

    const size_t count = tally_min(
        weights, MAX_UPDATED * tally_min(tally_gemm_thread_count(), MAX_GROWTH));
    tally_layout layout = {0};
    tally_rule optimizer = {0};

    *seconds = 0;
    if (count == 0) return TALLY_OK;
    if (rates.memory > 0) {
        *seconds = rates_update_seconds(&rates, weights);
        return TALLY_OK;
    }
    tally_status status = tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &count);

    if (!status) status = tally_rule_open(&optimizer, "adamw", &layout);
    if (!status)
        status = time_repeats(c, update, &optimizer, 2 * layout.length, seconds);
    tally_rule_close(&optimizer);
    tally_layout_close(&layout);
    *seconds *= (double)weights / (double)count;
    return status;
}

static tally_status multiply(void *side, uint64_t repeat, tally_real *v)
{
    const size_t n = *(const size_t *)side;

    (void)repeat;
    tally_gemm_nt((tally_product){n, n, n}, v, v, false, v + n * n);
    return TALLY_OK;
}

static tally_status time_product(const tally_comm *c, size_t side, double *seconds)
{
    TALLY_TRY(time_repeats(c, multiply, &side, 2 * side * side, seconds));
    *seconds /= 2 * (double)(side * side * side);
    return TALLY_OK;
}

tally_status timing_of_flop(const tally_comm *c, rank_rates rates, double *seconds)
{
    if (rates.products > 0) {
        *seconds = 1 / rates.products;
        return TALLY_OK;
    }
    return time_product(
        c, SIDE * (size_t)lround(cbrt((double)tally_gemm_thread_count())), seconds);
}

tally_status timing_of_layer_flop(const tally_comm *c, double *seconds)
{
    enum { LAYER_SIDE = 1024 };

    static _Atomic double at_full_speed;

    if (!(at_full_speed > 0)) {
        TALLY_TRY(time_product(c, LAYER_SIDE, seconds));
        at_full_speed = *seconds * sim_speed_of(c);
    }
    *seconds = at_full_speed / sim_speed_of(c);
    return TALLY_OK;
}

typedef struct exchange_trial {
    const tally_comm *clock;
    const char *exchange, *codec;
    size_t side;
    double *seconds;
} exchange_trial;

static tally_status exchange_all(void *x, uint64_t repeat, tally_real *v)
{
    return tally_exchange_all(x, repeat, v);
}

static tally_status time_exchange(tally_comm *c, void *context)
{
    const exchange_trial *t = context;
    const size_t shape[] = {t->side, t->side};
    const tally_span all = {0, t->side * t->side};
    tally_exchange x = {.codec = t->codec};
    tally_layout layout = {0};
    tally_status status = tally_layout_add(&layout, "w", TALLY_WEIGHT, 2, shape);

    if (!status) status = tally_exchange_open(&x, t->exchange, c, &layout, &all, 1, 1);
    if (!status)
        status = time_repeats(t->clock, exchange_all, &x, all.count, t->seconds);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return status;
}

/* Lowers *worker and *server to the seconds per value of one trial.  Without an exchange, it is a push. */
static tally_status time_values(exchange_trial t, size_t side, double *worker,
                                double *server)
{
    const double values = (double)(side * side), speed = sim_speed_of(t.clock);
    double sending = 0, serving = 0;

    t.side = side;
    t.seconds = &sending;
    TALLY_TRY(t.exchange ? tally_launch_alone(time_exchange, &t)
                         : server_time_push(t.codec, side * side, &sending, &serving));
    *worker = fmin(*worker, sending / values / (t.exchange ? 1 : speed));
    *server = fmin(*server, serving / values / speed);
    return TALLY_OK;
}

static tally_status time_weights(exchange_trial t, size_t weights, double *worker,
                                 double *server)
{
    const size_t side = trial_side(weights);
    double sending = (double)INFINITY, serving = (double)INFINITY;

    TALLY_TRY(time_values(t, SIDE, &sending, &serving));
    if (side > SIDE) TALLY_TRY(time_values(t, side, &sending, &serving));
    *worker = sending * (double)weights;
    *server = serving * (double)weights;
    return TALLY_OK;
}

tally_status timing_of_pass(const tally_comm *c, rank_rates rates, size_t weights,
                            double *seconds)
{
    enum { GATHER_PASSES = 3 }; /* of an uncompressed gather on one rank */

    const exchange_trial trial = {.clock = c, .exchange = "gather", .codec = "fp32"};
    double server;

    if (rates.memory > 0) {
        *seconds = rates_pass_seconds(&rates, weights);
        return TALLY_OK;
    }
    TALLY_TRY(time_weights(trial, weights, seconds, &server));
    *seconds /= GATHER_PASSES;
    return TALLY_OK;
}

/* Gossip and the row server have no exchange, but encode and decode as gather does. */
tally_status timing_of_compression(const tally_comm *c, rank_rates rates,
                                   const tally_config *o, size_t weights,
                                   double *worker, double *server)
{
    const bool is_exact =
        tally_spec_provides(&tally_exchange_family, o->exchange, "exact_mean");
    exchange_trial trial = {.clock = c, .codec = o->codec};

    *worker = *server = 0;
    if (is_exact && !tally_coding_wanted(o->codec)) return TALLY_OK;
    if (!tally_trainer_spec_has(o->trainer, TALLY_HAS_CONSISTENCY))
        trial.exchange = is_exact ? "gather" : o->exchange;
    if (!(rates.memory > 0)) return time_weights(trial, weights, worker, server);
    *worker = rates_coding_seconds(&rates, trial.exchange, o->codec, weights);
    *server = trial.exchange ? 0 : *worker;
    return TALLY_OK;
}
