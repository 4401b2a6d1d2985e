/* loops.c — the loops of loops.h.
 *
 * Where a value is one of two, vectors of both are computed and then chosen between;
 * the compiler makes vectors of the other loops. */

#include "train/admm/loops.h"

#include "base/scalar.h"
#include "kernels/vector/lanes.h"
#include "kernels/vector/ranges.h"

enum { SUM_LANES = 8 };

/* ---- sums ---- */

typedef double sum_term(const tally_real *u, const tally_real *a, const tally_real *b,
                        size_t i);

/* The terms of several rounds of lanes are computed together, which fills the widest registers. */
static inline __attribute__((always_inline)) double sum_of(sum_term *term, size_t count,
                                                           const tally_real *u,
                                                           const tally_real *a,
                                                           const tally_real *b)
{
    enum { TERMS = 2 * SUM_LANES };

    double lane[SUM_LANES] = {0}, sum = 0;
    size_t i = 0;

    for (; i + TERMS <= count; i += TERMS) {
        double terms[TERMS];

        for (size_t k = 0; k < TERMS; k++)
            terms[k] = term(u, a, b, i + k);
        for (size_t first = 0; first < TERMS; first += SUM_LANES)
            for (size_t k = 0; k < SUM_LANES; k++)
                lane[k] += terms[first + k];
    }
    for (; i < count; i++)
        lane[i % SUM_LANES] += term(u, a, b, i);
    for (size_t k = 0; k < SUM_LANES; k++)
        sum += lane[k];
    return sum;
}

static inline double dot_term(const tally_real *u, const tally_real *a,
                              const tally_real *b, size_t i)
{
    (void)u;
    return (double)a[i] * (double)b[i];
}

static inline double distance_term(const tally_real *u, const tally_real *a,
                                   const tally_real *b, size_t i)
{
    const double difference = (double)a[i] - (double)b[i];

    (void)u;
    return difference * difference;
}

static inline double lean_term(const tally_real *u, const tally_real *a,
                               const tally_real *b, size_t i)
{
    return (double)u[i] * ((double)a[i] - (double)b[i]);
}

static double dot(size_t count, const tally_real *a, const tally_real *b)
{
    return sum_of(dot_term, count, NULL, a, b);
}

static double distance(size_t count, const tally_real *a, const tally_real *b)
{
    return sum_of(distance_term, count, NULL, a, b);
}

static double lean(size_t count, const tally_real *u, const tally_real *a,
                   const tally_real *b)
{
    return sum_of(lean_term, count, u, a, b);
}

/* Four rows a turn: a sum is read and written once for four additions in order. */
static void add_columns(admm_size s, size_t columns, const tally_real *restrict r,
                        double *restrict sums)
{
    size_t i = 0, w = s.width;

    for (; i + 4 <= s.rows; i += 4)
        for (size_t j = 0; j < columns; j++) {
            const tally_real *at = r + i * w + j;

            sums[j] = sums[j] + (double)at[0] + (double)at[w] + (double)at[2 * w] +
                      (double)at[3 * w];
        }
    for (; i < s.rows; i++)
        for (size_t j = 0; j < columns; j++)
            sums[j] += (double)r[i * w + j];
}

/* ---- values ---- */

static void residual(admm_size s, tally_real scale, const tally_real *restrict y,
                     const tally_real *restrict b, const tally_real *restrict z,
                     tally_real *restrict r)
{
    for (size_t i = 0; i < s.rows * s.width; i += s.width)
        for (size_t j = 0; j < s.width; j++)
            r[i + j] = scale * (y[i + j] + b[j] - z[i + j]);
}

static tally_lanes apply(admm_branch b, tally_lanes z)
{
    const tally_lanes zero = {0}, one = zero + 1;

    return tally_lanes_choose(z > 0, b.steps ? one : z, b.slope * z);
}

static void activate(size_t count, admm_branch b, const tally_real *z, tally_real *f)
{
    for (size_t i = 0; i < count; i += TALLY_LANES)
        tally_lanes_store(apply(b, tally_lanes_load(z + i, count - i)), f + i,
                          count - i);
}

/* ---- z ---- */

static tally_lanes solve_lanes(admm_branch f, tally_lanes m, tally_lanes q,
                               tally_lanes old)
{
    tally_lanes zero = {0};
    tally_lanes down =
        (m + f.hold * old + f.slope * q) * (1 / (1 + f.hold + f.slope * f.slope));
    tally_lanes up = (m + f.hold * old + q) * (1 / (2 + f.hold));

    down = tally_lanes_choose(down < 0, down, zero);
    up = tally_lanes_choose(up > 0, up, zero);
    tally_lanes at_down = (down - m) * (down - m) +
                          (q - f.slope * down) * (q - f.slope * down) +
                          f.near * (down - old) * (down - old);
    tally_lanes at_up =
        (up - m) * (up - m) + (q - up) * (q - up) + f.near * (up - old) * (up - old);

    return tally_lanes_choose(at_up < at_down, up, down);
}

