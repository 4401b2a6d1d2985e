/* ranks.c — a load without the private file of a rank. */

#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "support/expect.h"

#include <stdio.h>
#include <unistd.h>

enum { INITIAL = 77 /* the step of the values before a load */ };

typedef struct attempt {
    const char *out, *description;
    tally_fallback fallback;
    uint64_t step;
    const char *sources; /* for each rank, whose state it gets; '-': it keeps its own */
} attempt;

/* Sharded slots, as the example has them, have no fallback. */
static void open_private(example *e, tally_fallback fallback)
{
    static const tally_slot slots[] = {
        {"e", TALLY_PRIVATE, TALLY_EACH_WEIGHT},
        TALLY_END
    };

    expect_ok(example_open(e, true));
    tally_state_close(&e->exchange);
    expect_ok(tally_state_open(&e->exchange, slots, &e->layout));
    e->parts[1].fallback = fallback;
}

static tally_status save_two_steps(tally_comm *c, void *context)
{
    const attempt *a = context;
    tally_folder *folder = NULL;
    example e;

    open_private(&e, a->fallback);
    expect_ok(tally_folder_open(&folder, c, a->out, false));
    if (a->description) expect_ok(tally_folder_describe(folder, a->description));
    for (uint64_t step = 1; step <= 2; step++) {
        example_set(&e, step, c->rank);
        expect_ok(tally_folder_save(folder, &e.what, 2));
    }
    tally_folder_close(folder);
    example_close(&e);
    return TALLY_OK;
}

static tally_status load_and_compare(tally_comm *c, void *context)
{
    const attempt *a = context;
    const char source = a->sources[c->rank];
    tally_folder *folder = NULL;
    example e, expected;
    uint64_t skipped;

    open_private(&e, a->fallback);
    open_private(&expected, a->fallback);
    example_set(&e, INITIAL, c->rank);
    expect_ok(tally_folder_open(&folder, c, a->out, true));
    expect_ok(tally_folder_load(folder, &e.what, &skipped, NULL, 0));
    cr_expect(eq(u64, e.what.step, a->step));
    cr_expect(eq(u64, skipped, 2 - a->step));
    example_set(&expected, source == '-' ? INITIAL : a->step,
                source == '-' ? c->rank : source - '0');
    if (a->fallback == TALLY_FALLBACK_RECOMPUTE)
        memset(expected.exchange.at[0], 0, expected.exchange.bytes[0]);
    cr_expect(memcmp(e.exchange.at[0], expected.exchange.at[0], e.exchange.bytes[0]) ==
                  0,
              "rank %d of %s", c->rank, a->sources);
    example_set(&expected, a->step, c->rank);
    cr_expect(memcmp(e.rule.at[0], expected.rule.at[0], e.rule.bytes[0]) == 0);
    tally_folder_close(folder);
    example_close(&e);
    example_close(&expected);
    return TALLY_OK;
}

/* Three ranks save, and rank 1 loses its file of the newest `lost` steps. */
static void expect_loaded(attempt a, uint64_t lost)
{
    char path[TALLY_PATH_MOST], comm[32];

    a.out = example_directory();
    expect_ok(tally_launch("sim:ranks=3", save_two_steps, &a));
    for (uint64_t step = 2; step > 2 - lost; step--) {
        expect_ok(tally_checkpoint_path(path, a.out, step, "/rank-00001.safetensors"));
        cr_assert(eq(int, unlink(path), 0));
    }
    snprintf(comm, sizeof comm, "sim:ranks=%zu", strlen(a.sources));
    expect_ok(tally_launch(comm, load_and_compare, &a));
    example_remove(a.out);
}

Test(ranks, a_complete_checkpoint_is_preferred_unless_only_one_is_kept)
{
    static const char keeps_one[] =
        "{\"format\": \"tally run 1\", \"options\": {\"keep\": \"1\"}}";

    expect_loaded((attempt){.step = 1, .sources = "012"}, 1);
    expect_loaded((attempt){.description = keeps_one, .step = 2, .sources = "0-2"}, 1);
}

Test(ranks, a_lost_file_has_the_fallback_of_its_part)
{
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RESET, 2, "0-2"}, 2);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_COPY, 2, "022"}, 2);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RESET_ALL, 2, "---"}, 2);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RECOMPUTE, 2, "---"}, 2);
}

Test(ranks, another_number_of_them_takes_the_files_in_order)
{
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RESET, 2, "01"}, 0);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RESET, 2, "012--"}, 0);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_COPY, 2, "01201"}, 0);
    expect_loaded((attempt){NULL, NULL, TALLY_FALLBACK_RESET, 2, "02--"}, 2);
}
