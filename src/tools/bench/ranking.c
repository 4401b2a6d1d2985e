/* ranking.c — accounts of several rounds as a table, the best strategy first.
 *
 * Figures are medians over the rounds; the parts of a step are of the rounds in the
 * middle.  People get what ranks the strategies first, and no more than fits SCREEN
 * columns; programs get least and most besides, and `ratio`.
 * A strategy costs seconds a sample, or those until it arrived; `ratio` is what it
 * costs by what the first costs in the same round. */

#include "tools/bench/ranking.h"

#include "tools/bench/bench.h"

#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

enum { SCREEN = 100 };

static const cli_column of_strategy = {"strategy", "strategy", -10, 0};

static const cli_column of_target[] = {
    {"reached",        "reached",  7,  0},
    {"target_s",       "target s", 9,  3},
    {"target_least_s", "min",      9,  3},
    {"target_most_s",  "max",      9,  3},
    {"target_steps",   "steps",    7,  0},
    {"target_bytes",   "sent",     11, 0},
    {NULL,             NULL,       0,  0},
};

static const cli_column of_accuracy = {"accuracy", "accuracy", 8, 4};
static const cli_column of_loss = {"loss", "loss", 8, 4};

static const cli_column of_step[] = {
    {"step_ms",       "step ms", 9, 3},
    {"step_least_ms", "min",     9, 3},
    {"step_most_ms",  "max",     9, 3},
    {NULL,            NULL,      0, 0},
};

static const cli_column of_speed[] = {
    {"samples_per_s", "samples/s", 9, 0},
    {"step_ms",       "step ms",   8, 3},
    {NULL,            NULL,        0, 0},
};

static const cli_column of_parts[] = {
    {"compute_ms", "compute", 7, 3},
    {"encode_ms",  "encode",  7, 3},
    {"wait_ms",    "wait",    7, 3},
    {"wire_ms",    "wire",    7, 3},
    {"decode_ms",  "decode",  7, 3},
    {"apply_ms",   "apply",   7, 3},
    {NULL,         NULL,      0, 0},
};

static const cli_column of_bytes[] = {
    {"bytes_sent", "bytes/rank", 10, 0},
    {NULL,         NULL,         0,  0},
};

static const cli_column of_rate[] = {
    {"bytes_sent",    "bytes/rank", 11, 0},
    {"samples_per_s", "samples/s",  11, 0},
    {"ratio",         "ratio",      7,  2},
    {"ratio_least",   "min",        6,  2},
    {"ratio_most",    "max",        6,  2},
    {NULL,            NULL,         0,  0},
};

static const cli_column of_scaling[] = {
    {"speedup",       "speedup", 7, 2},
    {"busiest_share", "busiest", 7, 2},
    {NULL,            NULL,      0, 0},
};

const char *bench_purpose_key(int purpose, bool to_target)
{
    static const char *const keys[BENCH_PURPOSES][2] = {
        [COMM_GRADIENTS] = {"bytes_gradients",   "target_bytes_gradients"  },
        [COMM_STATISTICS] = {"bytes_statistics",  "target_bytes_statistics" },
        [COMM_CONTROL] = {"bytes_control",     "target_bytes_control"    },
        [COMM_EVALUATION] = {"bytes_evaluation",  "target_bytes_evaluation" },
        [COMM_CHECKPOINTS] = {"bytes_checkpoints", "target_bytes_checkpoints"},
    };

    return keys[purpose][to_target];
}

tally_status bench_ranking_open(bench_ranking *r)
{
    size_t rounds = (size_t)r->rounds;

    r->column = tally_arena_allocate(&r->memory, rounds, sizeof *r->column);
    for (int k = 0; k <= r->count; k++)
        r->of[k] = tally_arena_allocate(&r->memory, rounds, sizeof *r->of[k]);
    return tally_arena_check(&r->memory, "%zu rounds", rounds);
}

void bench_ranking_close(bench_ranking *r)
{
    cli_table_close(&r->table);
    tally_arena_free(&r->memory);
}

/* ---- over the rounds ---- */

/* Of the number at `offset` of an account. */
static bench_times over_rounds(bench_ranking *r, int k, size_t offset)
{
    for (uint64_t i = 0; i < r->rounds; i++)
        memcpy(&r->column[i], (const char *)&r->of[k][i] + offset, sizeof *r->column);
    return bench_summary(r->column, r->rounds);
}

static double cost_of(const bench_ranking *r, int k, uint64_t round)
{
    const bench_account *a = &r->of[k][round];

    return r->target ? a->arrival.seconds : 1 / a->samples;
}

static double median_arrival(bench_ranking *r, int k)
{
    return over_rounds(r, k, offsetof(bench_account, arrival.seconds)).median;
}

/* A round in which neither arrived has none. */
static bench_times ratios(bench_ranking *r, int first, int k)
{
    const double none = (double)NAN;
    size_t n = 0;

    for (uint64_t i = 0; i < r->rounds; i++) {
        r->column[n] = cost_of(r, k, i) / cost_of(r, first, i);
        if (!isnan(r->column[n])) n++;
    }
    return n ? bench_summary(r->column, n) : (bench_times){none, none, none};
}

