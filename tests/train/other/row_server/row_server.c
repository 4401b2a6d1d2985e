/* row_server.c — any rank reads any span of a model that is sharded over the servers. */

#include "tally/collective.h"

#include "base/scalar.h"
#include "support/expect.h"
#include "train/other/row_server/client.h"

#include <stdio.h>

enum { ROWS = 5, WIDTH = 3, DENSE = 4, LENGTH = ROWS * WIDTH + DENSE, VECTORS = 3 };

static tally_status read_all_spans(row_service *s, size_t vector)
{
    tally_real found[LENGTH];

    for (size_t first = 0; first < LENGTH; first++)
        for (size_t count = 0; first + count <= LENGTH; count++) {
            memset(found, 0, sizeof found);
            TALLY_TRY(row_client_read(s, vector, (tally_span){first, count}, found));
            for (size_t i = 0; i < LENGTH; i++)
                if ((size_t)found[i] != (i < count ? 1 + vector + first + i : 0))
                    return TALLY_FAIL(MISMATCH, "%zu values from %zu", count, first);
        }
    return TALLY_OK;
}

/* The other ranks answer from within the agreement. */
static tally_status check(tally_comm *c, void *context)
{
    tally_layout model = {0};
    row_service s = {0};
    tally_real numbers[LENGTH + VECTORS];

    (void)context;
    for (size_t i = 0; i < LENGTH + VECTORS; i++)
        numbers[i] = (tally_real)(i + 1);
    TALLY_TRY(
        tally_layout_add(&model, "table", TALLY_WEIGHT, 2, (size_t[]){ROWS, WIDTH}));
    TALLY_TRY(tally_layout_add(&model, "bias", TALLY_BIAS, 1, (size_t[]){DENSE}));
    TALLY_TRY(row_service_open(&s, c, &model, "adam"));
    for (size_t v = 0; v < VECTORS; v++)
        for (size_t i = 0; i < LENGTH; i += 4)
            table_shard_write(&s.shard, v, (tally_span){i, tally_min(LENGTH - i, 4)},
                              numbers + v + i);
    TALLY_TRY(row_service_start(&s));
    for (size_t v = 0; v < VECTORS; v++)
        TALLY_TRY(tally_agree(c, c->rank == (int)v % c->size ? read_all_spans(&s, v)
                                                             : TALLY_OK));
    row_service_close(&s);
    tally_layout_close(&model);
    return TALLY_OK;
}

Test(row_server, returns_each_span_of_the_weights_and_the_state)
{
    char spec[32];

    for (int ranks = 1; ranks <= ROWS + 2; ranks++) {
        snprintf(spec, sizeof spec, "sim:ranks=%d", ranks);
        expect_ok(tally_launch(spec, check, NULL));
    }
}
