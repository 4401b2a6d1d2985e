/* contender.c — one repeat of an exchange, timed and checked.
 *
 *     v <- values whose sum is known
 *     barrier, clock on, start and finish every span (and move the weights), clock off
 *     every value against its naive sum or majority
 *     hashes of all ranks against each other, bytes sent against those promised
 *
 * A repeat lasts as long as its slowest rank.  What was agreed stays in its own form:
 * bits of a vote are not expanded inside the clock. */

#include "tools/bench/contender.h"

#include "base/declaration.h"
#include "base/option.h"
#include "optim/optimizer/rule.h"
#include "parallel/buckets/plan.h"
#include "parallel/exchange/exchange.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* ---- the vectors ---- */

/* From calloc: most of it is never touched, and there may be thousands of simulated ranks. */
static double *allocate_times(bench_arena *a)
{
    return tally_arena_adopt(
        &a->memory, calloc(BENCH_MAX_WARMUPS + BENCH_MAX_REPEATS, sizeof(double)));
}

/* PowerSGD compresses only matrices.  This one is nearly square: of the shapes up to 1:2, that
 * which leaves the fewest values over.  Those become a bias. */
static tally_status add_matrix(tally_layout *layout, size_t n)
{
    size_t rows = (size_t)sqrt((double)n);

    for (size_t r = rows; r > 0 && 2 * r * r >= n; r--)
        if (n % r < n % rows) rows = r;
    const size_t shape[2] = {rows, n / rows}, rest = n % rows;

    TALLY_TRY(tally_layout_add(layout, "v", TALLY_WEIGHT, 2, shape));
    return rest ? tally_layout_add(layout, "rest", TALLY_BIAS, 1, &rest) : TALLY_OK;
}

tally_status bench_layout_copy(const tally_layout *from, tally_layout *to)
{
    for (const tally_tensor *t = from->tensors; t < from->tensors + from->count; t++)
        TALLY_TRY(tally_layout_add(to, t->name, t->kind, t->dimensions, t->shape));
    return TALLY_OK;
}

tally_status bench_arena_open(bench_arena *a, size_t bytes)
{
    TALLY_TRY(a->model
                  ? bench_layout_copy(a->model, &a->layout)
                  : add_matrix(&a->layout, (bytes + sizeof *a->v - 1) / sizeof *a->v));
    const size_t n = a->layout.length;

    a->v = tally_arena_allocate(&a->memory, n, sizeof *a->v);
    if (a->update) {
        a->w = tally_arena_allocate(&a->memory, n, sizeof *a->w);
        a->room = tally_arena_allocate(&a->memory, n, sizeof *a->room);
        a->traffic = allocate_times(a);
    }
    return tally_arena_check(&a->memory, "a vector of %zu values", n);
}

void bench_arena_close(bench_arena *a)
{
    tally_arena_free(&a->memory);
    tally_layout_close(&a->layout);
}

tally_status bench_arena_traffic(bench_arena *a, uint64_t repeat)
{
    tally_comm *c = a->comm;
    bench_record mine = {0};

    TALLY_TRY(comm_barrier(c));
    double begin = tally_now(c);
    bench_traffic(a->v, a->w, a->layout.length);
    mine.seconds = tally_now(c) - begin;
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, a->records));
    a->traffic[repeat] = 0;
    for (int r = 0; r < c->size; r++)
        a->traffic[repeat] = fmax(a->traffic[repeat], a->records[r].seconds);
    return TALLY_OK;
}

/* ---- a contender ---- */

/* What is known of the results of each; the errors of others are told. */
static bench_check check_of(const tally_exchange *x)
{
    const char *name = x->ops->about.name;

    if (tally_vote_is_adapted(x)) return BENCH_AGREED;
    if (strcmp(name, "vote") == 0) return BENCH_MAJORITY;
    if (strcmp(name, "allreduce") == 0 || strcmp(name, "ordered") == 0)
        return BENCH_EXACT;
    return BENCH_AGREED;
}

static bench_tie tie_of(const tally_exchange *x)
{
    char tie[TALLY_OPTION_TEXT_MOST];

    tally_options_get(&x->ops->about, x->options, "tie", tie);
    if (strcmp(tie, "plus") == 0) return BENCH_TIE_PLUS;
    return strcmp(tie, "zero") == 0 ? BENCH_TIE_ZERO : BENCH_TIE_EITHER;
}

static const tally_sizes *weights_of(const tally_exchange *x)
{
    const tally_option *option = tally_options_find(&x->ops->about, "weights");

    if (!option || option->kind != TALLY_SIZES) return NULL;
    const tally_sizes *weights =
        (const void *)((const char *)x->options + option->offset);

    return weights->count ? weights : NULL;
}

tally_status bench_exchange_find(const char *spec, const tally_about **about)
{
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(spec, ":"), spec);
    return tally_family_find(&tally_exchange_family, name, about);
}

