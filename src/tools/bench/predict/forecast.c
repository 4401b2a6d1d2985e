/* forecast.c — the table and the notes of `tally bench predict`. */

#include "base/digits.h"
#include "base/text.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

#include <math.h>
#include <string.h>

enum {
    TEXT = 1 << CLI_TEXT,
    CSV = 1 << CLI_CSV,
    JSON = 1 << CLI_JSON,
    ALL = TEXT | CSV | JSON
};

/* The columns of CSV are fixed.  overlapped_ms is another name of step_ms. */
static const struct {
    cli_column column;
    int styles;
} columns[BENCH_MAX_COLUMNS] = {
    {{"ranks", "ranks", 6, 0},                  ALL        },
    {{"exchange", "exchange", -27, 0},          ALL        },
    {{"exchange_ms", "exchange ms", 11, 3},     ALL        },
    {{"work_ms", "work ms", 8, 3},              ALL        },
    {{"step_ms", "step ms", 10, 3},             ALL        },
    {{"overlapped_ms", "", 0, 3},               CSV | JSON },
    {{"samples_per_s", "samples/s", 12, 0},     ALL        },
    {{"speedup", "speedup", 8, 2},              ALL        },
    {{"efficiency", "efficiency", 10, 2},       ALL        },
    {{"behind", "slowdown", 8, 2},              ALL        },
    {{"bytes_per_step", "bytes/rank", 12, 0},   ALL        },
    {{"statistics_bytes", "statistics", 10, 0}, ALL        },
    {{"control_bytes", "control", 8, 0},        ALL        },
    {{"batch", "batch", 6, 0},                  ALL        },
    {{"bytes_per_host", "bytes/host", 12, 0},   TEXT | JSON},
    {{"idle_hosts", "idle", 4, 0},              TEXT | JSON},
    {{"link", "link", -1, 0},                   ALL        },
};

/* The last column exists only with several links. */
static bool has_column(const bench_predictor *b, size_t i, cli_style style)
{
    return columns[i].styles & 1 << style &&
           (i < BENCH_MAX_COLUMNS - 1 || b->job->link_count > 1);
}

static const cli_column *choose_columns(bench_predictor *b, cli_style style)
{
    for (size_t i = 0, count = 0; i < BENCH_MAX_COLUMNS; i++)
        if (has_column(b, i, style)) b->columns[count++] = columns[i].column;
    return b->columns;
}

/* Samples count less in a run that needs more epochs than one host.  A full-batch trainer's epochs do not compare. */
static double speedup_of(const bench_predictor *b, const bench_step *s)
{
    const bench_step *base = &b->one_host;

    if (!s->cost.workers) return (double)NAN;
    return s->samples / base->samples *
           (s->epochs > 0 && base->epochs > 0 ? base->epochs / s->epochs : 1);
}

double bench_rank_row(bench_predictor *b, const bench_cluster *c, const bench_step *s,
                      int ranks)
{
    const double speedup = speedup_of(b, s);

    if (speedup > b->best_speedup) {
        b->best = *s;
        b->best_speedup = speedup;
        b->best_ranks = ranks;
        b->best_cluster = c;
    }
    return speedup;
}

/* A speedup follows the compute time.  If it is given, the larger part of a step decides. */
json_t *bench_conclusion(const bench_predictor *b)
{
    const bench_step *s = &b->best;

    if (!(b->best_speedup > 0)) return NULL;
    const int nodes = bench_network_of(b->best_cluster, b->best_ranks).nodes;
    const char *link = nodes > 1 ? b->best_cluster->name : NULL;
    const int count = nodes > 1 ? nodes : b->best_ranks;
    char basis[96];

    snprintf(basis, sizeof basis, "--compute is %s", CLI_SECONDS(b->plan.compute));
    return json_sprintf("Fastest is %s: %sspeedup %s on %d %s%s%s%s, if %s.", s->name,
                        b->best_speedup > 1 ? "" : "no gain, ",
                        TALLY_DIGITS(b->best_speedup, 3), count, auto_host_word(nodes),
                        tally_text_plural((uint64_t)count), link ? " at " : "",
                        link ? link : "",
                        !b->plan.is_compute_given || s->compute > s->step / 2 ? basis
                        : s->work > s->step / 4 ? "--threads is right"
                                                : "--link is right");
}

