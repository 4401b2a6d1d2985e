/* conformance.c — every exchange, on every number of simulated ranks. */

#include "parallel/exchange/cases.h"
#include "parallel/exchange/exchange.h"
#include "support/expect.h"
#include "support/full.h"

#include <stdio.h>

typedef struct shape {
    size_t length, span;
} shape;

typedef struct shapes {
    const char *spec;
    const shape *at;
    size_t count;
} shapes;

/* One launch for all shapes: what starts the ranks costs more than what they do. */
static tally_status run_shapes(tally_comm *c, void *context)
{
    const shapes *k = context;

    for (size_t i = 0; i < k->count; i++)
        TALLY_TRY(exchange_case_run(
            c, &(exchange_case){k->spec, k->at[i].length, k->at[i].span}));
    return TALLY_OK;
}

static void run_each(shapes *k, const int *sizes, size_t size_count,
                     const char *rendezvous)
{
    for (size_t s = 0; s < size_count; s++) {
        char comm[64];

        snprintf(comm, sizeof comm, "sim:ranks=%d,rendezvous=%s", sizes[s], rendezvous);
        cr_assert(tally_launch(comm, run_shapes, k) == TALLY_OK, "%s on %s: %s",
                  k->spec, comm, tally_error_sentence());
    }
}

static void run_all(const char *spec, bool has_many_ranks)
{
    static const int few[] = {1, 2, 3, 5}, many[] = {8, 13};
    static const shape at[] = {
        {1,    0   },
        {7,    0   },
        {63,   0   },
        {64,   0   },
        {65,   64  },
        {1000, 0   },
        {1000, 128 },
        {4096, 1024}
    };
    size_t count = sizeof at / sizeof *at;

    /* The reference costs ranks^2 x length, so many ranks do without the longest. */
    if (has_many_ranks)
        run_each(&(shapes){spec, at, count - !is_full_test()}, many,
                 sizeof many / sizeof *many, "false");
    else
        run_each(&(shapes){spec, at, count}, few, sizeof few / sizeof *few, "false");
}

/* A send that completes only when it is matched shows reliance on MPI's buffers.  Who waits
 * for whom depends on ranks and spans, not on lengths. */
static void run_in_step(const char *spec, const int *sizes, size_t count)
{
    static const shape at[] = {
        {7,    0  },
        {1000, 128}
    };

    run_each(&(shapes){spec, at, sizeof at / sizeof *at}, sizes, count, "true");
}

/* Ranks that share nodes: other ways to go, and two links to keep apart. */
static void run_on_nodes(const char *spec)
{
    static const char *const comms[] = {"sim:ranks=5,node=2", "sim:ranks=6,node=3",
                                        "sim:ranks=4,node=0"};

    for (size_t i = 0; i < sizeof comms / sizeof *comms; i++)
        cr_assert(tally_launch(comms[i], exchange_case_run,
                               &(exchange_case){spec, 1000, 384}) == TALLY_OK,
                  "%s on %s: %s", spec, comms[i], tally_error_sentence());
}

Test(exchange, conforms_on_simulated_ranks)
{
    for (size_t i = 0; exchange_spec_at(i); i++) {
        run_all(exchange_spec_at(i), false);
        run_on_nodes(exchange_spec_at(i));
        run_in_step(exchange_spec_at(i), (int[]){2, 3, 5}, 3);
    }
}

Test(many_ranks, every_exchange_conforms)
{
    for (size_t i = 0; exchange_spec_at(i); i++) {
        run_all(exchange_spec_at(i), true);
        run_in_step(exchange_spec_at(i), (int[]){8}, 1);
    }
}

/* A member that nobody wrote a spec for is run as it is by default. */
Test(exchange, every_member_is_run)
{
    static tally_exchange_ops twin;
    const tally_about *about;
    size_t n = 0;

    twin = tally_exchange_ordered;
    twin.about.name = "order"; /* begins as another one's name does */
    expect_ok(tally_register_exchange(&twin));
    for (size_t i = 0; (about = tally_family_at(&tally_exchange_family, i)); i++) {
        bool found = about == &tally_exchange_none.about;

        for (size_t k = 0; exchange_spec_at(k); k++) {
            size_t length = strcspn(exchange_spec_at(k), ": ");

            found |= length == strlen(about->name) &&
                     strncmp(exchange_spec_at(k), about->name, length) == 0;
        }
        cr_assert(found, "no spec for exchange %s", about->name);
    }
    while (exchange_spec_at(n))
        n++;
    cr_assert(eq(str, (char *)exchange_spec_at(n - 1), "order"));
}
