/* packed.c — the loops around the microkernel, and the choice of that kernel.
 *
 *     for each block of rows, and of the inner dimension
 *         for each block of columns: pack b, which then stays in the L2 cache
 *             for each few rows: in the first pass pack a; they stay in the L1 cache
 *                 for each few columns: one tile of c
 *
 * After Goto and van de Geijn, Anatomy of High-Performance Matrix Multiplication, 2008,
 * with a and b exchanged for row-major matrices.  The tiles prefetch what is packed next.
 *
 * State: 2 MiB for each thread that multiplies at the same time. */

#include "kernels/gemm/packed/packed.h"

#include "kernels/gemm/packed/blocks.h"
#include "kernels/gemm/packed/strassen.h"
#include "kernels/gemm/workspace.h"
#include "kernels/machine/reproducible.h"
#include "kernels/quantized/quantized.h"
#include "kernels/vector/prefetcher.h"

#include <string.h>

enum {
    BLOCK_WORDS = 128 * TALLY_WORDS, /* of b */
    BLOCK_COLUMNS =
        16 * TALLY_PACKED_COLUMNS /* at most, if the inner dimension is short */
};

/* Below these the sums of Strassen's algorithm cost more than they save. */
enum { MIN_STRASSEN_ROWS = 120, MIN_STRASSEN_COLUMNS = 64, MIN_STRASSEN_WORDS = 96 };

/* Its sums of b take the place of the rows of a after these. */
enum { STRASSEN_BLOCK_ROWS = 18 * TALLY_ROWS_AT_ONCE };

typedef struct buffers {
    float a[TALLY_BLOCK_ROWS * TALLY_ROW];
    float b[BLOCK_WORDS + BLOCK_COLUMNS]; /* with the scales */
    float scratch[TALLY_PACK_SCRATCH];
} buffers;

static_assert(sizeof(buffers) <= 2 << 20, "one huge page");
static_assert(BLOCK_WORDS / 4 * TALLY_STRASSEN_SUMS <=
                  (TALLY_BLOCK_ROWS - STRASSEN_BLOCK_ROWS) * TALLY_ROW,
              "the sums of b fit");
static_assert(TALLY_PACKED_COLUMNS % TALLY_QUANTIZED_BLOCK == 0 &&
                  TALLY_WORDS % TALLY_QUANTIZED_BLOCK == 0,
              "a block of b starts at a quantized block");

typedef struct job {
    const tally_gemm *g;
    const tally_packed_kernel *kernel;
    const tally_pack_loops *pack;
    buffers *buffers;
    tally_lines a, b;
    size_t height, width, depth;    /* of a block */
    const tally_strassen *strassen; /* NULL: it does not pay */
    tally_deque *deque;
} job;

/* The multiplication of the rows a with the packed block of b.  A task is a few rows. */
typedef struct pass {
    const job *job;
    tally_lines a;
    size_t k;
    bool packs_a, has_sums;
    tally_packed_tile block;
} pass;

/* The state of a thread, also when it runs the tasks of another's job. */
typedef struct worker {
    buffers *buffers;
    tally_prefetcher next[2]; /* of a and b */
} worker;

static float *sums_of_b(const job *j)
{
    return j->buffers->a + (size_t)STRASSEN_BLOCK_ROWS * TALLY_ROW;
}

/* `count` lines from `first` on, in the block that begins at k. */
static tally_lines block_of(const job *j, tally_lines all, size_t first, size_t count,
                            size_t k)
{
    return tally_lines_block(all, first, count, k, j->depth);
}

/* What is packed after the lines [first, first + count) at k: the following lines, or the
 * first ones of the next k. */
static tally_runs next_block(const job *j, const tally_lines *all, size_t first,
                             size_t count, size_t k)
{
    const bool wraps = first + count >= all->count;

    if (wraps && k + j->depth >= all->depth) return (tally_runs){0};
    const tally_lines l = wraps ? block_of(j, *all, 0, count, k + j->depth)
                                : block_of(j, *all, first + count, count, k);

    return (tally_runs){
        (uintptr_t)l.first.at, l.transposed ? l.depth : l.count,
        tally_stored_bytes(l.first.type, l.transposed ? l.count : l.depth),
        tally_stored_bytes(l.first.type, l.stride)};
}

static size_t count_tiles(const job *j, size_t rows, size_t columns)
{
    return tally_divide_up(rows, j->kernel->rows) *
           tally_divide_up(columns, j->kernel->columns);
}

