/* time.c — where the time of the steps of each run went; and how evenly ranks computed.
 */

#include "base/allocation.h"
#include "base/scalar.h"
#include "tools/report/annotations.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { FAR_APART = 8 }; /* the longest step by the shortest: short bars say nothing */

static bool are_far_apart(const double *seconds, size_t count)
{
    double least = (double)INFINITY, most = 0;

    for (size_t k = 0; k < count; k++) {
        if (seconds[k] > 0) least = fmin(least, seconds[k]);
        most = fmax(most, seconds[k]);
    }
    return most >= FAR_APART * least;
}

/* Stacked pieces would lie on a logarithmic axis: bars of one length tell how each
 * step divides, and the numbers at their ends how long it is.  Changes the values. */
static tally_status draw_shares(report_page *p, const plot_bars *bars, double *value,
                                const report_values *samples)
{
    double total[REPORT_RUNS_MOST] = {0};
    plot_bars shares = *bars;

    for (size_t k = 0; k < bars->rows; k++)
        for (size_t i = 0; i < REPORT_PARTS; i++)
            total[k] += value[k * REPORT_PARTS + i];
    if (!are_far_apart(total, bars->rows)) return TALLY_OK;
    for (size_t k = 0; k < bars->rows; k++)
        for (size_t i = 0; i < REPORT_PARTS && total[k] > 0; i++)
            value[k * REPORT_PARTS + i] *= 100 / total[k];
    shares.caption = (plot_caption){
        "phase-shares", "Phases of a step",
        report_note_of_steps(p, "In percent; labels give milliseconds.", samples)};
    shares.axis = "percent of a step";
    shares.value_column = "percent";
    shares.ends = total;
    return report_draw_parts(p, &shares);
}

static tally_status draw_runs(report_page *p)
{
    const char *labels[REPORT_RUNS_MOST], *sublabels[REPORT_RUNS_MOST];
    report_values samples = {0};
    report_set omitted = report_all(p);
    double value[REPORT_RUNS_MOST * REPORT_PARTS];
    const plot_caption caption = {"phases", "Step time by phase",
                                  "On rank 0, or the mean of asynchronous workers."};
    plot_bars bars = {caption,        report_time_label(p, "milliseconds per step"),
                      "run",          "phase",
                      "milliseconds", .labels = labels,
                      .value = value, .sublabels = sublabels};

    for (size_t k = 0; k < p->count; k++) {
        double *v = &value[bars.rows * REPORT_PARTS];

        if (!report_parts_of_step(&p->runs[k], v)) continue;
        for (size_t i = 0; i < REPORT_PARTS; i++)
            v[i] *= 1000;
        report_values_add(&samples, p->name[k], p->samples[k]);
        omitted &= ~report_only(k);
        sublabels[bars.rows] = p->used_ranks[k];
        labels[bars.rows++] = p->name[k];
    }
    if (bars.rows == 0) return TALLY_OK;
    bars.caption.note = report_note_of_steps(
        p,
        report_format(p, "%s%s", report_omitted(p, omitted, "no phases"), caption.note),
        &samples);
    TALLY_TRY(report_draw_parts(p, &bars));
    return draw_shares(p, &bars, value, &samples);
}

static bool is_logged(const report_page *p, report_part part)
{
    double seconds;

    for (size_t k = 0; k < p->count; k++)
        if (report_part_total(&p->runs[k], part, &seconds)) return true;
    return false;
}

static void write_runs(report_page *p)
{
    const char *heads[2 + REPORT_PARTS] = {"run", "#seconds"};
    report_part parts[REPORT_PARTS];
    size_t n = 0;

    for (report_part i = 0; i < REPORT_PARTS; i++) {
        if (!is_logged(p, i)) continue;
        heads[2 + n] = report_format(p, "#%s", report_part_metrics[i]);
        parts[n++] = i;
    }
    sheet_table_begin(&p->sheet, true,
                      "Total seconds on rank 0, or the mean of asynchronous workers",
                      2 + n, heads);
    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];

        sheet_words(&p->sheet, p->name[k]);
        sheet_number(&p->sheet, report_run_last(r, "train/seconds"));
        for (size_t i = 0; i < n; i++) {
            double seconds;
            const bool known = report_part_total(r, parts[i], &seconds);

            sheet_number_if(&p->sheet, known, seconds);
        }
    }
    sheet_table_end(&p->sheet);
}

