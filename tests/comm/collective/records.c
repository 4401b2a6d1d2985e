#include "comm/collective/records/delta.h"
#include "comm/collective/records/fold.h"
#include "comm/comm.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_RANKS = 273 };

static void on_each_size(tally_body body)
{
    static const int sizes[] = {1, 2, 17, 32, 33, 48, MAX_RANKS};
    char spec[64];

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        snprintf(spec, sizeof spec, "sim:ranks=%d,node=8,rendezvous=true", sizes[i]);
        expect_ok(tally_launch(spec, body, NULL));
    }
}

/* Their sum depends on the order of the additions. */
static double term_of(int rank)
{
    return (rank % 3 ? 1e-7 : -1e9) / (rank + 3);
}

static tally_status reduce(tally_comm *c, void *context)
{
    double folded = term_of(c->rank), reduced = folded, expected = 0;

    (void)context;
    for (int r = 0; r < c->size; r++)
        expected += term_of(r);
    TALLY_TRY(tally_fold_doubles(c, &folded, 1));
    TALLY_TRY(tally_all_reduce(c, &reduced, 1, TALLY_FLOAT64, TALLY_ADD));
    cr_assert(eq(dbl, folded, expected));
    cr_assert(eq(dbl, reduced, expected));
    return TALLY_OK;
}

Test(records, a_sum_has_the_bits_of_a_loop_over_the_ranks)
{
    on_each_size(reduce);
}

typedef struct address {
    char host[60];
    int port;
} address;

static address address_of(int rank)
{
    address a = {.port = 50000 + rank * 7919 % 10007};

    snprintf(a.host, sizeof a.host, "node%d", rank / 8);
    return a;
}

static tally_status gather(tally_comm *c, void *context)
{
    const address mine = address_of(c->rank);
    address all[MAX_RANKS], *at_root = NULL;

    (void)context;
    TALLY_TRY(comm_gather_all(c, &mine, sizeof mine, all));
    if (c->size == MAX_RANKS && c->rank % 16) /* a leaf: about 4 bytes for each port */
        cr_assert(lt(u64, c->traffic[TALLY_CONTROL].bytes_received, 5 * MAX_RANKS));
    TALLY_TRY(tally_gather_to_root(c, &mine, sizeof mine, &at_root));
    bool is_right = (at_root != NULL) == (c->rank == 0);

    for (int r = 0; r < c->size; r++) {
        const address expected = address_of(r);

        is_right &= memcmp(&all[r], &expected, sizeof expected) == 0;
        is_right &= !at_root || memcmp(&at_root[r], &expected, sizeof expected) == 0;
    }
    free(at_root);
    cr_assert(is_right);
    return TALLY_OK;
}

Test(records, a_table_arrives_in_rank_order_and_costs_only_its_differences)
{
    on_each_size(gather);
}

Test(records, the_code_has_the_first_record_and_the_changed_bytes)
{
    unsigned char table[300], code[16], decoded[sizeof table];
    static const unsigned char expected[] = {5, 5, 198, 1, 2, 7, 7, 98, 0};

    memset(table, 5, 200);
    memset(table + 200, 7, 100);
    cr_assert(eq(sz, tally_delta_encode(table, 300, 2, code), sizeof expected));
    cr_assert(memcmp(code, expected, sizeof expected) == 0);
    tally_delta_decode(expected, 300, 2, decoded);
    cr_assert(memcmp(decoded, table, sizeof table) == 0);
}
