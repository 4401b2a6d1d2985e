/* page.c — FOLDER/report.html: the best trial, hyperparameter importance, all trials. */

#include "tally/tally.h"

#include "base/file.h"
#include "base/text.h"
#include "optim/search/effects.h"
#include "tools/console/words.h"
#include "tools/report/charts.h"
#include "tools/tune/tune.h"

#include <math.h>
#include <stdlib.h>

enum { HEIGHT = 250 };

typedef struct view {
    const tune_plan *plan;
    const tally_search *search;
    uint64_t validate;
    tally_effect effects[TALLY_RANGES_MOST];
    bool known; /* whether the effects could be estimated */
    report_page page;
} view;

static bool has_loss(const tally_trial *t)
{
    return t->state == TALLY_TRIAL_ENDED && isfinite(t->loss);
}

/* ---- one plot per range ---- */

/* The axis coordinate of a position in [0, 1]: its value, or the index of its choice. */
static double axis_value(const tally_range *r, double place)
{
    char text[TALLY_CHOSEN_MOST];
    double x = 0;

    if (r->count) return fmin(floor(place * r->count), r->count - 1);
    if (r->by_logarithm) return r->low * pow(r->high / r->low, place);
    tally_range_print(r, place, text);
    tally_text_real(text, &x);
    return x;
}

static void add_axes(const view *v, const tally_range *r, tally_strbuf *script)
{
    const tally_search *s = v->search;
    double least = (double)INFINITY, most = 0;

    for (size_t i = 0; i < s->count; i++) {
        if (!has_loss(&s->trials[i])) continue;
        least = fmin(least, s->trials[i].loss);
        most = fmax(most, s->trials[i].loss);
    }
    report_add(
        script,
        "set lmargin at screen 0.16\nset rmargin at screen 0.96\n"
        "set tmargin at screen 0.95\nset bmargin at screen 0.22\n"
        "set xlabel '@0@%s' offset 0, 0.4 tc rgb '#010101'\nset xtics font ',11'\n",
        r->by_logarithm ? " (logarithmic)" : "");
    if (least > 0 && most > 10 * least)
        report_add(script, "set logscale y\nset format y '%%.3g'\n");
    if (r->by_logarithm) report_add(script, "set logscale x\nset format x '%%g'\n");
    if (r->count == 0) {
        report_add(script, "set xrange [%.10g:%.10g]\n", r->low, r->high);
        return;
    }
    report_add(script, "set xrange [-0.5:%.1f]\nset xtics (", r->count - 0.5);
    for (int i = 0; i < r->count; i++)
        report_add(script, "%s'@%d@' %d", i ? ", " : "", i + 1, i);
    report_add(script, ")\n");
}

static void add_points(const view *v, size_t d, tally_strbuf *script)
{
    const tally_range *r = &v->search->ranges[d];

    report_add(script, "$trials << EOD\n");
    for (size_t i = 0; i < v->search->count; i++) {
        const tally_trial *t = &v->search->trials[i];

        if (has_loss(t))
            report_add(script, "%.10g %.10g\n", axis_value(r, t->at[d]),
                       plot_value(t->loss));
    }
    report_add(script, "EOD\n$expected << EOD\n");
    for (int i = 0; i < TALLY_EFFECT_PLACES; i++)
        report_add(script, "%.10g %.10g\n",
                   axis_value(r, (double)i / (TALLY_EFFECT_PLACES - 1)),
                   plot_value(v->effects[d].loss[i]));
    report_add(script,
               "EOD\nplot $expected with %s lc rgb '%s', "
               "$trials with points pt 7 ps 0.5 lc rgb '%s'\n",
               r->count ? "points pt 2 ps 1.5" : "lines lw 2",
               plot_colour(PLOT_RUN + 1), plot_colour(PLOT_RUN));
}