static double median_speed(bench_ranking *r, int k)
{
    return over_rounds(r, k, offsetof(bench_account, samples)).median;
}

static double median_best(bench_ranking *r, int k)
{
    return over_rounds(r, k, offsetof(bench_account, arrival.best)).median;
}

static double median_bytes(bench_ranking *r, int k, int purpose, bool to_target)
{
    const size_t first = to_target ? offsetof(bench_account, arrival.bytes.purpose)
                                   : offsetof(bench_account, bytes.purpose);

    return over_rounds(r, k, first + (size_t)purpose * sizeof(double)).median;
}

static int count_arrivals(const bench_ranking *r, int k)
{
    int there = 0;

    for (uint64_t i = 0; i < r->rounds; i++)
        there += r->of[k][i].arrival.there > 0;
    return there;
}

/* By the figures of the table; of those that did not arrive, who came nearer. */
static bool is_before(bench_ranking *r, int k, int other)
{
    if (!r->target) return median_speed(r, k) > median_speed(r, other);
    double mine = median_arrival(r, k), theirs = median_arrival(r, other);

    if (isfinite(mine) || isfinite(theirs)) return mine < theirs;
    return r->by_loss ? median_best(r, k) < median_best(r, other)
                      : median_best(r, k) > median_best(r, other);
}

/* Returns the number of rows. */
static int sort(bench_ranking *r, int order[BENCH_STRATEGIES_MOST])
{
    int rows = 0;

    for (int k = 0; k < r->count; k++) {
        if (r->failed[k]) continue;
        int at = rows++;

        for (; at > 0 && is_before(r, k, order[at - 1]); at--)
            order[at] = order[at - 1];
        order[at] = k;
    }
    return rows;
}

/* ---- rows ---- */

static void add_columns(bench_ranking *r, const cli_column *columns, size_t *count)
{
    while (columns->key)
        r->columns[(*count)++] = *columns++;
}

static void add_purposes(bench_ranking *r, bool to_target, size_t *count)
{
    for (int p = 0; p < BENCH_PURPOSES; p++)
        r->columns[(*count)++] = (cli_column){.key = bench_purpose_key(p, to_target)};
}

/* As wide as the longest name, where the others leave so much. */
static int width_of_names(const bench_ranking *r, size_t count)
{
    int width = 0, left = SCREEN;

    for (int k = 0; k < r->count; k++)
        if ((int)strlen(r->names[k]) > width) width = (int)strlen(r->names[k]);
    for (size_t i = 1; i < count; i++)
        left -= r->columns[i].width + 2;
    return width < left ? width : left;
}

static void open_table(bench_ranking *r, cli_style style)
{
    bool people = style == CLI_TEXT;
    size_t count = 1;

    r->columns[0] = of_strategy;
    if (r->target) add_columns(r, of_target, &count);
    if (r->target) r->columns[count++] = r->by_loss ? of_loss : of_accuracy;
    if (people && !r->target) add_columns(r, of_speed, &count);
    if (!people) add_columns(r, of_step, &count);
    if (!people || !r->target) add_columns(r, of_parts, &count);
    if (people && !r->target) add_columns(r, of_bytes, &count);
    if (!people) add_columns(r, of_rate, &count);
    if (!people) add_purposes(r, false, &count);
    if (!people && r->target) add_purposes(r, true, &count);
    if (!people) add_columns(r, of_scaling, &count);
    if (style == CLI_CSV) add_columns(r, bench_record_columns, &count);
    r->columns[count] = (cli_column){0};
    if (people && width_of_names(r, count) > -r->columns[0].width)
        r->columns[0].width = -width_of_names(r, count);
    cli_table_open(&r->table, style, r->columns);
}

static void write_target(bench_ranking *r, int k)
{
    cli_table *t = &r->table;

    cli_table_number(t, count_arrivals(r, k));
    bench_write_spread(t, 1,
                       over_rounds(r, k, offsetof(bench_account, arrival.seconds)));
    cli_table_number(t,
                     over_rounds(r, k, offsetof(bench_account, arrival.steps)).median);
    cli_table_number(
        t, over_rounds(r, k, offsetof(bench_account, arrival.bytes.training)).median);
    cli_table_number(t, median_best(r, k));
}

/* Rounds with a shorter step; of those with the same, the ones before. */
static uint64_t place_of(const bench_account *of, uint64_t rounds, uint64_t round)
{
    uint64_t place = 0;

    for (uint64_t i = 0; i < rounds; i++)
        place +=
            of[i].step < of[round].step || (i < round && of[i].step <= of[round].step);
    return place;
}

/* Those of the round, or the mean of the two, whose step is the median: medians of each
 * part would be of different rounds, and need not add up. */
