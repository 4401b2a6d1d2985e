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

typedef struct buffers {
    float a[TALLY_BLOCK_ROWS * TALLY_ROW];
    float b[BLOCK_WORDS + BLOCK_COLUMNS]; /* with the scales */
    float scratch[TALLY_PACK_SCRATCH];
} buffers;

_Static_assert(sizeof(buffers) <= 2 << 20, "one huge page");
_Static_assert(TALLY_PACKED_COLUMNS % TALLY_QUANTIZED_BLOCK == 0 &&
                   TALLY_WORDS % TALLY_QUANTIZED_BLOCK == 0,
               "a block of b starts at a quantized block");

typedef struct job {
    const tally_gemm *g;
    const tally_packed_kernel *kernel;
    const tally_pack_loops *pack;
    buffers *buffers;
    tally_lines a, b;
    size_t height, width, depth; /* of a block */
    tally_prefetcher next_a, next_b;
} job;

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

/* One row of tiles: t has all its columns. */
static void multiply_tiles(job *j, tally_packed_tile t)
{
    const tally_packed_kernel *kernel = j->kernel;
    const float *b = t.b;
    const tally_real *bias = t.bias;
    tally_real *c = t.c;
    size_t columns = t.columns;

    for (size_t first = 0; first < columns; first += kernel->columns) {
        t.b = b + first / TALLY_PANEL * tally_panel_words(t.words);
        t.bias = bias ? bias + first : NULL;
        t.c = c + first;
        t.columns = tally_min(kernel->columns, columns - first);
        tally_prefetcher_advance(&j->next_a);
        tally_prefetcher_advance(&j->next_b);
        kernel->multiply(&t);
    }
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

/* c <- a b (+ c when add) for the block of a at k; it is packed on the way if asked. */
static void multiply_block(job *j, const tally_lines *a, size_t k, bool packs_a,
                           tally_packed_tile t)
{
    const bool keeps_a = j->width < j->b.count; /* for the next columns */
    tally_real *c = t.c;

    for (size_t i = 0; i < a->count; i += j->kernel->rows) {
        float *packed =
            j->buffers->a + (keeps_a ? i : i % TALLY_ROWS_AT_ONCE) * TALLY_ROW;

        if (packs_a && i % TALLY_ROWS_AT_ONCE == 0) {
            const tally_lines rows = block_of(j, *a, i, TALLY_ROWS_AT_ONCE, k);
            const tally_runs next = next_block(j, a, i, TALLY_ROWS_AT_ONCE, k);

            j->pack->rows(&rows, j->buffers->scratch, packed);
            tally_prefetcher_start(&j->next_a, &next, 1,
                                   count_tiles(j, rows.count, t.columns));
        }
        t.a = packed;
        t.c = c + i * t.row_c;
        t.rows = tally_min(j->kernel->rows, a->count - i);
        multiply_tiles(j, t);
    }
}

/* Adds what the rows a, which begin at row i, contribute to c in the block at k. */
static void multiply_columns(job *j, const tally_lines *a, size_t i, size_t k)
{
    const tally_gemm *g = j->g;

    for (size_t first = 0; first < j->b.count; first += j->width) {
        const tally_lines b = block_of(j, j->b, first, j->width, k);
        const tally_runs next = next_block(j, &j->b, first, j->width, k);
        tally_packed_tile t = {.b = j->buffers->b,
                               .words = tally_lines_words(&b),
                               .columns = b.count,
                               .c = g->c + i * g->row_c + first,
                               .row_c = g->row_c,
                               .add = g->add || k > 0,
                               .bias = g->bias && k == 0 ? g->bias + first : NULL};

        pack_b(j, &b);
        tally_prefetcher_start(&j->next_b, &next, 1, count_tiles(j, a->count, b.count));
        multiply_block(j, a, k, first == 0, t);
    }
}

bool tally_packed_multiply(const tally_packed_kernel *kernel, const tally_gemm *g)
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
             .height = tally_block_size(p.rows, TALLY_BLOCK_ROWS, TALLY_ROWS_AT_ONCE),
             .depth = tally_block_depth(kernel, g)};
    const size_t fitting = BLOCK_WORDS * values / j.depth / TALLY_PACKED_COLUMNS;

    if (!j.buffers) return false;
    j.width = tally_block_size(p.columns,
                               tally_min(fitting * TALLY_PACKED_COLUMNS, BLOCK_COLUMNS),
                               TALLY_PACKED_COLUMNS);
    for (size_t i = 0; i < p.rows; i += j.height) {
        tally_lines a = block_of(&j, j.a, i, j.height, 0);

        a.depth = p.inner;
        for (size_t k = 0; k < p.inner; k += j.depth)
            multiply_columns(&j, &a, i, k);
    }
    tally_gemm_workspace_release(j.buffers);
    return true;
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
