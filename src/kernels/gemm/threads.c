/* threads.c — shares a matrix multiplication among the threads of a rank.
 *
 * Few threads each take a block of the result and pack its operands themselves.  With many, the
 * blocks are small and that packing would be repeated too often, so they cooperate. */

#include "base/scalar.h"
#include "kernels/gemm/bf16.h"
#include "kernels/gemm/blas_threads.h"
#include "kernels/gemm/gemm.h"
#include "kernels/gemm/packed/packed.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/simulated_team.h"
#include "kernels/machine/team.h"

#include <stdatomic.h>
#include <string.h>

/* A library gets a multiple of STRIPE rows and columns.  Multiplications of fewer terms
 * than WORTH_SHARING (10 us) are left whole: a thread takes a few microseconds to wake. */
enum { STRIPE = 64, WORTH_SHARING = 1 << 20, MANY_THREADS = 4 };

/* Costs count multiply-adds.  Packing a value takes as long as PACKING of them. */
enum { PACKING = 24, BARRIER = 1 << 17 };

static atomic_size_t wanted = 1; /* threads */

/* c cut into a grid of blocks; the last ones have what is left. */
typedef struct grid {
    tally_way way;
    const tally_gemm *whole;
    size_t rows, columns; /* of a block */
    size_t blocks, threads;
    const tally_packed_kernel *kernel; /* NULL: the way has none, and no deques */
    tally_deque *deques;
} grid;

/* The cost of a block, per term of the sums. */
static size_t block_cost(size_t rows, size_t columns)
{
    return rows * columns + PACKING * (rows + columns);
}

/* The grid whose blocks take the least time. */
static grid grid_of(tally_way way, const tally_gemm *g, size_t threads)
{
    size_t row_unit = way >= TALLY_PACKED ? TALLY_PACKED_ROWS : STRIPE;
    size_t column_unit = way >= TALLY_PACKED ? TALLY_PACKED_COLUMNS : STRIPE;
    size_t least_cost = SIZE_MAX;
    grid best = {way, g, g->p.rows, g->p.columns};

    /* Of the grids with as many blocks across, that with the most down is the best. */
    for (size_t down = 1; down <= threads; down++) {
        down = threads / (threads / down);
        size_t rows = tally_min(g->p.rows,
                                tally_divide_up(g->p.rows, down * row_unit) * row_unit);
        size_t columns = tally_min(
            g->p.columns,
            tally_divide_up(g->p.columns, threads / down * column_unit) * column_unit);
        size_t cost = block_cost(rows, columns);

        if (cost >= least_cost) continue;
        least_cost = cost;
        best = (grid){way, g, rows, columns};
    }
    return best;
}

static void multiply(tally_way way, const tally_gemm *g)
{
    if (g->panels) {
        const tally_gemm plain = tally_gemm_start_from_bias(*g);

        tally_bf16_multiply_panels(&plain);
    } else {
        tally_gemm_by(way, g);
    }
}

static void multiply_block(const grid *k, size_t part)
{
    tally_gemm g = *k->whole;
    size_t across = tally_divide_up(g.p.columns, k->columns);
    size_t i = part / across * k->rows, j = part % across * k->columns;
    size_t in_a = i * (g.turn == TALLY_TN ? 1 : g.row_a);
    size_t in_b = j * (g.turn == TALLY_NT ? g.row_b : 1);

    g.p.rows = tally_min(k->rows, g.p.rows - i);
    g.p.columns = tally_min(k->columns, g.p.columns - j);
    g.c += i * g.row_c + j;
    if (g.bias) g.bias += j;
    if (g.half_a) {
        g.half_a += in_a;
        g.half_b += in_b;
    } else {
        g.a += in_a;
        if (g.stored_b.at)
            g.stored_b = tally_stored_from(g.stored_b, in_b);
        else
            g.b += in_b;
    }
    if (!k->kernel ||
        !tally_packed_multiply_part(k->kernel, &g, k->deques, k->blocks, part))
        multiply(k->way, &g);
}

static void multiply_blocks(void *context, size_t thread)
{
    const grid *k = context;

    for (size_t part = thread; part < k->blocks; part += k->threads)
        multiply_block(k, part);
}