/* ---- stragglers ---- */

typedef struct evenness {
    size_t ranks;
    double median, longest; /* seconds of computing gradients */
    uint64_t slowest;       /* rank */
} evenness;

/* 1 if all ranks have the same.  Pushes stand in where a server has logged no samples. */
static double samples_of(const report_run *r, uint64_t rank)
{
    double samples = 1, share = 0, changes = 0;

    report_run_entry(r, "balance/changes", rank, &changes);
    report_run_entry(r, "balance/samples", rank, &share);
    if (report_run_entry(r, "balance/samples", 0, &samples))
        return share * (double)r->entries_step - changes;
    if (!report_run_entry(r, "server/samples", rank, &samples))
        report_run_entry(r, "server/pushes", rank, &samples);
    return samples;
}

/* Each rank's time is scaled to the mean number of samples. */
static tally_status measure(const report_run *r, evenness *e)
{
    TALLY_SCOPED double *seconds = calloc(r->entry_count + 1, sizeof *seconds);
    double all = 0;

    *e = (evenness){0};
    if (!seconds) return TALLY_FAIL(MEMORY, "no memory to compare ranks");
    for (size_t i = 0; i < r->entry_count; i++) {
        const report_entry *of = &r->entries[i];
        const double samples = samples_of(r, of->index);

        if (strcmp(of->name, report_part_metrics[REPORT_GRADIENT]) != 0 ||
            !isfinite(of->value + samples) || samples < 1)
            continue;
        if (of->value / samples > e->longest) {
            e->longest = of->value / samples;
            e->slowest = of->index;
        }
        seconds[e->ranks++] = of->value / samples;
        all += samples;
    }
    qsort(seconds, e->ranks, sizeof *seconds, tally_compare_doubles);
    const double mean = all / (double)e->ranks;

    e->longest *= mean;
    if (e->ranks)
        e->median = mean * (seconds[(e->ranks - 1) / 2] + seconds[e->ranks / 2]) / 2;
    return TALLY_OK;
}

static tally_status write_stragglers(report_page *p)
{
    static const char *const heads[] = {"run",
                                        "#workers",
                                        "#median compute time (s)",
                                        "#longest compute time (s)",
                                        "#slowest rank",
                                        "#slowest / median"};
    bool begun = false;
    report_set omitted = report_all(p);

    for (size_t k = 0; k < p->count; k++) {
        evenness e;

        TALLY_TRY(measure(&p->runs[k], &e));
        if (e.ranks < 2 || e.median <= 0) continue;
        if (!begun) sheet_part(&p->sheet, "Stragglers");
        if (!begun)
            sheet_table_begin(&p->sheet, false,
                              "Compute times for an equal share of the samples", 6,
                              heads);
        begun = true;
        omitted &= ~report_only(k);
        sheet_words(&p->sheet, p->name[k]);
        sheet_number(&p->sheet, (double)e.ranks);
        sheet_number(&p->sheet, e.median);
        sheet_number(&p->sheet, e.longest);
        sheet_number(&p->sheet, (double)e.slowest);
        sheet_number(&p->sheet, e.longest / e.median);
    }
    if (begun) sheet_table_end(&p->sheet);
    if (begun && omitted)
        sheet_say(&p->sheet, "%s",
                  report_omitted(p, omitted,
                                 "fewer than two workers have logged their time"));
    return TALLY_OK;
}

tally_status report_write_time(report_page *p)
{
    sheet_say(
        &p->sheet,
        "Gradient: forward and backward pass. Encode: compressing and "
        "posting messages. Wait: waiting for the slowest rank's gradient, or for a parameter server. "
        "Wire: data transfer after that. Decode: decompressing and "
        "reducing. Apply: the optimizer step. Exchange: communication that "
        "is not broken down further.");
    TALLY_TRY(draw_runs(p));
    write_runs(p);
    report_write_stages(p);
    TALLY_TRY(write_stragglers(p));
    TALLY_TRY(report_write_ranks(p));
    return report_write_staleness(p);
}
