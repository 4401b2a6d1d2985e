/* powersgd.c — sums of low-rank factors instead of sums of matrices.
 *
 *     for each weight matrix M (rows × columns, others are sent as they are):
 *     M_r = g_r + e_r
 *     P   <- sum over ranks of M_r Q          one all-reduce for all P and the rest
 *     P   <- orthogonalise(P)
 *     Q   <- sum over ranks of M_r^T P        one all-reduce for all Q
 *     a   =  P Q^T
 *     e_r <- M_r - a / n                      error memory, of what was agreed
 *
 * Vogels, Karimireddy, Jaggi, PowerSGD: Practical Low-Rank Gradient Compression for
 * Distributed Optimization, 2019, arXiv:1905.13727, Algorithms 1 and 2: one step of
 * subspace iteration a training step, from the Q of the step before (warm start), from
 * random normal numbers at first.  Linear, so messages are summed on their way.  A
 * matrix that factors would not shorten is sent as it is.  Departure: momentum is the
 * optimizer's, after the exchange.
 *
 * A gradient of less rank, or none at all, leaves columns of Q zero.  They are drawn
 * anew: from nothing the iteration would never find them again.
 *
 * Error memory is in units of updates (see gather.c).  A rank's gradient carries the
 * weight 1 / n of its share, so sums are means and a / n is what its own part became.
 *
 * The products are the kernels of parallel/device/factors.h, so all ranks get the same
 * bits, whatever their processors.
 *
 * Sent: two sums, of rank (rows + columns) numbers per matrix in all.  4 rank rows
 * columns flops per matrix, twice.  State: e, a vector private to the rank; Q, the same
 * on every rank.  It needs all of the gradient at once. */

#include "parallel/exchange/powersgd.h"

#include "comm/collective/sum.h"
#include "kernels/random/random.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/exchange.h"

#include <math.h>
#include <stdlib.h>

typedef struct powersgd {
    uint64_t rank;
    bool warm;
} powersgd;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, powersgd, rank, "4", "[1, 1024]",
                 "rank of the low-rank approximation"),
    TALLY_OPTION(FLAG, powersgd, warm, "true", NULL,
                 "warm start from the previous step's factor instead of a random one"),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"error", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"q",     TALLY_SHARED,  TALLY_OWN_LENGTH },
    TALLY_END
};

enum { ERROR, FACTORS };

typedef low_rank_matrix part;

typedef struct factors {
    size_t p_length, q_length;
    double rate;
    tally_sum p_sum, q_sum;
    device_factors host;  /* for a flat vector */
    device_tensor vector; /* the caller's: M_r, then a */
} factors;

void tally_powersgd_lengths(const tally_layout *layout, size_t rank, size_t *p,
                            size_t *q)
{
    part all = {0};

    for (size_t k = 0; k < layout->count; k++)
        device_factors_place(&layout->tensors[k], rank, &all);
    *p = all.p;
    *q = all.q;
}

static void draw(const tally_exchange *x, uint64_t step, tally_real *q, size_t length)
{
    for (size_t i = 0; i < length; i += 2) {
        double pair[2];

        tally_random_normal(x->seed, TALLY_FOR_FACTORS, step, i / 2, pair);
        q[i] = (tally_real)pair[0];
        if (i + 1 < length) q[i + 1] = (tally_real)pair[1];
    }
}

/* Columns of the factors that are zero start from chance again, as at first; the same
 * ones on every rank. */
static void revive(const tally_exchange *x, uint64_t step, const part *m)
{
    tally_real *q = (tally_real *)x->state.at[FACTORS] + m->q;

    for (size_t j = 0; j < m->rank; j++) {
        bool zero = true;

        for (size_t i = 0; zero && i < m->columns; i++)
            zero = q[i * m->rank + j] == 0;
        for (size_t i = 0; zero && i < m->columns; i++) {
            double pair[2];

            tally_random_normal(x->seed, TALLY_FOR_FACTORS, step + 1,
                                m->q + i * m->rank + j, pair);
            q[i * m->rank + j] = (tally_real)pair[0];
        }
    }
}

tally_status powersgd_open_factors(const tally_exchange *x, device_factors *on,
                                   device *d)
{
    return device_factors_open(on, d, x->layout,
                               (size_t)((const powersgd *)x->options)->rank);
}