/* With few rows the time goes into reading b. */
static double work_of(tally_product p)
{
    if (p.rows < 8) p.rows = 8;
    return (double)p.rows * (double)p.columns * (double)p.inner;
}

/* A library's bits depend on the blocks, so what stays in float under int16 is cut by its
 * size, not by the number of threads. */
static size_t count_blocks(const tally_gemm *g, tally_way way, size_t threads)
{
    double work = work_of(g->p) / WORTH_SHARING;

    if (work < 1) return 1;
    if (!g->int16 || way >= TALLY_STREAM) return threads;
    return work < 8 ? 2 : work < 32 ? 4 : 8;
}

/* The cost for one of the threads, per term.  The shared operands come from a slower cache. */
static double cooperative_cost(tally_product p, size_t threads)
{
    const size_t tiles = tally_divide_up(p.rows, TALLY_PACKED_ROWS) *
                         tally_divide_up(p.columns, TALLY_PACKED_COLUMNS);
    const size_t values =
        tally_divide_up(tiles, threads) * TALLY_PACKED_ROWS * TALLY_PACKED_COLUMNS;

    return 1.1 * ((double)values +
                  (double)(PACKING * (p.rows + p.columns)) / (double)threads) +
           BARRIER / (double)p.inner;
}

/* The kernel with which threads can cooperate in place of this way; NULL: none. */
static const tally_packed_kernel *cooperative_kernel(tally_way way, const tally_gemm *g)
{
    if (way == TALLY_INT16) return tally_packed_int16(0);
    if (sizeof(tally_real) != sizeof(float) || way == TALLY_DOTS ||
        way == TALLY_ROW_SUMS || g->half_a)
        return NULL;
    if (way == TALLY_PACKED) return tally_packed_float();
    return !g->int16 && tally_isa_best() >= TALLY_AVX2 ? tally_packed_float() : NULL;
}

void tally_gemm_share(const tally_gemm *g)
{
    tally_way way = tally_gemm_way_of(g);
    size_t threads = atomic_load(&wanted), blocks = count_blocks(g, way, threads);

    simulated_team_set_streaming(false);
    if (blocks == 1 || g->p.rows == 0 || g->p.columns == 0) {
        multiply(way, g);
        return;
    }
    const tally_packed_kernel *kernel = cooperative_kernel(way, g);

    /* Libraries do not overlap packing with arithmetic, which small blocks need. */
    if (kernel && way < TALLY_PACKED && threads >= MANY_THREADS &&
        g->p.rows >= TALLY_PACKED_ROWS)
        way = TALLY_PACKED;
    grid k = grid_of(way, g, blocks);

    if (kernel &&
        cooperative_cost(g->p, threads) < (double)block_cost(k.rows, k.columns) &&
        tally_packed_cooperate(kernel, g, threads))
        return;
    tally_deque deques[TALLY_TEAM_MOST];

    k.blocks =
        tally_divide_up(g->p.rows, k.rows) * tally_divide_up(g->p.columns, k.columns);
    k.threads = tally_min(threads, k.blocks);
    if (kernel && way >= TALLY_PACKED) {
        k.kernel = kernel;
        k.deques = memset(deques, 0, k.blocks * sizeof *deques);
    }
    tally_team_share(k.threads, multiply_blocks, &k);
}

void tally_gemm_in(bool int16, tally_turn turn, tally_product p, const tally_real *a,
                   const tally_real *b, bool add, tally_real *c)
{
    tally_gemm g = tally_gemm_of(turn, p, a, b, c);

    g.add = add;
    g.int16 = int16;
    tally_gemm_share(&g);
}

void tally_gemm_nt(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c)
{
    tally_gemm_in(false, TALLY_NT, p, a, b, add, c);
}

void tally_gemm_nn(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c)
{
    tally_gemm_in(false, TALLY_NN, p, a, b, add, c);
}

void tally_gemm_tn(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c)
{
    tally_gemm_in(false, TALLY_TN, p, a, b, add, c);
}

void tally_gemm_threads(size_t threads)
{
    atomic_store(&wanted, threads > 0 ? tally_min(threads, TALLY_TEAM_MOST) : 1);
    blas_threads_disable();
}

size_t tally_gemm_thread_count(void)
{
    return atomic_load(&wanted);
}
