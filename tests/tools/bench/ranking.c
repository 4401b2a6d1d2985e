/* Accounts of several rounds as rows of a table. */

#include "tools/bench/ranking.h"

#include "support/expect.h"

#include <math.h>

enum { ROUNDS = 3 };

/* Seconds to the target; INFINITY: never. */
static json_t *rank_by_arrival(const double first[ROUNDS], const double other[ROUNDS])
{
    const double *seconds[] = {first, other};
    const bench_fairness fairness = {.target = &(bench_target){.accuracy = 0.9}};
    bench_row rows[2] = {0};
    const bench_runner r = {
        .call = &(bench_call){0}, .fairness = &fairness, .rows = rows, .count = 2};
    json_auto_t *result = json_object(), *runs = json_pack("[[] []]"),
                *records = json_pack("[{} {}]");

    for (size_t k = 0; k < 2; k++) {
        rows[k].runs = json_array_get(runs, k);
        rows[k].record = json_array_get(records, k);
        for (int i = 0; i < ROUNDS; i++) {
            json_t *run = json_pack("{s:{} s:i}", "recipe", "reached",
                                    isfinite(seconds[k][i]) ? 1 : 0);

            bench_set(run, "target_s", seconds[k][i]);
            json_array_append_new(rows[k].runs, run);
        }
    }
    expect_ok(bench_rank(&r, result));
    return json_incref(json_object_get(result, "rows"));
}

static double cell(const json_t *rows, size_t row, const char *key)
{
    const json_t *value = json_object_get(json_array_get(rows, row), key);

    return json_is_null(value) ? (double)NAN : json_number_value(value);
}

Test(bench_ranking, a_round_in_which_neither_arrived_has_no_ratio)
{
    const double first[] = {2, INFINITY, 1}, other[] = {4, INFINITY, 3};
    json_t *rows = rank_by_arrival(first, other);

    cr_assert(eq(dbl, cell(rows, 0, "reached"), 2));
    cr_assert(eq(dbl, cell(rows, 0, "ratio"), 1));
    cr_assert(eq(dbl, cell(rows, 1, "ratio_least"), 2));
    cr_assert(eq(dbl, cell(rows, 1, "ratio"), 2.5));
    cr_assert(eq(dbl, cell(rows, 1, "ratio_most"), 3));
    json_decref(rows);
}

Test(bench_ranking, who_never_arrived_has_neither_seconds_nor_a_ratio)
{
    const double never[] = {INFINITY, INFINITY, INFINITY}, some[] = {1, 2, 3};
    json_t *rows = rank_by_arrival(never, some);

    cr_assert(eq(dbl, cell(rows, 0, "target_s"), 2)); /* `other` */
    cr_assert(isnan(cell(rows, 1, "target_s")));
    cr_assert(isnan(cell(rows, 1, "ratio")));
    json_decref(rows);
}