/* f is 0 or 1, so z goes to where m and old want it, on the side where that costs least.
 * What is above 0 begins at the least that is told from it in sums of a few thousand. */
static tally_lanes solve_step(admm_branch f, tally_lanes m, tally_lanes q,
                              tally_lanes old)
{
    const tally_lanes zero = {0}, least = zero + (tally_real)0x1p-10;
    tally_lanes best = (m + f.hold * old) * (1 / (1 + f.hold));
    tally_lanes down = tally_lanes_choose(best < 0, best, zero);
    tally_lanes up = tally_lanes_choose(best > least, best, least);
    tally_lanes at_down =
        (down - m) * (down - m) + q * q + f.near * (down - old) * (down - old);
    tally_lanes at_up =
        (up - m) * (up - m) + (q - 1) * (q - 1) + f.near * (up - old) * (up - old);

    return tally_lanes_choose(at_up < at_down, up, down);
}

static void solve(admm_size s, admm_branch f, const tally_real *y, const tally_real *b,
                  const tally_real *q, tally_real *z)
{
    for (size_t i = 0; i < s.rows * s.width; i += s.width)
        for (size_t j = 0; j < s.width; j += TALLY_LANES) {
            size_t k = i + j, left = s.width - j;
            tally_lanes m =
                tally_lanes_load(y + k, left) + tally_lanes_load(b + j, left);

            tally_lanes was = tally_lanes_load(z + k, left);
            tally_lanes wanted = tally_lanes_load(q + k, left);

            tally_lanes_store(f.steps ? solve_step(f, m, wanted, was)
                                      : solve_lanes(f, m, wanted, was),
                              z + k, left);
        }
}

/* ---- q of pdADMM ---- */

static void agree(size_t count, admm_weights w, admm_sides s, tally_real *restrict q)
{
    const tally_real *restrict p = s.p, *restrict u = s.u, *restrict f = s.f;

    for (size_t i = 0; i < count; i++)
        q[i] = (w.rho * p[i] + u[i] + w.nu * f[i]) / (w.rho + w.nu);
}

/* ---- on all threads: the loops that callers run on whole matrices ---- */

enum { STRIP = 16 }; /* columns of one cache line */

typedef struct operands {
    tally_real *result;
    const tally_real *x, *y, *z;
    tally_real factor;
    admm_size size;
    double *sums;
} operands;

static void add_strips(const void *context, size_t first, size_t end)
{
    const operands c = *(const operands *)context;
    const size_t at = first * STRIP;

    add_columns(c.size, tally_min(end * STRIP, c.size.width) - at, c.x + at,
                c.sums + at);
}

static void shared_add_columns(admm_size s, const tally_real *r, double *sums)
{
    tally_share_range(tally_divide_up(s.width, STRIP), STRIP * s.rows, add_strips,
                      &(operands){.x = r, .size = s, .sums = sums});
}

static void add_range(const void *context, size_t first, size_t end)
{
    const operands c = *(const operands *)context;

    for (size_t i = first; i < end; i++)
        c.result[i] += c.factor * c.x[i];
}

static void shared_add(size_t count, tally_real factor, const tally_real *d,
                       tally_real *x)
{
    tally_share_range(count, 1, add_range, &(operands){x, d, .factor = factor});
}

static void residual_rows(const void *context, size_t first, size_t end)
{
    const operands c = *(const operands *)context;
    const size_t at = first * c.size.width;

    residual((admm_size){end - first, c.size.width}, c.factor, c.x + at, c.y, c.z + at,
             c.result + at);
}

static void shared_residual(admm_size s, tally_real scale, const tally_real *y,
                            const tally_real *b, const tally_real *z, tally_real *r)
{
    tally_share_range(s.rows, s.width, residual_rows,
                      &(operands){r, y, b, z, scale, s});
}

static void pull_range(const void *context, size_t first, size_t end)
{
    const operands c = *(const operands *)context;

    for (size_t i = first; i < end; i++)
        c.result[i] += c.z[i] + c.factor * (c.x[i] - c.y[i]);
}

static void shared_pull(size_t count, tally_real rho, admm_cut c, tally_real *g)
{
    tally_share_range(count, 1, pull_range, &(operands){g, c.p, c.q, c.u, rho});
}

static void climb_range(const void *context, size_t first, size_t end)
{
    const operands c = *(const operands *)context;

    for (size_t i = first; i < end; i++)
        c.result[i] += c.factor * (c.x[i] - c.y[i]);
}

static void shared_climb(size_t count, tally_real rho, const tally_real *p,
                         const tally_real *q, tally_real *u)
{
    tally_share_range(count, 1, climb_range, &(operands){u, p, q, .factor = rho});
}

const admm_loops admm_loops_table = {
    .dot = dot,
    .distance = distance,
    .lean = lean,
    .add_columns = shared_add_columns,
    .add = shared_add,
    .residual = shared_residual,
    .activate = activate,
    .solve = solve,
    .pull = shared_pull,
    .agree = agree,
    .climb = shared_climb,
};
