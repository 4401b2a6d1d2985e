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

static tally_status draw(view *v, size_t d)
{
    const tally_search *s = v->search;
    const tally_range *r = &s->ranges[d];
    const char *choices[TALLY_CHOSEN_MOST];
    char texts[TALLY_CHOSEN_MOST][TALLY_CHOSEN_MOST];
    double places[TALLY_EFFECT_PLACES];
    double *x = tally_arena_allocate(&v->page.memory, s->count, sizeof *x),
           *y = tally_arena_allocate(&v->page.memory, s->count, sizeof *y);
    plot_series series[2];
    plot_chart c = {.name_column = "series", .count = 2, .series = series};

    series[0] = (plot_series){
        "expected", "expected loss, averaged over the other hyperparameters",
        .count = TALLY_EFFECT_PLACES, .x = places, .y = v->effects[d].loss};
    series[0].style =
        (plot_style){PLOT_PART + 2, 0, r->count ? PLOT_CROSSES : PLOT_SOLID};
    series[1] = (plot_series){"trials", "trial", .x = x, .y = y};
    series[1].style = (plot_style){PLOT_PART, 0, PLOT_POINTS};
    c.caption = (plot_caption){r->name, r->name};
    c.x = (plot_axis){r->name, r->name, .is_logarithmic = r->by_logarithm,
                      .categories = choices};
    c.y = (plot_axis){"validation loss", "loss", .may_be_logarithmic = true};
    TALLY_TRY(tally_arena_check(&v->page.memory, "%zu trials", s->count));
    for (int i = 0; i < r->count && i < TALLY_CHOSEN_MOST; i++) {
        tally_range_print(r, (i + 0.5) / r->count, texts[i]);
        choices[c.x.category_count++] = texts[i];
    }
    for (int i = 0; i < TALLY_EFFECT_PLACES; i++)
        places[i] = axis_value(r, (double)i / (TALLY_EFFECT_PLACES - 1));
    for (const tally_trial *t = s->trials; t < s->trials + s->count; t++) {
        if (!has_loss(t)) continue;
        x[series[1].count] = axis_value(r, t->at[d]);
        y[series[1].count++] = t->loss;
    }
    return report_draw_chart(&v->page, &c);
}

/* ---- sections ---- */

static void write_best(view *v, const tally_trial *best)
{
    report_page *p = &v->page;
    report_sheet *s = &p->sheet;
    TALLY_SCOPED_STRBUF command = {0};

    sheet_section(s, "best", "Best trial", false);
    sheet_fact(s, "Validation loss", report_format(p, "%.4g", best->loss));
    if (!isnan(best->accuracy))
        sheet_fact(s, "Validation accuracy",
                   report_format(p, "%.2f %%", 100 * best->accuracy));
    sheet_fact(s, "Trial", report_format(p, "%td", best - v->search->trials + 1));
    tune_settings_command(v->plan, best->at, v->validate, &command);
    sheet_code_begin(s);
    if (command.at) sheet_code_word(s, command.at);
    sheet_code_end(s);
}

static tally_status write_effects(view *v)
{
    static const char *const heads[] = {"hyperparameter", "#importance", "best value"};
    const tally_trial *best = tally_search_best(v->search);
    report_sheet *s = &v->page.sheet;
    char text[TALLY_CHOSEN_MOST];

    sheet_section(s, "mattered", "Hyperparameter importance", false);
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
    for (size_t d = 0; d < v->search->range_count; d++)
        TALLY_TRY(draw(v, d));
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
    sheet_number_if(s, isfinite(t->loss), t->loss);
    sheet_percent_if(s, isfinite(t->loss) && !isnan(t->accuracy), t->accuracy);
    sheet_number(s, t->seconds);
    if (t->cut)
        snprintf(text, sizeof text, "pruned after epoch %llu",
                 (unsigned long long)t->epochs);
    sheet_words(s, t->cut ? text : t->why[0] ? t->why : "completed");
}

static tally_status write_trials(view *v)
{
    const tally_search *s = v->search;
    TALLY_SCOPED const tally_trial **sorted = tally_allocate(s->count, sizeof *sorted);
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
    sheet_section(&v->page.sheet, "trials", "Trials", false);
    sheet_table_begin(&v->page.sheet, false, "Trials, best first", columns, heads);
    for (size_t i = 0; i < n; i++)
        write_trial(v, sorted[i]);
    sheet_table_end(&v->page.sheet);
    return TALLY_OK;
}

static tally_status write_page(view *v, FILE *to)
{
    char path[TALLY_PATH_MOST];
    report_sheet *s = &v->page.sheet;

    sheet_begin(s, "Tally tune");
    write_best(v, tally_search_best(v->search));
    TALLY_TRY(write_effects(v));
    TALLY_TRY(write_trials(v));
    sheet_end(s, "Written by tally " TALLY_VERSION ".");
    TALLY_TRY(tally_arena_check(&v->page.memory, "the page"));
    TALLY_TRY(tally_strbuf_status(&s->text));
    TALLY_TRY(tally_path(path, "%s/report.html", v->plan->out));
    TALLY_TRY(tally_file_replace(path, s->text.at, s->text.n));
    if (to) cli_say(to, "The report is in ", path);
    return TALLY_OK;
}

/* "Hyperparameter importance: lr 81 %, batch-size 6 %" */
static void print_importance(const view *v, FILE *to)
{
    TALLY_SCOPED_STRBUF line = {0};

    for (size_t d = 0; v->known && d < v->search->range_count; d++)
        report_add(&line, "%s %s %.0f %%", d ? "," : "", v->search->ranges[d].name,
                   100 * v->effects[d].share);
    if (line.at) cli_say(to, "Hyperparameter importance:", line.at);
}

tally_status tune_page_write(const tune_plan *plan, const tally_search *s,
                             uint64_t validate, FILE *to)
{
    view v = {.plan = plan, .search = s, .validate = validate};

    TALLY_TRY(tally_effects_find(s, v.effects, &v.known));
    if (to) print_importance(&v, to);
    const tally_status status = plan->out ? write_page(&v, to) : TALLY_OK;

    report_page_close(&v.page);
    return status;
}
