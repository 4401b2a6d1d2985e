/* exchange.c — every exchange of tests/parallel/exchange/cases.c under mpirun. */

#include "parallel/exchange/exchange.h"

#include "parallel/exchange/cases.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LENGTH = 200064, SPAN = 150016 };

static tally_status exchange_once(tally_comm *c, const char *spec, bool in_place,
                                  tally_real *v)
{
    static const size_t length = LENGTH;
    static const tally_span plan[] = {
        {0,    SPAN         },
        {SPAN, LENGTH - SPAN}
    };
    tally_layout layout = {0};
    tally_exchange x = {.in_place = in_place};

    for (size_t i = 0; i < LENGTH; i++)
        v[i] = (tally_real)sin((double)i + 0.3 * c->rank);
    TALLY_TRY(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &length));
    TALLY_TRY(tally_exchange_open(&x, spec, c, &layout, plan, 2, 1));
    tally_status status = tally_exchange_all(&x, 0, v);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return status;
}

/* Through shared memory, and in it, the sum is that of `ordered`, bit for bit. */
static tally_status same_bits(tally_comm *c)
{
    tally_real *ordered = calloc(2 * LENGTH, sizeof *ordered);

    if (!ordered) return TALLY_FAIL(MEMORY, "no memory for two vectors");
    tally_real *shared = ordered + LENGTH;
    tally_status status = exchange_once(c, "ordered", false, ordered);
    for (int in_place = 0; !status && in_place < 2; in_place++) {
        status = exchange_once(c, "allreduce:algorithm=shm", in_place, shared);
        if (!status && memcmp(shared, ordered, LENGTH * sizeof *shared) != 0)
            status =
                TALLY_FAIL(MISMATCH, "shm and ordered differ, in place: %d", in_place);
    }
    free(ordered);
    return status;
}

/* ---- a rank that is late ---- */

enum { SHORT = 1000, CUT = 448, PHASES = 3 };

/* In each step another rank is late in another phase.  That can only reveal a missing wait. */
static void delay(const tally_comm *c, int step, int phase)
{
    if (step % PHASES == phase && step / PHASES % c->size == c->rank) usleep(10000);
}

static tally_status sum_with_delays(tally_exchange *x, int step)
{
    const int n = x->comm->size;
    tally_real own[SHORT], sum[SHORT], *v;

    TALLY_TRY(tally_exchange_room(x, &v));
    if (!v) v = own;
    delay(x->comm, step, 0);
    for (int i = 0; i < SHORT; i++)
        v[i] = (tally_real)((step + i) * (x->comm->rank + 1));
    for (size_t k = x->plan_count; k-- > 0; delay(x->comm, step, 1))
        TALLY_TRY(x->ops->start(x, k, (uint64_t)step, (tally_view){.values = v}));
    for (size_t k = x->plan_count; k-- > 0;) {
        tally_view agreed = {0};

        TALLY_TRY(x->ops->finish(x, k, &agreed));
        delay(x->comm, step, 2);
        for (tally_span left = x->plan[k], s; left.count > 0;
             left.first += s.count, left.count -= s.count) {
            s = tally_exchange_part(x, k, left, &agreed);
            tally_view_numbers(agreed, s, sum);
        }
    }
    for (int i = 0; i < SHORT; i++)
        if ((int)sum[i] != (step + i) * n * (n + 1) / 2)
            return TALLY_FAIL(MISMATCH, "step %d with a late rank: value %d is %g",
                              step, i, (double)sum[i]);
    return TALLY_OK;
}

/* Steps follow each other without another collective, which would hide a race. */
static tally_status waits_for_late_ranks(tally_comm *c, bool in_place)
{
    static const size_t length = SHORT;
    static const tally_span plan[] = {
        {0,   CUT        },
        {CUT, SHORT - CUT}
    };
    tally_layout layout = {0};
    tally_exchange x = {.in_place = in_place};

    TALLY_TRY(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, &length));
    tally_status status =
        tally_exchange_open(&x, "allreduce:algorithm=shm", c, &layout, plan, 2, 1);

    for (int step = 0; !status && step <= 2 * PHASES; step++)
        status = sum_with_delays(&x, step);
    tally_exchange_close(&x);
    tally_layout_close(&layout);
    return status;
}

static tally_status run_all(tally_comm *c, void *context)
{
    static const size_t shapes[][2] = {
        {1,    0  },
        {65,   64 },
        {1000, 128}
    };

    (void)context;
    for (size_t s = 0; exchange_spec_at(s); s++) {
        for (size_t k = 0; k < sizeof shapes / sizeof *shapes; k++) {
            exchange_case one = {exchange_spec_at(s), shapes[k][0], shapes[k][1]};

            TALLY_TRY(tally_agree(c, exchange_case_run(c, &one)));
        }
    }
    TALLY_TRY(waits_for_late_ranks(c, false));
    TALLY_TRY(waits_for_late_ranks(c, true));
    return tally_agree(c, same_bits(c));
}

int main(void)
{
    tally_status status = tally_launch("mpi", run_all, NULL);

    if (status)
        fprintf(stderr, "FAIL %s\n%s", tally_error_sentence(), tally_error_trace());
    return (int)status;
}
