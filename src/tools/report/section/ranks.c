/* ranks.c — every rank of each run: where its time went, and how much it sent.
 *
 * Ranks from RANKS_MOST on, which no run has, are left out. */

#include "base/scalar.h"
#include "tools/report/annotations.h"
#include "tools/report/page.h"

#include <stdlib.h>
#include <string.h>

enum { RANKS_DRAWN = 16, RANKS_MOST = 1 << 16, COLUMNS = REPORT_PARTS + 3 };

/* What the metrics hold of a rank, beside the parts of its steps. */
static const char *const others[] = {"server/pushes", "exchange/bytes_sent",
                                     "exchange/bytes_away"};

static const char *column(size_t i)
{
    return i < REPORT_PARTS ? report_part_metrics[i] : others[i - REPORT_PARTS];
}

/* Whether a rank told something at the end. */
static bool told(const report_run *r, uint64_t rank)
{
    double value;

    for (size_t i = 0; i < COLUMNS; i++)
        if (report_run_entry(r, column(i), rank, &value)) return true;
    return false;
}

static uint64_t ranks_of(const report_run *r)
{
    uint64_t ranks = 0;

    for (size_t i = 0; i < r->entry_count; i++)
        for (size_t c = 0; c < COLUMNS; c++)
            if (r->entries[i].index >= ranks && r->entries[i].index < RANKS_MOST &&
                strcmp(r->entries[i].name, column(c)) == 0)
                ranks = r->entries[i].index + 1;
    return ranks;
}

/* ---- pictures ---- */

/* The ranks of a picture: those that told something; of more than RANKS_DRAWN those
 * that computed longest, for whom the others wait. */
typedef struct crew {
    const report_run *run;
    uint64_t rank[RANKS_DRAWN];
    const char *labels[RANKS_DRAWN];
    size_t count;
    const char *title; /* of the run */
    const char *note;  /* for captions, if ranks are left out */
} crew;

typedef struct worker {
    uint64_t rank;
    double seconds; /* of computing gradients */
} worker;

static int by_rank(const void *a, const void *b)
{
    const worker *x = a, *y = b;

    return (x->rank > y->rank) - (x->rank < y->rank);
}

static int by_seconds(const void *a, const void *b)
{
    const worker *x = a, *y = b;
    int order = tally_compare_doubles(&y->seconds, &x->seconds);

    return order ? order : by_rank(a, b);
}

static tally_status gather(report_page *p, crew *c, const report_run *r)
{
    uint64_t ranks = ranks_of(r);
    worker *workers = tally_arena_allocate(&p->memory, ranks, sizeof *workers);
    size_t n = 0;

    TALLY_TRY(tally_arena_check(&p->memory, "a comparison of ranks"));
    for (uint64_t rank = 0; rank < ranks; rank++) {
        double seconds[REPORT_PARTS];

        if (!told(r, rank)) continue;
        report_parts_of_rank(r, rank, seconds);
        workers[n++] = (worker){rank, seconds[REPORT_GRADIENT]};
    }
    *c = (crew){.run = r, .count = tally_min(n, RANKS_DRAWN)};
    c->note = n > RANKS_DRAWN ? " (the 16 slowest)" : "";
    qsort(workers, n, sizeof *workers, by_seconds);
    qsort(workers, c->count, sizeof *workers, by_rank);
    for (size_t i = 0; i < c->count; i++) {
        c->rank[i] = workers[i].rank;
        c->labels[i] = report_format(p, "rank %llu", (unsigned long long)c->rank[i]);
    }
    return TALLY_OK;
}

static tally_status draw_seconds(report_page *p, const crew *c, const char *of)
{
    double value[RANKS_DRAWN * REPORT_PARTS];
    const plot_caption caption = {
        report_format(p, "rank-time %s", of),
        report_format(p, "%s: total time by rank%s", c->title, c->note)};
    const char *axis = report_is_simulated(c->run) ? "simulated seconds of all steps"
                                                   : "seconds of all steps";
    plot_bars bars = {caption,
                      axis,
                      "rank",
                      "phase",
                      "seconds",
                      .rows = c->count,
                      .labels = c->labels,
                      .value = value};

    for (size_t row = 0; row < c->count; row++)
        report_parts_of_rank(c->run, c->rank[row], &value[row * REPORT_PARTS]);
    return report_draw_parts(p, &bars);
}

static tally_status draw_bytes(report_page *p, const crew *c, const char *of,
                               size_t colour)
{
    double value[RANKS_DRAWN] = {0}, sum = 0;
    size_t colors[RANKS_DRAWN];
    const plot_caption caption = {
        report_format(p, "rank-bytes %s", of),
        report_format(p, "%s: megabytes sent, by rank%s", c->title, c->note)};
    plot_bars bars = {caption,          "gradient megabytes sent in all steps",
                      "rank",           NULL,
                      "megabytes",      .rows = c->count,
                      .parts = 1,       .labels = c->labels,
                      .colors = colors, .value = value};

    for (size_t row = 0; row < c->count; row++) {
        report_run_entry(c->run, "exchange/bytes_sent", c->rank[row], &value[row]);
        sum += value[row] /= 1e6;
        colors[row] = colour;
    }
    return sum > 0 ? report_draw_bars(p, &bars) : TALLY_OK;
}

static tally_status draw_run(report_page *p, size_t k)
{
    crew c;

    TALLY_TRY(gather(p, &c, &p->runs[k]));
    c.title = report_with_used_ranks(p, k, p->name[k]);
    TALLY_TRY(draw_seconds(p, &c, p->name[k]));
    return draw_bytes(p, &c, p->name[k], p->style[k].color);
}

/* ---- tables ---- */

static void write_ranks(report_page *p, const report_run *r, const char *label)
{
    const char *columns[COLUMNS], *heads[1 + COLUMNS] = {"rank"};
    size_t n = 0;
    uint64_t ranks = ranks_of(r);

    for (size_t i = 0; i < COLUMNS; i++) {
        if (!report_run_has_entries(r, column(i))) continue;
        columns[n++] = column(i);
        heads[n] = report_format(p, "#%s", column(i));
    }
    sheet_table_begin(&p->sheet, true, report_format(p, "Ranks of %s", label), 1 + n,
                      heads);
    for (uint64_t rank = 0; rank < ranks; rank++) {
        if (!told(r, rank)) continue;
        sheet_words(&p->sheet, report_format(p, "%llu", (unsigned long long)rank));
        for (size_t i = 0; i < n; i++) {
            double value = 0;
            bool known = report_run_entry(r, columns[i], rank, &value);

            sheet_number_if(&p->sheet, known, value);
        }
    }
    sheet_table_end(&p->sheet);
}

tally_status report_write_ranks(report_page *p)
{
    bool any = false;

    for (size_t k = 0; k < p->count; k++)
        any = any || ranks_of(&p->runs[k]) > 1;
    if (!any) return TALLY_OK;
    sheet_part(&p->sheet, "Per rank");
    if (report_draws(p) && p->count > REPORT_DRAWN_MOST)
        sheet_say(&p->sheet, "Too many runs to plot; see the tables.");
    else if (report_draws(p)) {
        for (size_t k = 0; k < p->count; k++)
            if (ranks_of(&p->runs[k]) > 1) TALLY_TRY(draw_run(p, k));
    }
    for (size_t k = 0; k < p->count; k++)
        if (ranks_of(&p->runs[k]) > 1) write_ranks(p, &p->runs[k], p->name[k]);
    return TALLY_OK;
}