tally_status bench_contender_open(bench_contender *o, const char *spec,
                                  const char *codec, bench_arena *a)
{
    const tally_about *about;

    snprintf(o->name, sizeof o->name, "%s%s%s", spec, codec ? " codec=" : "",
             codec ? codec : "");
    o->x.codec = codec;
    TALLY_TRY(bench_exchange_find(spec, &about));
    bool whole = ((const tally_exchange_ops *)(const void *)about)->whole ||
                 (codec && tally_spec_provides(&tally_codec_family, codec,
                                               "per_tensor_messages"));
    TALLY_TRY(tally_plan(&a->layout, whole ? 0 : a->bucket, &o->plan, &o->spans));
    o->agreed = tally_arena_allocate(&a->memory, o->spans, sizeof *o->agreed);
    o->times = allocate_times(a);
    TALLY_TRY(tally_arena_check(&a->memory, "the times of %s", o->name));
    TALLY_TRY(
        tally_exchange_open(&o->x, spec, a->comm, &a->layout, o->plan, o->spans, 1));
    o->check = check_of(&o->x);
    o->tie = tie_of(&o->x);
    o->weights = weights_of(&o->x);
    o->step.rate = 1e-6;
    if (!a->update) return TALLY_OK;
    return tally_rule_open(&o->rule, o->x.ops->form == TALLY_BITS ? "signsgd" : "sgd",
                           &a->layout);
}

void bench_contender_close(bench_contender *o)
{
    tally_exchange_close(&o->x);
    tally_rule_close(&o->rule);
    free(o->plan);
    *o = (bench_contender){0};
}

/* ---- one repeat ---- */

/* Last span first, as a backward pass hands them over. */
static tally_status exchange(const bench_arena *a, bench_contender *o, uint64_t step)
{
    tally_exchange *x = &o->x;
    tally_real *v = a->v;

    o->step.number = step + 1;

    for (size_t k = o->spans; k-- > 0;)
        TALLY_TRY(x->ops->start(x, k, step, (tally_view){.values = v}));
    for (size_t k = o->spans; k-- > 0;) {
        o->agreed[k] = (tally_view){0};
        TALLY_TRY(x->ops->finish(x, k, &o->agreed[k]));
        if (a->w)
            TALLY_TRY(tally_rule_apply(&o->rule, &o->step, o->plan[k], a->w,
                                       o->agreed[k], a->room));
    }
    return TALLY_OK;
}

static tally_status compare(const bench_record *all, int size)
{
    for (int r = 1; r < size; r++)
        if (all[r].hash != all[0].hash)
            return TALLY_FAIL(MISMATCH,
                              "the result on rank %d differs from that on rank 0", r);
    return TALLY_OK;
}

static tally_status check_bytes(const bench_contender *o, uint64_t step, uint64_t sent)
{
    unsigned long long promised = tally_exchange_wire(&o->x, step), was = sent;

    if (was == promised) return TALLY_OK;
    if (o->x.certainty == TALLY_AT_MOST && was < promised) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "%llu bytes were sent, but the exchange predicted %llu",
                      was, promised);
}

/* Says in a failure which repeat it was. */
static tally_status name_repeat(const bench_contender *o, size_t n, uint64_t repeat,
                                tally_status status)
{
    if (!status) return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "exchange %s of %zu values, repeat %llu: %s", o->name,
                      n, (unsigned long long)repeat, tally_error_sentence());
}

/* Fails on all ranks when it went wrong on one. */
static tally_status sum_up(bench_contender *o, bench_arena *a, uint64_t repeat,
                           const bench_record *mine)
{
    const size_t n = a->layout.length;
    tally_status status = check_bytes(o, repeat, mine->sent);

    if (!status) status = bench_values_check(&a->values, o->check, o->tie, a->v, n);
    TALLY_TRY(tally_agree(a->comm, name_repeat(o, n, repeat, status)));
    TALLY_TRY(comm_gather_all(a->comm, mine, sizeof *mine, a->records));
    status = compare(a->records, a->comm->size);
    TALLY_TRY(tally_agree(a->comm, name_repeat(o, n, repeat, status)));
    o->times[repeat] = o->sent = 0;
    for (int r = 0; r < a->comm->size; r++) {
        o->times[repeat] = fmax(o->times[repeat], a->records[r].seconds);
        o->sent = fmax(o->sent, (double)a->records[r].sent);
    }
    if (repeat == 0 && o->check != BENCH_MAJORITY)
        o->error = bench_values_error(&a->values, a->v, a->layout.length);
    return TALLY_OK;
}

tally_status bench_contender_take(bench_contender *o, bench_arena *a, uint64_t repeat)
{
    tally_comm *c = a->comm;
    uint64_t sent = c->traffic[TALLY_EXCHANGE].bytes_sent;
    bench_record mine = {0};

    bench_values_make(&a->values, c, repeat);
    if (o->weights) bench_values_weigh(&a->values, o->weights, repeat);
    bench_values_write(&a->values, a->v, a->layout.length);
    TALLY_TRY(comm_barrier(c));
    double begin = tally_now(c);
    TALLY_TRY(exchange(a, o, repeat));
    mine.seconds = tally_now(c) - begin;
    mine.sent = c->traffic[TALLY_EXCHANGE].bytes_sent - sent;
    for (size_t i = 0; i < o->spans; i++)
        tally_view_numbers(o->agreed[i], o->plan[i], a->v);
    mine.hash = XXH3_64bits(a->v, a->layout.length * sizeof *a->v);
    return sum_up(o, a, repeat, &mine);
}
