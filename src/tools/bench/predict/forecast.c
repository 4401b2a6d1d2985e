/* forecast.c — the table and the notes of `tally bench predict`. */

#include "base/digits.h"
#include "base/text.h"
#include "tools/bench/predict/predict.h"
#include "tools/console/words.h"

#include <math.h>
#include <stdarg.h>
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
};

static const cli_column *choose_columns(bench_predictor *b, cli_style style)
{
    for (size_t i = 0, count = 0; i < BENCH_MAX_COLUMNS; i++)
        if (columns[i].styles & 1 << style) b->columns[count++] = columns[i].column;
    return b->columns;
}

/* The throughput of a full-batch trainer says least about its progress, so any other row is better. */
double bench_rank_row(bench_predictor *b, const bench_step *s, int ranks)
{
    const int lead = !b->best.cost.workers - !s->cost.workers;

    if (b->best_ranks <= b->base_ranks && ranks > b->best_ranks) b->best.name = NULL;
    if (!b->best.name || lead > 0 || (lead == 0 && s->samples > b->best.samples)) {
        b->best = *s;
        b->best_ranks = ranks;
    }
    return s->samples / b->one_host;
}

/* A speedup follows the compute time, unless the steps take all samples.  If it is given, the larger part of a step decides. */
json_t *bench_conclusion(const bench_predictor *b)
{
    const bench_step *s = &b->best;
    const int nodes = bench_network_of(&b->cluster, b->best_ranks).nodes;
    const int count = nodes > 1 ? nodes : b->best_ranks;
    char time[CLI_QUANTITY_MOST], basis[96];

    if (!(s->samples / b->one_host > 0)) return NULL;
    snprintf(basis, sizeof basis, "a batch of %.0f takes %s (see --compute)",
             b->plan.batch, cli_words_seconds(b->plan.compute, time));
    return json_sprintf(
        "Fastest is %s: %sspeedup %s on %d %s%s, if %s.", s->name,
        s->samples > b->one_host ? "" : "no gain, ",
        TALLY_DIGITS(s->samples / b->one_host, 3), count, auto_host_word(nodes),
        tally_text_plural((uint64_t)count),
        !s->cost.workers ? "an iteration learns as much as an epoch of backpropagation"
        : !b->plan.is_compute_given || s->compute > s->step / 2 ? basis
        : s->work > s->step / 4 ? "encoding is as fast as assumed (see --threads)"
                                : "the links are as fast as assumed (see --link)");
}

static void write_row(bench_predictor *b, int ranks, const bench_step *o, double best)
{
    enum { NAME = 1 };

    const tally_network net = bench_largest_network(b);
    const strategies_row row = bench_row_of(o, &b->cluster, ranks);
    const strategies_figures figures = strategies_figures_of(&row);
    const double cells[BENCH_MAX_COLUMNS] = {
        ranks,
        0,
        1e3 * figures.exchange,
        1e3 * o->work,
        1e3 * o->step,
        1e3 * o->step,
        o->samples,
        bench_rank_row(b, o, ranks),
        figures.efficiency,
        o->cost.workers ? best / o->samples : (double)NAN,
        step_cost_communication(&o->cost).bytes,
        o->cost.statistics.bytes,
        o->cost.control.bytes,
        o->batch,
        strategies_wire_bytes(&b->job->strategies, &net, figures.payload,
                              figures.messages),
        figures.idle_hosts};

    for (size_t i = 0; i < BENCH_MAX_COLUMNS; i++)
        if (i == NAME)
            cli_table_text(&b->table, o->name);
        else if (columns[i].styles & 1 << b->table.style)
            cli_table_number(&b->table, cells[i]);
}

static void note(bench_predictor *b, const char *format, ...) TALLY_PRINTF(2, 3);

static void note(bench_predictor *b, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    json_array_append_new(b->notes, json_vsprintf(format, arguments));
    va_end(arguments);
}