static tally_status open(tally_exchange *x)
{
    const tally_sum_choice choice = {TALLY_SUM_AUTO};
    factors *f = x->inner = calloc(1, sizeof *f);

    if (!f) return TALLY_FAIL(MEMORY, "no memory for exchange powersgd");
    TALLY_TRY(powersgd_open_factors(x, &f->host, &device_host));
    f->p_length = device_factors_list(&f->host)[x->layout->count].p;
    f->q_length = device_factors_list(&f->host)[x->layout->count].q;
    TALLY_TRY(tally_state_resize(&x->state, FACTORS, f->q_length));
    draw(x, 0, x->state.at[FACTORS], f->q_length);
    TALLY_TRY(tally_exchange_open_sum(x, &f->p_sum, 0, choice, f->p_length));
    return tally_exchange_open_sum(x, &f->q_sum, 1, choice, f->q_length);
}

/* ---- one step ---- */

tally_status powersgd_begin(tally_exchange *x, device_factors *on, uint64_t step)
{
    const powersgd *o = x->options;
    factors *f = x->inner;

    f->rate = x->rate > 0 ? x->rate : 1;
    if (!o->warm) draw(x, step, x->state.at[FACTORS], f->q_length);
    for (size_t t = 0; o->warm && t < x->layout->count; t++)
        revive(x, step, device_factors_list(on) + t);
    return device_factors_set_q(on, x->state.at[FACTORS]);
}

tally_status powersgd_take(const tally_exchange *x, device_factors *on,
                           add_residual_arguments a)
{
    a.factor = (tally_real)(1 / ((const factors *)x->inner)->rate);
    return device_factors_multiply(on, a);
}

tally_status powersgd_send(tally_exchange *x, device_factors *on)
{
    factors *f = x->inner;

    TALLY_TRY(device_factors_get_p(on));
    return tally_sum_start(&f->p_sum, on->p.here, f->p_length);
}

/* Modified Gram and Schmidt, column by column; a column that depends on those before it
 * becomes zero.  p: rows × r. */
static void orthogonalise(tally_real *p, size_t rows, size_t r)
{
    for (size_t j = 0; j < r; j++) {
        double before = 0, norm = 0;

        for (size_t i = 0; i < rows; i++)
            before += (double)p[i * r + j] * (double)p[i * r + j];
        for (size_t k = 0; k < j; k++) {
            double dot = 0;

            for (size_t i = 0; i < rows; i++)
                dot += (double)p[i * r + j] * (double)p[i * r + k];
            for (size_t i = 0; i < rows; i++)
                p[i * r + j] -= (tally_real)dot * p[i * r + k];
        }
        for (size_t i = 0; i < rows; i++)
            norm += (double)p[i * r + j] * (double)p[i * r + j];
        bool depends = !(norm > 1e-10 * before);

        for (size_t i = 0; i < rows; i++)
            p[i * r + j] =
                depends ? 0 : (tally_real)((double)p[i * r + j] / sqrt(norm));
    }
}

tally_status powersgd_agree(tally_exchange *x, device_factors *on)
{
    factors *f = x->inner;
    const part *parts = device_factors_list(on);
    tally_real *q = x->state.at[FACTORS];

    TALLY_TRY(tally_sum_wait(&f->p_sum));
    for (const part *m = parts; m < parts + x->layout->count; m++)
        orthogonalise((tally_real *)on->p.here + m->p, m->rows, m->rank);
    TALLY_TRY(device_factors_project(on, q));
    if (f->q_length > 0) TALLY_TRY(tally_sum_run(&f->q_sum, q, f->q_length));
    return device_factors_set_q(on, q);
}

tally_status powersgd_finish(const tally_exchange *x, device_factors *on,
                             low_rank_arguments a)
{
    a.residual = on->residual;
    a.rate = (tally_real)((const factors *)x->inner)->rate;
    a.share = (tally_real)(1 / (double)x->comm->size);
    return device_factors_expand(on, a);
}

/* The residual stays as it is until the step has succeeded. */
static tally_status start(tally_exchange *x, size_t, uint64_t step, tally_view v)
{
    factors *f = x->inner;

    f->vector = (device_tensor){
        {0, x->layout->length},
        v.values, NULL, 1, DEVICE_REAL
    };
    f->host.matrices = v.values;
    f->host.residual = x->state.at[ERROR];
    TALLY_TRY(powersgd_begin(x, &f->host, step));
    TALLY_TRY(powersgd_take(x, &f->host,
                            (add_residual_arguments){
                                {&f->vector, 1},
                                f->vector.span
    }));
    return powersgd_send(x, &f->host);
}