static void write_row(bench_predictor *b, size_t link, int ranks, const bench_step *o,
                      double best)
{
    enum { NAME = 1 };

    const bench_cluster *c = &b->clusters[link];
    const tally_network net = bench_largest_network(b, link);
    const strategies_row row = bench_row_of(o, c, ranks);
    const strategies_figures figures = strategies_figures_of(&row);
    const double cells[BENCH_MAX_COLUMNS] = {
        ranks,
        0,
        1e3 * figures.exchange,
        1e3 * o->work,
        1e3 * o->step,
        1e3 * o->step,
        o->samples,
        bench_rank_row(b, c, o, ranks),
        figures.efficiency,
        o->cost.workers ? best / o->samples : (double)NAN,
        step_cost_communication(&o->cost).bytes,
        o->cost.statistics.bytes,
        o->cost.control.bytes,
        o->batch,
        strategies_wire_bytes(&b->job->strategies, &net, figures.payload,
                              figures.messages),
        figures.idle_hosts};

    for (size_t i = 0; i < BENCH_MAX_COLUMNS; i++) {
        if (!has_column(b, i, b->table.style)) continue;
        if (columns[i].column.width < 0)
            cli_table_text(&b->table, i == NAME ? o->name : c->name);
        else
            cli_table_number(&b->table, cells[i]);
    }
}

static void note_row(bench_predictor *b, const bench_cluster *c, int ranks,
                     const bench_step *s)
{
    if (s->choice.flags[0])
        bench_note(b, c, ranks, "the row %s trains on %d, with %s", s->name,
                   s->choice.ranks, s->choice.flags);
    if (strcmp(s->name, "allreduce") == 0 && s->cost.statistics.seconds > s->step / 10)
        bench_note(
            b, c, ranks,
            "synchronized batch normalization takes %.1f ms of allreduce's step; --batch-norm local avoids that",
            1e3 * s->cost.statistics.seconds);
}

static void write_rows(bench_predictor *b, size_t link, int ranks)
{
    const bench_cluster *c = &b->clusters[link];
    bench_step rows[BENCH_METHODS_MAX];
    const int count = bench_steps(&b->plan, c, ranks, rows);
    double speedup = 0;

    for (int k = 0; k < count; k++) {
        speedup = fmax(speedup, speedup_of(b, &rows[k]));
        write_row(b, link, ranks, &rows[k], rows[0].samples);
        note_row(b, c, ranks, &rows[k]);
    }
    if (b->plan.strong && ranks > b->plan.batch)
        bench_note(b, c, ranks,
                   "warning: they share %.0f samples, so %.0f of them have none",
                   b->plan.batch, ranks - b->plan.batch);
    /* A server that computes is never slower than one rank. */
    if (ranks > b->base_ranks && speedup <= 1.05)
        bench_note(b, c, ranks,
                   "warning: no speedup, since a single %s is about as fast, or faster",
                   b->base_ranks > 1 ? "host" : "rank");
    /* That plan is for tally train, which has no GPUs. */
    if (!cost_has_gpu(&b->plan.job)) bench_note_best_plan(b, c, ranks);
}

static void write_steps(bench_predictor *b)
{
    for (size_t i = 0; i < b->ranks.count; i++)
        for (size_t link = 0; link < b->job->link_count; link++)
            write_rows(b, link, (int)b->ranks.at[i]);
    json_array_append_new(b->notes, json_string(STRATEGIES_SPEEDUP_NOTE));
    json_array_append_new(b->notes, bench_conclusion(b));
}

/* Writes the goodput of the fastest exchange, for --failures. */
static void write_goodput(bench_predictor *b)
{
    const bench_request *j = b->job;

    for (size_t i = 0; i < b->ranks.count; i++)
        bench_goodput_write(&b->table, &j->failure_model, &b->plan, b->clusters,
                            (int)b->ranks.at[i]);
    json_array_append_new(
        b->notes,
        json_sprintf(
            "each process fails every %g hours; a restart takes %g s, and saving a checkpoint %g s",
            j->failure_model.between / 3600, j->failure_model.restart,
            j->failure_model.save));
    json_array_append_new(
        b->notes,
        json_string(
            "--failures 8760 --restart 33 --save 0 approximates arXiv:2604.21428: 27 % on 1.2 million chips"));
}

void bench_forecast_write(bench_predictor *b, cli_style style)
{
    bool fails = b->job->failure_model.between > 0;

    cli_table_open(&b->table, style,
                   fails ? bench_goodput_columns : choose_columns(b, style));
    if (fails)
        write_goodput(b);
    else
        write_steps(b);
}