/* Notes the fastest exchange, and the data-parallel ones that give no speedup. */
static void note_speedup(bench_predictor *b, int ranks, const bench_step *rows,
                         int count, double *best, int *best_ranks)
{
    const char *base = b->base_ranks > 1 ? "host" : "rank";
    char slower[384] = "";
    size_t used = 0;

    if (!isfinite(1e3 * rows[1].step)) {
        note(b,
             "warning: %d ranks give no speedup: the predicted step time is infinite",
             ranks);
        return;
    }
    note(b, "%d rank%s: %s is fastest, %.2f times as fast as %s", ranks,
         tally_text_plural((uint64_t)ranks), rows[0].name,
         rows[0].samples / rows[1].samples, rows[1].name);
    if (b->plan.strong && ranks > b->plan.batch)
        note(b, "warning: %d ranks share %.0f samples: %.0f of them have none", ranks,
             b->plan.batch, ranks - b->plan.batch);
    for (int k = 0; k < count; k++)
        if (rows[k].samples <= b->one_host && rows[k].cost.workers && !rows[k].stages)
            tally_text_append(slower, sizeof slower, &used, "%s%s", used ? ", " : "",
                              rows[k].name);
    /* A server that computes is never slower than one rank. */
    if (rows[0].samples <= 1.05 * b->one_host)
        note(
            b,
            "warning: %d ranks give no speedup: a single %s is about as fast, or faster",
            ranks, base);
    else if (used)
        note(b, "warning: on %d rank%s, slower than a single %s: %s", ranks,
             tally_text_plural((uint64_t)ranks), base, slower);
    if (rows[0].samples <= *best)
        note(b, "warning: %d ranks have no higher throughput than %d", ranks,
             *best_ranks);
    if (rows[0].samples <= *best) return;
    *best = rows[0].samples;
    *best_ranks = ranks;
}

static void note_batch_norm(bench_predictor *b, int ranks, const bench_step *rows,
                            int count)
{
    for (const bench_step *s = rows; s < rows + count; s++)
        if (strcmp(s->name, "allreduce") == 0 &&
            s->cost.statistics.seconds > s->step / 10)
            note(
                b,
                "%d ranks: synchronized batch normalization takes %.1f ms of allreduce's step; --batch-norm local avoids that",
                ranks, 1e3 * s->cost.statistics.seconds);
}

static void note_meaning(bench_predictor *b)
{
    const bench_method *given = bench_methods_given(&b->plan.methods);
    const tally_network net = bench_largest_network(b);

    if (net.slow.count)
        note(b, "warning: host %s has a slow link, which these times include",
             net.slow.name);
    if (given)
        note(b, "the row \"%s\" has the given options; the others are presets",
             given->name);
    note(
        b,
        "exchange is the part of a step without computation; it includes work, such as encoding");
    note(
        b,
        "bytes/rank includes batch statistics and control messages, and bytes/host also packet headers");
    note(b, "speedup is samples/s over that of one %s with backpropagation",
         auto_host_word(net.nodes));
    note(
        b,
        "a faster step may learn less, and a step of ADMM takes all samples; compare them with tally bench train --target");
}

static void write_rows(bench_predictor *b)
{
    double best = 0;
    int best_ranks = 0;

    for (size_t i = 0; i < b->ranks.count; i++) {
        int ranks = (int)b->ranks.at[i];
        bench_step rows[BENCH_METHODS_MAX];
        int count = bench_steps(&b->plan, &b->cluster, ranks, rows);

        for (int k = 0; k < count; k++)
            write_row(b, ranks, &rows[k], rows[0].samples);
        if (ranks > b->base_ranks)
            note_speedup(b, ranks, rows, count, &best, &best_ranks);
        for (const bench_step *s = rows; s < rows + count; s++)
            if (s->choice.flags[0])
                note(b, "the row %s of %d ranks trains on %d, with %s", s->name, ranks,
                     s->choice.ranks, s->choice.flags);
        note_batch_norm(b, ranks, rows, count);
        bench_note_best_plan(b, ranks);
    }
    note_meaning(b);
    json_array_append_new(b->notes, bench_conclusion(b));
}

/* Writes the goodput of the fastest exchange, for --failures. */
static void write_goodput(bench_predictor *b)
{
    const bench_request *j = b->job;

    for (size_t i = 0; i < b->ranks.count; i++)
        bench_goodput_write(&b->table, &j->failure_model, &b->plan, &b->cluster,
                            (int)b->ranks.at[i]);
    note(
        b,
        "each process fails every %g hours; a restart takes %g s, and saving a checkpoint %g s",
        j->failure_model.between / 3600, j->failure_model.restart,
        j->failure_model.save);
    note(
        b,
        "published goodput of 1.2 million simulated chips (arXiv:2604.21428): 27 %% synchronous;");
    note(b, "--failures 8760 --restart 33 --save 0 approximates that setting");
}

void bench_forecast_write(bench_predictor *b, cli_style style)
{
    bool fails = b->job->failure_model.between > 0;

    cli_table_open(&b->table, style,
                   fails ? bench_goodput_columns : choose_columns(b, style));
    if (fails)
        write_goodput(b);
    else
        write_rows(b);
}