/* The tiles of a few rows, from column `first` on. */
static void multiply_tiles(const tally_packed_kernel *kernel, worker *w,
                           const tally_packed_tile *strip, size_t first)
{
    tally_packed_tile t = *strip;

    for (size_t i = 0; i < strip->rows; i += kernel->rows) {
        t.a = strip->a + i * TALLY_ROW;
        t.rows = tally_min(kernel->rows, strip->rows - i);
        for (size_t column = first; column < strip->columns;
             column += kernel->columns) {
            t.b = strip->b + column / TALLY_PANEL * tally_panel_words(t.words);
            t.bias = strip->bias ? strip->bias + column : NULL;
            t.c = strip->c + i * t.row_c + column;
            t.columns = tally_min(kernel->columns, strip->columns - column);
            tally_prefetcher_advance(&w->next[0]);
            tally_prefetcher_advance(&w->next[1]);
            kernel->multiply(&t);
        }
    }
}

/* Strassen's algorithm leaves the edges, and lines with outliers, to the kernel. */
static void multiply_strip(const pass *p, worker *w, const tally_packed_tile *t)
{
    const job *j = p->job;
    const bool done =
        p->has_sums && t->rows == TALLY_STRASSEN_ROWS &&
        j->strassen->multiply(t, sums_of_b(j), w->buffers->scratch, w->next);

    multiply_tiles(j->kernel, w, t,
                   done ? t->columns - t->columns % TALLY_STRASSEN_COLUMNS : 0);
}

/* A kernel that is two panels wide reads one past an odd number of them. */
static void pack_b(const job *j, const tally_lines *b)
{
    size_t panels = tally_divide_up(b->count, TALLY_PANEL);
    size_t each = tally_panel_words(tally_lines_words(b));

    j->pack->panels(b, j->buffers->scratch, j->buffers->b);
    if (panels * TALLY_PANEL % j->kernel->columns != 0)
        memset(j->buffers->b + panels * each, 0, each * sizeof(float));
}

static void multiply_rows(const void *context, size_t task, void *thread)
{
    const pass *p = context;
    const job *j = p->job;
    worker *w = thread;
    const size_t first = task * TALLY_ROWS_AT_ONCE;
    const tally_lines rows = block_of(j, p->a, first, TALLY_ROWS_AT_ONCE, p->k);
    const bool keeps_a = j->width < j->b.count; /* for the next columns */
    float *packed = keeps_a ? j->buffers->a + first * TALLY_ROW : w->buffers->a;
    tally_packed_tile t = p->block;

    if (p->packs_a) j->pack->rows(&rows, w->buffers->scratch, packed);
    if (p->packs_a && w->buffers == j->buffers) {
        const tally_runs next = next_block(j, &p->a, first, TALLY_ROWS_AT_ONCE, p->k);

        tally_prefetcher_start(&w->next[0], &next, 1,
                               count_tiles(j, rows.count, t.columns));
    }
    for (size_t i = 0; i < rows.count; i += TALLY_PACKED_ROWS) {
        t.a = packed + i * TALLY_ROW;
        t.c = p->block.c + (first + i) * t.row_c;
        t.rows = tally_min(TALLY_PACKED_ROWS, rows.count - i);
        multiply_strip(p, w, &t);
    }
}

/* Adds what the rows a, which begin at row i, contribute to c in the block at k. */
static void multiply_columns(const job *j, worker *w, const tally_lines *a, size_t i,
                             size_t k)
{
    const tally_gemm *g = j->g;

    for (size_t first = 0; first < j->b.count; first += j->width) {
        const tally_lines b = block_of(j, j->b, first, j->width, k);
        const tally_runs next = next_block(j, &j->b, first, j->width, k);
        const tally_packed_tile t = {.b = j->buffers->b,
                                     .words = tally_lines_words(&b),
                                     .columns = b.count,
                                     .c = g->c + i * g->row_c + first,
                                     .row_c = g->row_c,
                                     .add = g->add || k > 0,
                                     .bias =
                                         g->bias && k == 0 ? g->bias + first : NULL};
        pass p = {j, *a, k, .packs_a = first == 0, .block = t};

        pack_b(j, &b);
        p.has_sums = j->strassen && t.words >= MIN_STRASSEN_WORDS &&
                     t.columns >= MIN_STRASSEN_COLUMNS &&
                     j->strassen->sum_panels(&t, sums_of_b(j));
        tally_prefetcher_start(&w->next[1], &next, 1,
                               count_tiles(j, a->count, b.count));
        tally_deque_run(j->deque, tally_divide_up(a->count, TALLY_ROWS_AT_ONCE),
                        multiply_rows, &p, w);
    }
}