static tally_status draw(view *v, size_t d)
{
    const tally_range *r = &v->search->ranges[d];
    const char *words[TALLY_CHOSEN_MOST];
    char texts[TALLY_CHOSEN_MOST][TALLY_CHOSEN_MOST];
    report_plot plot = {.title = r->name, .words = words, .height = HEIGHT};

    words[0] = r->name;
    for (int i = 0; i < r->count && i + 1 < TALLY_CHOSEN_MOST; i++) {
        tally_range_print(r, (i + 0.5) / r->count, texts[i]);
        words[i + 1] = texts[i];
    }
    add_axes(v, r, &plot.script);
    add_points(v, d, &plot.script);
    report_add(&plot.description,
               "Validation loss against %s. Each dot is a trial; the line is the "
               "expected loss, averaged over the other hyperparameters.",
               r->name);
    return report_draw(&v->page, &plot, r->name, "");
}

/* ---- sections ---- */

static void write_best(view *v, const tally_trial *best)
{
    report_sheet *s = &v->page.sheet;
    tally_strbuf command = {0};
    char text[64];

    sheet_section(s, "best", "Best trial");
    sheet_facts_begin(s);
    snprintf(text, sizeof text, "%.4g", best->loss);
    sheet_fact(s, "Validation loss", text);
    snprintf(text, sizeof text, "%.2f %%", 100 * best->accuracy);
    if (!isnan(best->accuracy)) sheet_fact(s, "Validation accuracy", text);
    snprintf(text, sizeof text, "%zu", (size_t)(best - v->search->trials) + 1);
    sheet_fact(s, "Trial", text);
    sheet_facts_end(s);
    tune_settings_command(v->plan, best->at, v->validate, &command);
    sheet_code_begin(s);
    if (command.at) sheet_code_word(s, command.at);
    sheet_code_end(s);
    tally_strbuf_close(&command);
}

static tally_status write_effects(view *v)
{
    static const char *const heads[] = {"hyperparameter", "#importance", "best value",
                                        NULL};
    const tally_trial *best = tally_search_best(v->search);
    report_sheet *s = &v->page.sheet;
    char text[TALLY_CHOSEN_MOST];

    sheet_section(s, "mattered", "Hyperparameter importance");
    if (!v->known) {
        sheet_say(s, "Too few trials have finished, or their losses are all equal.");
        return TALLY_OK;
    }
    sheet_say(s, "Importance is the share of the variation in loss that a "
                 "hyperparameter explains on its own, in a model fitted to all "
                 "trials. The remainder is due to interactions.");
    sheet_table_begin(s, false, "Hyperparameters", 3, heads);
    for (size_t d = 0; d < v->search->range_count; d++) {
        tally_range_print(&v->search->ranges[d], best->at[d], text);
        sheet_words(s, v->search->ranges[d].name);
        sheet_percent(s, v->effects[d].share);
        sheet_words(s, text);
    }
    sheet_table_end(s);
    if (!v->page.draws) return TALLY_OK;
    sheet_pictures_begin(s);
    for (size_t d = 0; d < v->search->range_count; d++)
        TALLY_TRY(draw(v, d));
    sheet_pictures_end(s);
    return TALLY_OK;
}

static int by_loss(const void *a, const void *b)
{
    const tally_trial *x = *(const tally_trial *const *)a,
                      *y = *(const tally_trial *const *)b;

    if (x->loss != y->loss) return x->loss > y->loss ? 1 : -1;
    return (x > y) - (x < y);
}

