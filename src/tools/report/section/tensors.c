/* tensors.c — bytes by tensor and link, from the ledger of a run; where there is none,
 * in proportion to the weights. */

#include "tools/report/page.h"

#include <math.h>
#include <stdio.h>

enum { DRAWN = 24 };

static double weights_of(const report_run *r)
{
    double sum = 0;

    for (size_t i = 0; i < r->tensor_count; i++)
        sum += (double)r->tensors[i].weights;
    return sum;
}

/* ---- with a ledger ---- */

static const char ledger_metric[] = "ledger/same_node/sent"; /* every ledger has it */
static const char *const links[] = {"same_node", "other_node"};
static const char *const link_names[] = {"same node", "other node"};
static const size_t link_colours[] = {PLOT_PART, PLOT_PART + 3};

enum { LINKS = sizeof links / sizeof *links };

static bool has_ledger(const report_run *r)
{
    return report_run_has_entries(r, ledger_metric);
}

static double entry_of(const report_run *r, size_t link, const char *figure, size_t t)
{
    char name[64];
    double value;

    snprintf(name, sizeof name, "ledger/%s/%s", links[link], figure);
    return report_run_entry(r, name, t, &value) ? value : 0;
}

/* One rank has a ledger of zeros. */
static bool has_bytes(const report_run *r)
{
    for (size_t i = 0; i < r->tensor_count; i++)
        for (size_t k = 0; k < LINKS; k++)
            if (entry_of(r, k, "predicted", i) + entry_of(r, k, "sent", i) > 0)
                return true;
    return false;
}

static tally_status draw_ledger(report_page *p, const report_run *r, const char *label)
{
    const char *labels[DRAWN];
    double value[DRAWN * LINKS], sum = 0;
    const plot_caption caption = {
        report_format(p, "tensor-bytes %s", label),
        report_format(p, "%s: megabytes by tensor and link%s", label,
                      r->tensor_count > DRAWN ? " (the first 24)" : "")};
    plot_bars bars = {caption,
                      "gradient megabytes sent by all ranks in all steps",
                      "tensor",
                      "link",
                      "megabytes",
                      .parts = LINKS,
                      .labels = labels,
                      .names = link_names,
                      .colors = link_colours,
                      .value = value};

    for (size_t i = 0; i < r->tensor_count && i < DRAWN; i++, bars.rows++) {
        labels[i] = r->tensors[i].name;
        for (size_t k = 0; k < LINKS; k++)
            sum += value[i * LINKS + k] = entry_of(r, k, "sent", i) / 1e6;
    }
    return sum > 0 ? report_draw_bars(p, &bars) : TALLY_OK;
}

static void write_ledger(report_page *p, const report_run *r, const char *label)
{
    static const char *const heads[] = {"tensor",   "link",       "#logical",
                                        "#encoded", "#predicted", "#sent"};
    static const char *const figures[] = {"logical", "encoded", "predicted", "sent"};

    sheet_table_begin(&p->sheet, true, report_format(p, "Ledger of %s", label), 6,
                      heads);
    for (size_t i = 0; i < r->tensor_count; i++)
        for (size_t k = 0; k < LINKS; k++) {
            if (entry_of(r, k, "predicted", i) + entry_of(r, k, "sent", i) <= 0)
                continue;
            sheet_words(&p->sheet, r->tensors[i].name);
            sheet_words(&p->sheet, link_names[k]);
            for (size_t f = 0; f < sizeof figures / sizeof *figures; f++)
                sheet_number(&p->sheet, entry_of(r, k, figures[f], i));
        }
    sheet_table_end(&p->sheet);
}

/* ---- without ---- */

static tally_status draw_shares(report_page *p, size_t run)
{
    const report_run *r = &p->runs[run];
    const char *labels[DRAWN];
    double value[DRAWN], all = weights_of(r);
    size_t colors[DRAWN];
    const plot_caption caption = {
        report_format(p, "tensor-weights %s", p->name[run]),
        report_format(p, "%s: percent of the weights, by tensor%s", p->name[run],
                      r->tensor_count > DRAWN ? " (the first 24)" : "")};
    plot_bars bars = {caption,          "percent of the weights",
                      "tensor",         NULL,
                      "percent",        .parts = 1,
                      .labels = labels, .colors = colors,
                      .value = value};

    for (size_t i = 0; i < r->tensor_count && i < DRAWN; i++) {
        labels[i] = r->tensors[i].name;
        value[i] = 100 * (double)r->tensors[i].weights / all;
        colors[bars.rows++] = p->style[run].color;
    }
    return all > 0 ? report_draw_bars(p, &bars) : TALLY_OK;
}

static void write_shares(report_page *p, const report_run *r, const char *label)
{
    static const char *const heads[] = {"tensor", "shape", "#weights",
                                        "#percent of the weights",
                                        "#estimated bytes/step"};
    double bytes = report_run_per_step(r, REPORT_ALL_BYTES), all = weights_of(r);
    bool estimates = !has_ledger(r);

    sheet_table_begin(&p->sheet, true, report_format(p, "Tensors of %s", label),
                      estimates ? 5 : 4, heads);
    for (size_t i = 0; i < r->tensor_count; i++) {
        double share = all > 0 ? (double)r->tensors[i].weights / all : 0;

        sheet_words(&p->sheet, r->tensors[i].name);
        sheet_words(&p->sheet, r->tensors[i].shape);
        sheet_number(&p->sheet, (double)r->tensors[i].weights);
        sheet_number(&p->sheet, 100 * share);
        if (estimates) sheet_number_if(&p->sheet, !isnan(bytes), bytes * share);
    }
    sheet_table_end(&p->sheet);
}

/* The pictures of all runs. */
static tally_status draw(report_page *p)
{
    if (!report_draws(p)) return TALLY_OK;
    if (p->count > REPORT_DRAWN_MOST) {
        sheet_say(&p->sheet, "Too many runs to plot; see the tables.");
        return TALLY_OK;
    }
    for (size_t k = 0; k < p->count; k++)
        TALLY_TRY(has_ledger(&p->runs[k]) ? draw_ledger(p, &p->runs[k], p->name[k])
                                          : draw_shares(p, k));
    return TALLY_OK;
}

tally_status report_write_tensors(report_page *p)
{
    report_sheet *s = &p->sheet;

    sheet_say(s,
              "The ledger counts the bytes that all ranks sent for each tensor, "
              "within a host and between hosts, over all steps of processes that "
              "exited normally. Logical: size in memory. Encoded: size after "
              "compression. Predicted: what the exchange expected to send. Sent: "
              "what was counted. For a run without a ledger (another trainer, or "
              "an unfinished run), the bytes per step of all ranks are divided in "
              "proportion to tensor size. Traffic per pair of ranks is not recorded.");
    for (size_t k = 0; k < p->count; k++)
        if (*p->runs[k].note)
            sheet_say(s, "%s has no tensors: %s.", p->name[k], p->runs[k].note);
    TALLY_TRY(draw(p));
    for (size_t k = 0; k < p->count; k++) {
        if (!p->runs[k].tensor_count) continue;
        if (has_bytes(&p->runs[k])) write_ledger(p, &p->runs[k], p->name[k]);
        write_shares(p, &p->runs[k], p->name[k]);
    }
    return TALLY_OK;
}
