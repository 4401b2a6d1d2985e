/* cooperative.c — one multiplication on many threads, which pack each operand only once.
 *
 *     for each block of rows, of columns and of the inner dimension that fits the buffer
 *         all threads pack its lines of a and b, a few at a time from a queue
 *         each computes an equal share of the tiles of c
 *
 * Smith et al., Anatomy of High-Performance Many-Threaded Matrix Multiplication, 2014.  Lines
 * are cut as in packed.c, so the bits are the same.  Tiles are numbered down groups of columns,
 * which makes a thread's share about square.
 *
 * State: one buffer of 12 MiB, and scratch for each thread. */

#include "kernels/gemm/packed/blocks.h"
#include "kernels/gemm/workspace.h"
#include "kernels/machine/team.h"

#include <math.h>

enum {
    BUFFER_WORDS = 3 << 20,
    MAX_COLUMNS = 64 * TALLY_PACKED_COLUMNS,
    MAX_GROUP_COLUMNS = 6 * TALLY_PACKED_COLUMNS, /* stay in the L2 cache */
    SCRATCH_WORDS = (TALLY_PACK_SCRATCH + 15) / 16 * 16
};

/* A slice is the part of a block that is packed into lines: `depth` values of its sums. */
typedef struct job {
    const tally_gemm *g;
    const tally_packed_kernel *kernel;
    size_t threads, depth;
    float *buffer, *scratch;
    size_t a_words, b_words; /* of a slice */
    size_t task_rows, task_columns;

    /* The current block. */
    size_t row, column, k;
    tally_lines a, b;
    size_t slices;
    atomic_size_t next;
} job;

static float *packed_b(const job *j, size_t slice)
{
    return j->buffer + slice * (j->a_words + j->b_words);
}

static float *packed_a(const job *j, size_t slice)
{
    return packed_b(j, slice) + j->b_words;
}

/* ---- packing ---- */

/* The columns come first, because weights are the slower to arrive from memory. */
static void pack_lines(void *context, size_t thread)
{
    job *j = context;
    const size_t of_b = j->slices * tally_divide_up(j->b.count, j->task_columns);
    const size_t all = of_b + j->slices * tally_divide_up(j->a.count, j->task_rows);
    float *scratch = j->scratch + thread * SCRATCH_WORDS;

    for (size_t task; (task = tally_team_take(&j->next)) < all;) {
        const bool is_b = task < of_b;
        const size_t slice = task % j->slices,
                     count = is_b ? j->task_columns : j->task_rows;
        const size_t first = (is_b ? task : task - of_b) / j->slices * count;
        const tally_lines l = tally_lines_block(is_b ? j->b : j->a, first, count,
                                                j->k + slice * j->depth, j->depth);
        const size_t panel = tally_panel_words(tally_lines_words(&l));

        if (is_b)
            tally_packer_in_use()->panels(
                &l, scratch, packed_b(j, slice) + first / TALLY_PANEL * panel);
        else
            tally_packer_in_use()->rows(&l, scratch,
                                        packed_a(j, slice) + first * TALLY_ROW);
    }
}

/* ---- tiles ---- */

/* The tiles of one slice from `first` to `end`, numbered down groups of `group` columns of
 * tiles. */
static void multiply_tiles(const job *j, size_t slice, size_t group, size_t first,
                           size_t end)
{
    const tally_gemm *g = j->g;
    const size_t height = j->kernel->rows, width = j->kernel->columns;
    const size_t k = j->k + slice * j->depth,
                 down = tally_divide_up(j->a.count, height);
    const tally_lines b = {.depth = tally_min(j->depth, g->p.inner - k),
                           .int16 = j->kernel->int16};
    tally_packed_tile t = {
        .words = tally_lines_words(&b), .row_c = g->row_c, .add = g->add || k > 0};
    size_t left =
        first / (down * group) * group; /* the group's first column of tiles */
    const size_t within = first - left * down;
    const size_t wide = tally_min(group, tally_divide_up(j->b.count, width) - left);
    size_t row = within / wide * height, column = (left + within % wide) * width;

    for (left *= width; first < end; first++) {
        t.a = packed_a(j, slice) + row * TALLY_ROW;
        t.b = packed_b(j, slice) + column / TALLY_PANEL * tally_panel_words(t.words);
        t.c = g->c + (j->row + row) * g->row_c + j->column + column;
        t.rows = tally_min(height, j->a.count - row);
        t.columns = tally_min(width, j->b.count - column);
        t.bias = g->bias && k == 0 ? g->bias + j->column + column : NULL;
        j->kernel->multiply(&t);
        column += width;
        if (column < tally_min(left + group * width, j->b.count)) continue;
        row += height;
        if (row >= j->a.count) {
            row = 0;
            left += group * width;
        }
        column = left;
    }
}