static const tally_strassen *strassen_of(const tally_packed_kernel *kernel,
                                         tally_product p)
{
#if defined(TALLY_X86) && !defined(TALLY_DOUBLE)
    if (kernel == &tally_int16_kernel_avx2 && p.rows >= MIN_STRASSEN_ROWS &&
        p.inner / 2 >= MIN_STRASSEN_WORDS)
        return &tally_strassen_avx2;
#endif
    (void)kernel, (void)p;
    return NULL;
}

bool tally_packed_multiply_part(const tally_packed_kernel *kernel, const tally_gemm *g,
                                tally_deque *deques, size_t parts, size_t part)
{
    const tally_product p = g->p;
    const size_t values = kernel->int16 ? 2 : 1; /* per word */

    if (p.rows == 0 || p.columns == 0 || p.inner == 0) return false;
    job j = {g,
             kernel,
             tally_packer_in_use(),
             tally_gemm_workspace_acquire(sizeof(buffers)),
             tally_lines_of_a(kernel, g),
             tally_lines_of_b(kernel, g),
             .depth = tally_block_depth(kernel, g),
             .strassen = strassen_of(kernel, p),
             .deque = &deques[part]};
    worker w = {j.buffers};
    const size_t fitting = BLOCK_WORDS * values / j.depth / TALLY_PACKED_COLUMNS;

    if (!j.buffers) return false;
    j.height =
        tally_block_size(p.rows, j.strassen ? STRASSEN_BLOCK_ROWS : TALLY_BLOCK_ROWS,
                         TALLY_ROWS_AT_ONCE);
    j.width = tally_block_size(p.columns,
                               tally_min(fitting * TALLY_PACKED_COLUMNS, BLOCK_COLUMNS),
                               TALLY_PACKED_COLUMNS);
    for (size_t i = 0; i < p.rows; i += j.height) {
        tally_lines a = block_of(&j, j.a, i, j.height, 0);

        a.depth = p.inner;
        for (size_t k = 0; k < p.inner; k += j.depth)
            multiply_columns(&j, &w, &a, i, k);
    }
    tally_deque_finish(deques, parts, part, &w);
    tally_gemm_workspace_release(j.buffers);
    return true;
}

bool tally_packed_multiply(const tally_packed_kernel *kernel, const tally_gemm *g)
{
    return tally_packed_multiply_part(kernel, g, &(tally_deque){0}, 1, 0);
}

void tally_packed_dots(const tally_gemm *g)
{
    static tally_dots_loop *const loops[] = TALLY_EACH_ISA(tally_dots);

    loops[tally_fma_isa(tally_isa_best())](g, tally_gemm_b(g));
}

const tally_packed_kernel *tally_packed_float(void)
{
    static const tally_packed_kernel *const kernels[] =
        TALLY_EACH_ISA(&tally_float_kernel);

    return kernels[tally_fma_isa(tally_isa_best())];
}

const tally_packed_kernel *tally_packed_int16(size_t i)
{
    const tally_packed_kernel *kernels[5];
    size_t count = 0;

#ifdef TALLY_X86
    tally_isa isa = tally_isa_used();

#    ifdef TALLY_VNNI_KERNELS
    if (isa >= TALLY_AVX512 && tally_isa_has_vnni(TALLY_AVX512))
        kernels[count++] = &tally_int16_kernel_avx512vnni;
    if (isa >= TALLY_AVX2 && tally_isa_has_vnni(TALLY_AVX2))
        kernels[count++] = &tally_int16_kernel_avxvnni;
#    endif
    if (isa >= TALLY_AVX512) kernels[count++] = &tally_int16_kernel_avx512;
    if (isa >= TALLY_AVX2) kernels[count++] = &tally_int16_kernel_avx2;
#endif
    kernels[count++] = &tally_int16_kernel;
    return i < count ? kernels[i] : NULL;
}

const char *tally_packed_name(const tally_packed_kernel *kernel)
{
    return kernel->name;
}

/* With AVX-512 but without VNNI they are only as fast as floats. */
bool tally_packed_int16_is_fast(void)
{
    return tally_isa_used() >= TALLY_AVX2;
}
