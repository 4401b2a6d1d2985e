/* parts.c — what a step's time is made of.
 *
 *     gradient | encode  wait  wire  decode | apply
 *              |          exchange          |
 *
 * Some runs know only the exchange as a whole, such as those of trainers other than lockstep.
 * Others, such as Hogwild's, log the parts only for each worker. */

#include "tools/report/page.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

const char *const report_part_names[REPORT_PARTS] = {
    "gradient", "encode", "wait", "wire", "decode", "exchange", "apply"};

const char *const report_part_metrics[REPORT_PARTS] = {
    "gradient/seconds", "encode/seconds",   "wait/seconds", "wire/seconds",
    "decode/seconds",   "exchange/seconds", "apply/seconds"};

/* Leaves of the exchange what its parts do not have; what rounding leaves is nothing.
 */
static void divide(double seconds[REPORT_PARTS])
{
    double all = seconds[REPORT_EXCHANGE], rest = all;

    for (size_t i = REPORT_ENCODE; i <= REPORT_DECODE; i++)
        rest -= seconds[i];
    seconds[REPORT_EXCHANGE] = rest > 0.001 * all ? rest : 0;
}

/* A worker's exchange is its wait for the server. */
static const char *metric_of_rank(const report_run *r, size_t part)
{
    const bool waits =
        part == REPORT_WAIT && report_run_has_entries(r, "server/pushes");

    return report_part_metrics[waits ? REPORT_EXCHANGE : part];
}

/* Of the processes that ended; NAN unless they were asynchronous and logged the part. */
static double mean_of_workers(const report_run *r, report_part part)
{
    const char *metric = metric_of_rank(r, part);
    double sum = 0, workers = 0;

    if (!report_run_has_entries(r, "server/pushes")) return (double)NAN;
    for (size_t i = 0; i < r->entry_count; i++) {
        if (strcmp(r->entries[i].name, metric) != 0) continue;
        sum += r->entries[i].value;
        workers++;
    }
    return workers > 0 ? sum / workers : (double)NAN;
}

/* The column may lack some processes, and the mean lacks those that have not ended. */
bool report_part_total(const report_run *r, report_part part, double *seconds)
{
    const double mean = mean_of_workers(r, part);

    *seconds = fmax(report_run_last(r, report_part_metrics[part]), mean);
    return report_run_column(r, report_part_metrics[part]) || !isnan(mean);
}

bool report_parts_of_step(const report_run *r, double seconds[REPORT_PARTS])
{
    bool any = false;

    for (report_part i = 0; i < REPORT_PARTS; i++) {
        double x = mean_of_workers(r, i) / (double)r->entries_steps;

        if (!isfinite(x)) x = report_run_per_step(r, report_part_metrics[i]);
        any = any || isfinite(x);
        seconds[i] = isfinite(x) ? x : 0;
    }
    divide(seconds);
    return any;
}

bool report_parts_of_rank(const report_run *r, uint64_t rank,
                          double seconds[REPORT_PARTS])
{
    bool any = false;

    for (size_t i = 0; i < REPORT_PARTS; i++) {
        double x;
        bool found = report_run_entry(r, metric_of_rank(r, i), rank, &x);

        any = any || found;
        seconds[i] = found && isfinite(x) ? x : 0;
    }
    divide(seconds);
    return any;
}

static bool is_used(const plot_bars *b, size_t part)
{
    for (size_t row = 0; row < b->rows; row++)
        if (b->value[row * REPORT_PARTS + part] > 0) return true;
    return false;
}

tally_status report_draw_parts(report_page *p, const plot_bars *bars)
{
    const char *names[REPORT_PARTS];
    size_t colours[REPORT_PARTS], from[REPORT_PARTS], used = 0;
    plot_bars some = *bars;

    for (size_t i = 0; i < REPORT_PARTS; i++) {
        if (!is_used(bars, i)) continue;
        names[used] = report_part_names[i];
        colours[used] = PLOT_PART + i;
        from[used++] = i;
    }
    if (used == 0) return TALLY_OK;
    TALLY_SCOPED double *value = calloc(bars->rows * used, sizeof *value);
    if (!value) return TALLY_FAIL(MEMORY, "no memory for %zu bars", bars->rows);
    for (size_t row = 0; row < bars->rows; row++)
        for (size_t i = 0; i < used; i++)
            value[row * used + i] = bars->value[row * REPORT_PARTS + from[i]];
    some.parts = used;
    some.names = names;
    some.colors = colours;
    some.value = value;
    return report_draw_bars(p, &some);
}
