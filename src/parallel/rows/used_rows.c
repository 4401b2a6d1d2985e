/* used_rows.c — the sum of a dense matrix over ranks, which sends only its nonzero rows. */

#include "parallel/rows/used_rows.h"

#include "comm/collective/relay.h"
#include "parallel/rows/message.h"

#include <string.h>

tally_status used_rows_open(used_rows *u, tally_comm *c, row_reduce_options options,
                            size_t length)
{
    *u = (used_rows){.set = {.width = options.width},
                     .length = length,
                     .has_signs = options.votes != NULL,
                     .skips_host_sum = options.votes && !options.wants_host_sums};
    return row_reduce_open(&u->reduce, c, options);
}

void used_rows_close(used_rows *u)
{
    row_reduce_close(u->reduce);
    tally_row_set_close(&u->set);
}

static size_t bytes_of(const used_rows *u, size_t row)
{
    return tally_min(u->set.width, u->length - row * u->set.width) * sizeof(tally_real);
}

static bool is_zero(const void *row, size_t bytes)
{
    const char *p = row;

    return p[0] == 0 && memcmp(p, p + 1, bytes - 1) == 0;
}

/* A sum keeps the sign of a zero, but a vote does not. */
static bool has_sign(const tally_real *row, size_t bytes)
{
    for (size_t i = 0; i < bytes / sizeof *row; i++)
        if (row[i] != 0) return true;
    return false;
}

tally_status used_rows_start(used_rows *u, tally_real *matrix)
{
    tally_row_set *s = &u->set;

    u->matrix = matrix;
    s->count = 0;
    for (size_t row = 0; row * s->width < u->length; row++) {
        const size_t bytes = bytes_of(u, row), at = s->count;

        if (is_zero(matrix + row * s->width, bytes)) continue;
        if (u->has_signs && !has_sign(matrix + row * s->width, bytes)) continue;
        TALLY_TRY(tally_row_set_resize(s, at + 1));
        s->row[at] = (uint32_t)row;
        memcpy(s->value + at * s->width, matrix + row * s->width, bytes);
    }
    return row_reduce_start(u->reduce, s, 0, 0);
}

tally_status used_rows_finish(used_rows *u)
{
    tally_row_set *s = &u->set;

    TALLY_TRY(row_reduce_finish(u->reduce, s));
    for (size_t i = 0; i < s->count; i++)
        memcpy(u->matrix + s->row[i] * s->width, s->value + i * s->width,
               bytes_of(u, s->row[i]));
    return TALLY_OK;
}

/* To each other member of the group: so many messages, each with one of `parts` parts of all rows. */
static void bill_group(const used_rows *u, tally_bill *bill, tally_group to, int parts,
                       uint64_t messages, bool has_signs)
{
    const size_t rows = tally_divide_up(u->length, u->set.width * (size_t)parts);
    const uint64_t values = messages * rows * u->set.width * sizeof(tally_real),
                   encoded = has_signs
                                 ? messages * rows * tally_divide_up(u->set.width, 4)
                                 : values,
                   headers =
                       messages * (row_message_header_bytes(rows) + sizeof(uint64_t));

    for (int q = 0; q < to.size; q++)
        if (q != to.me)
            tally_bill_add(bill, tally_group_rank(&to, q), (tally_span){0, u->length},
                           (tally_bytes){values, encoded, encoded + headers});
}

void used_rows_bill(const used_rows *u, tally_bill *bill)
{
    const two_level *l = row_reduce_levels(u->reduce);
    const int slices = l->host.owners;

    if (u->skips_host_sum && !two_level_is_flat(l))
        bill_group(u, bill, (tally_group){NULL, bill->comm->size, bill->comm->rank},
                   slices * l->peers.size, 1, true);
    else
        bill_group(u, bill, (tally_group){l->host.ranks, slices, l->host.me}, slices, 1,
                   false);
    if (!two_level_owns_slice(l)) return;
    bill_group(u, bill, l->peers, slices * l->peers.size, 2, u->has_signs);
    bill_group(u, bill, l->host, slices, 1, u->has_signs);
}