static void multiply_share(void *context, size_t thread)
{
    const job *j = context;
    const size_t width = j->kernel->columns;
    const size_t tiles = tally_divide_up(j->a.count, j->kernel->rows) *
                         tally_divide_up(j->b.count, width);
    const size_t side =
        (size_t)sqrt((double)(j->a.count * j->b.count) / (double)j->threads);
    const size_t group = tally_max(tally_min(side, MAX_GROUP_COLUMNS) / width, 1);

    for (size_t slice = 0; slice < j->slices; slice++)
        multiply_tiles(j, slice, group, tiles * thread / j->threads,
                       tiles * (thread + 1) / j->threads);
}

/* ---- blocks ---- */

static void multiply_block(job *j)
{
    const size_t fitting = BUFFER_WORDS / (j->a_words + j->b_words);
    const size_t all = tally_divide_up(j->g->p.inner, j->depth);
    const size_t at_once = tally_block_size(all, fitting, 1);

    for (size_t done = 0; done < all; done += at_once) {
        j->k = done * j->depth;
        j->slices = tally_min(at_once, all - done);
        atomic_store(&j->next, 0);
        tally_team_share(j->threads, pack_lines, j);
        tally_team_share(j->threads, multiply_share, j);
    }
}

bool tally_packed_cooperate(const tally_packed_kernel *kernel, const tally_gemm *g,
                            size_t threads)
{
    const tally_product p = g->p;

    if (p.rows == 0 || p.columns == 0 || p.inner == 0) return false;
    const tally_lines a = tally_lines_of_a(kernel, g), b = tally_lines_of_b(kernel, g);
    const size_t height =
        tally_block_size(p.rows, TALLY_BLOCK_ROWS, TALLY_ROWS_AT_ONCE);
    const size_t width = tally_block_size(p.columns, MAX_COLUMNS, TALLY_PACKED_COLUMNS);
    job j = {g, kernel, threads, tally_block_depth(kernel, g)};
    const size_t words =
        tally_lines_words(&(tally_lines){.depth = j.depth, .int16 = kernel->int16});

    j.buffer = tally_gemm_workspace_acquire((BUFFER_WORDS + threads * SCRATCH_WORDS) *
                                            sizeof(float));
    if (!j.buffer) return false;
    j.scratch = j.buffer + BUFFER_WORDS;
    j.a_words = height * TALLY_ROW;
    j.b_words = width / TALLY_PANEL * tally_panel_words(words);
    /* A transposed operand is read in long runs if there are enough, and b in whole quantized
     * blocks. */
    const size_t strips =
        (height + width) * tally_divide_up(p.inner, j.depth) / TALLY_STRIP;
    const size_t run = strips >= 2 * threads ? TALLY_STRIP
                       : strips >= threads   ? TALLY_STRIP / 2
                                             : TALLY_PANEL;

    j.task_rows = a.transposed ? run : TALLY_PANEL;
    j.task_columns = b.transposed ? tally_max(run, TALLY_PACKED_COLUMNS) : TALLY_PANEL;
    for (j.row = 0; j.row < p.rows; j.row += height)
        for (j.column = 0; j.column < p.columns; j.column += width) {
            j.a = tally_lines_block(a, j.row, height, 0, p.inner);
            j.b = tally_lines_block(b, j.column, width, 0, p.inner);
            multiply_block(&j);
        }
    tally_gemm_workspace_release(j.buffer);
    return true;
}