static void write_parts(bench_ranking *r, int k)
{
    double part[BENCH_PARTS] = {0}, rounds = 0;

    for (uint64_t i = 0; i < r->rounds; i++) {
        uint64_t place = place_of(r->of[k], r->rounds, i);

        if (place != (r->rounds - 1) / 2 && place != r->rounds / 2) continue;
        rounds++;
        for (int p = 0; p < BENCH_PARTS; p++)
            part[p] += r->of[k][i].part[p];
    }
    for (int p = 0; p < BENCH_PARTS; p++)
        cli_table_number(&r->table, 1e3 * part[p] / rounds);
}

static void write_scaling(bench_ranking *r, int k)
{
    cli_table_number(&r->table,
                     r->baseline ? ratios(r, k, r->count).median : (double)NAN);
    cli_table_number(&r->table,
                     over_rounds(r, k, offsetof(bench_account, busiest)).median);
}

static void write_for_people(bench_ranking *r, int k)
{
    cli_table *t = &r->table;

    if (r->target) {
        write_target(r, k);
        return;
    }
    cli_table_number(t, median_speed(r, k));
    cli_table_number(t, 1e3 * over_rounds(r, k, offsetof(bench_account, step)).median);
    write_parts(r, k);
    cli_table_number(t,
                     over_rounds(r, k, offsetof(bench_account, bytes.training)).median);
}

static void write_for_programs(bench_ranking *r, int first, int k)
{
    cli_table *t = &r->table;

    if (r->target) write_target(r, k);
    bench_write_spread(t, 1e3, over_rounds(r, k, offsetof(bench_account, step)));
    write_parts(r, k);
    cli_table_number(t,
                     over_rounds(r, k, offsetof(bench_account, bytes.training)).median);
    cli_table_number(t, median_speed(r, k));
    bench_write_spread(t, 1, ratios(r, first, k));
    for (int p = 0; p < BENCH_PURPOSES; p++)
        cli_table_number(t, median_bytes(r, k, p, false));
    for (int p = 0; p < BENCH_PURPOSES && r->target; p++)
        cli_table_number(t, median_bytes(r, k, p, true));
    write_scaling(r, k);
    if (t->style == CLI_CSV)
        bench_write_cells(t, r->records[k], bench_record_columns);
    else
        json_object_update(json_array_get(t->rows, json_array_size(t->rows) - 1),
                           r->records[k]);
}

static void print_scaling(bench_ranking *r, const int *order, int rows)
{
    printf("\n%s relative to %s, and the busiest worker's share of the samples\n",
           r->target ? "speed to the target" : "throughput",
           r->baseline ? r->baseline : "one host (not measured)");
    memcpy(r->columns + 1, of_scaling, sizeof of_scaling);
    cli_table_open(&r->table, CLI_TEXT, r->columns);
    for (int k = 0; k < rows; k++) {
        cli_table_text(&r->table, r->names[order[k]]);
        write_scaling(r, order[k]);
    }
}

static void print_purposes(bench_ranking *r, const int *order, int rows)
{
    const int width = (int)fmin(width_of_names(r, 1), SCREEN - 2 - 12 * BENCH_PURPOSES);
    char text[CLI_SCALED_MAX];

    printf("\nbytes per rank %s, by purpose\n  %*s",
           r->target ? "to the target" : "and step", width, "");
    for (int p = 0; p < BENCH_PURPOSES; p++)
        printf(" %11s", comm_purpose_name((comm_purpose)p));
    for (int k = 0; k < rows; k++) {
        if (printf("\n  %-*s", width, r->names[order[k]]) > width + 3)
            printf("\n  %*s", width, "");
        for (int p = 0; p < BENCH_PURPOSES; p++) {
            const double bytes = median_bytes(r, order[k], p, r->target);

            printf(" %11s", isfinite(bytes) ? cli_scaled(bytes, "B", text) : "-");
        }
    }
    putchar('\n');
}

void bench_ranking_write(bench_ranking *r, cli_style style)
{
    int order[BENCH_STRATEGIES_MOST];
    const int rows = sort(r, order);

    open_table(r, style);
    for (int k = 0; k < rows; k++) {
        cli_table_text(&r->table, r->names[order[k]]);
        if (style == CLI_TEXT)
            write_for_people(r, order[k]);
        else
            write_for_programs(r, order[0], order[k]);
    }
    if (style != CLI_TEXT) return;
    if (r->baseline) {
        cli_table_text(&r->table, r->baseline);
        write_for_people(r, r->count);
    }
    /* Those without a time to the target are last, and have no speedup and no bytes either. */
    int timed = 0;

    while (timed < rows && (!r->target || isfinite(median_arrival(r, order[timed]))))
        timed++;
    if (timed == 0) return;
    print_scaling(r, order, timed);
    print_purposes(r, order, timed);
}

json_t *bench_ranking_baseline(bench_ranking *r)
{
    int order[BENCH_STRATEGIES_MOST];

    if (!r->baseline || sort(r, order) == 0) return json_null();
    cli_table_close(&r->table);
    open_table(r, CLI_JSON);
    cli_table_text(&r->table, r->baseline);
    write_for_programs(r, order[0], r->count);
    json_auto_t *rows = cli_table_take(&r->table);

    return json_incref(json_array_get(rows, 0));
}