static void write_trial(view *v, const tally_trial *t)
{
    report_sheet *s = &v->page.sheet;
    char text[TALLY_CHOSEN_MOST];

    snprintf(text, sizeof text, "%zu", (size_t)(t - v->search->trials) + 1);
    sheet_words(s, text);
    for (size_t d = 0; d < v->search->range_count; d++) {
        tally_range_print(&v->search->ranges[d], t->at[d], text);
        sheet_words(s, text);
    }
    if (isfinite(t->loss))
        sheet_number(s, t->loss);
    else
        sheet_no_cell(s);
    if (isfinite(t->loss) && !isnan(t->accuracy))
        sheet_percent(s, t->accuracy);
    else
        sheet_no_cell(s);
    sheet_number(s, t->seconds);
    if (t->cut)
        snprintf(text, sizeof text, "pruned after epoch %llu",
                 (unsigned long long)t->epochs);
    sheet_words(s, t->cut ? text : t->why[0] ? t->why : "completed");
}

static tally_status write_trials(view *v)
{
    const tally_search *s = v->search;
    const tally_trial **sorted = calloc(s->count, sizeof *sorted);
    const char *heads[TALLY_RANGES_MOST + 6];
    size_t n = 0, columns = 0;

    if (!sorted) return TALLY_FAIL(MEMORY, "no memory for %zu trials", s->count);
    for (size_t i = 0; i < s->count; i++)
        if (s->trials[i].state == TALLY_TRIAL_ENDED) sorted[n++] = &s->trials[i];
    qsort(sorted, n, sizeof *sorted, by_loss);
    heads[columns++] = "trial";
    for (size_t d = 0; d < s->range_count; d++)
        heads[columns++] = s->ranges[d].name;
    heads[columns++] = "#loss";
    heads[columns++] = "#accuracy";
    heads[columns++] = "#seconds";
    heads[columns++] = "status";
    sheet_section(&v->page.sheet, "trials", "Trials");
    sheet_table_begin(&v->page.sheet, false, "Trials, best first", columns, heads);
    for (size_t i = 0; i < n; i++)
        write_trial(v, sorted[i]);
    sheet_table_end(&v->page.sheet);
    free(sorted);
    return TALLY_OK;
}

static tally_status write_sheet(view *v, const tally_trial *best)
{
    static const sheet_link links[] = {
        {"best",     "Best trial"               },
        {"mattered", "Hyperparameter importance"},
        {"trials",   "Trials"                   },
        {NULL,       NULL                       }
    };
    report_sheet *s = &v->page.sheet;

    sheet_begin(s, "Tally tune");
    sheet_contents(s, links);
    write_best(v, best);
    TALLY_TRY(write_effects(v));
    TALLY_TRY(write_trials(v));
    sheet_end(s, "Written by tally " TALLY_VERSION ".");
    return tally_strbuf_status(&s->text);
}

/* "Hyperparameter importance: lr 81 %, batch-size 6 %" */
static void print_importance(const view *v, FILE *to)
{
    tally_strbuf line = {0};

    for (size_t d = 0; v->known && d < v->search->range_count; d++)
        report_add(&line, "%s %s %.0f %%", d ? "," : "", v->search->ranges[d].name,
                   100 * v->effects[d].share);
    if (line.at) cli_say(to, "Hyperparameter importance:", line.at);
    tally_strbuf_close(&line);
}

tally_status tune_page_write(const tune_plan *plan, const tally_search *s,
                             uint64_t validate, FILE *to)
{
    view *v = calloc(1, sizeof *v);
    char path[TALLY_PATH_MOST];

    if (!v) return TALLY_FAIL(MEMORY, "no memory for the page");
    *v = (view){.plan = plan, .search = s, .validate = validate};
    tally_status status = tally_effects_find(s, v->effects, &v->known);
    if (!status && to) print_importance(v, to);
    if (!status && plan->out) {
        v->page.draws = report_plot_try() == TALLY_OK;
        tally_error_clear();
        status = write_sheet(v, tally_search_best(s));
        if (!status) status = tally_path(path, "%s/report.html", plan->out);
        if (!status)
            status =
                tally_file_replace(path, v->page.sheet.text.at, v->page.sheet.text.n);
        if (!status && to) cli_say(to, "The report is in ", path);
    }
    tally_strbuf_close(&v->page.sheet.text);
    free(v);
    return status;
}