static tally_status finish(tally_exchange *x, size_t, tally_view *agreed)
{
    factors *f = x->inner;

    *agreed = (tally_view){.values = f->host.matrices};
    TALLY_TRY(powersgd_agree(x, &f->host));
    return powersgd_finish(x, &f->host,
                           (low_rank_arguments){
                               .tensors = {&f->vector, 1}
    });
}

/* Values [from, to) of what stands for a matrix: its P, then its Q. */
static void bill_part(const tally_billed *of, int to, const part *m, tally_span values)
{
    size_t weights = m->span.count;
    size_t all = low_rank_p_values(m) + low_rank_q_values(m);
    size_t end = values.first + values.count, bytes = values.count * sizeof(tally_real);
    size_t stood_for = end * weights / all - values.first * weights / all;

    tally_bill_add(of->bill, to, m->span,
                   (tally_bytes){stood_for * sizeof(tally_real), bytes, bytes});
}

/* Where `values` meet `count` of them that begin at `at`, counted from there. */
static tally_span meet(tally_span values, size_t at, size_t count)
{
    size_t first = values.first > at ? values.first : at;
    size_t end = values.first + values.count;

    if (end > at + count) end = at + count;
    return end > first ? (tally_span){first - at, end - first} : (tally_span){0, 0};
}

static void bill_factors(const tally_billed *of, int to, tally_span values, bool of_q)
{
    const tally_exchange *x = of->owner;
    const part *parts = device_factors_list(&((const factors *)x->inner)->host);

    for (const part *m = parts; m < parts + x->layout->count; m++) {
        tally_span s = of_q ? meet(values, m->q, low_rank_q_values(m))
                            : meet(values, m->p, low_rank_p_values(m));

        if (of_q) s.first += low_rank_p_values(m);
        if (s.count) bill_part(of, to, m, s);
    }
}

static void bill_first(void *context, int to, tally_span values, uint64_t)
{
    bill_factors(context, to, values, false);
}

static void bill_second(void *context, int to, tally_span values, uint64_t)
{
    bill_factors(context, to, values, true);
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const factors *f = x->inner;
    tally_billed of = {bill, x->plan[k], x};

    (void)step;
    tally_sum_tell_open(&f->p_sum, f->p_length, bill_first, &of);
    tally_sum_tell_open(&f->q_sum, f->q_length, bill_second, &of);
}

static void close(tally_exchange *x)
{
    factors *f = x->inner;

    if (!f) return;
    tally_sum_close(&f->p_sum);
    tally_sum_close(&f->q_sum);
    device_factors_close(&f->host);
    free(f);
}

bool exchange_is_powersgd(const tally_exchange *x)
{
    return x->ops && x->ops->open == open;
}

const char *powersgd_warning(const tally_exchange *x)
{
    size_t p, q;

    if (!exchange_is_powersgd(x)) return NULL;
    tally_powersgd_lengths(x->layout, 1, &p, &q);
    return q ? NULL
             : "exchange powersgd compresses only matrices, and sends these tensors in "
               "full: declare each weight matrix with its shape";
}

tally_status exchange_cost_powersgd(const void *chosen, const exchange_job *job,
                                    exchange_cost *cost)
{
    (void)chosen;
    cost->transfer = tally_transfer_add(
        tally_cost_all_reduce(job->network, job->factors[0] * sizeof(tally_real), 1),
        tally_cost_all_reduce(job->network, job->factors[1] * sizeof(tally_real), 1));
    return TALLY_OK;
}

const tally_exchange_ops tally_exchange_powersgd = {
    .about = {.name = "powersgd",
              .brief = "PowerSGD: all-reduce of low-rank factors, with error feedback",
              .paper = "Vogels et al. 2019, arXiv:1905.13727",
              .options = options,
              .brings = "provides own_compression",
              .options_size = sizeof(powersgd),
              .slots = slots},
    .bytes = "two all-reduces: rank x rows values per matrix plus all uncompressed\n"
             "values, then rank x columns values per matrix",
    .form = TALLY_NUMBERS,
    .whole = true,
    .open = open,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};
