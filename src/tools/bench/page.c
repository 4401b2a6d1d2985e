/* page.c — the result of `tally bench train` as an HTML page, made from its JSON. */

#include "tools/bench/page.h"

#include "tally/tally.h"

#include "base/file.h"
#include "data/io/file_name.h"
#include "tools/bench/ranking.h"
#include "tools/report/charts.h"

#include <errno.h>
#include <libgen.h>
#include <math.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_FIELDS = 8 };

typedef struct page {
    report_page report;
    const json_t *result, *rows;
    const bench_call *call;
    bool has_target, by_loss;
} page;

/* A number of each row.  A list of them ends with a NULL key. */
typedef struct field {
    const char *key, *title;
} field;

typedef struct chart {
    const char *title, *unit;
    double scale;
    size_t first_color;
    const field *parts;
} chart;

static double number_of(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);

    return json_is_number(value) ? json_number_value(value) : (double)NAN;
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? text : "";
}

/* ---- tables and charts ---- */

static void write_table(page *p, const char *caption, bool folded, const field *fields)
{
    report_sheet *s = &p->report.sheet;
    const char *heads[1 + MAX_FIELDS] = {"Strategy"};
    size_t count = 1;

    for (const field *f = fields; f->key; f++)
        heads[count++] = report_format(&p->report, "#%s", f->title);
    sheet_table_begin(s, folded, caption, count, heads);
    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);

        sheet_words(s, text_of(row, "strategy"));
        for (const field *f = fields; f->key; f++) {
            const double x = number_of(row, f->key);

            sheet_number_if(s, isfinite(x), x < 1e-9 ? 0 : x); /* clocks round */
        }
    }
    sheet_table_end(s);
}

/* A strategy without a value has no bar. */
static tally_status draw(page *p, const chart *c)
{
    const char *labels[BENCH_STRATEGIES_MOST], *names[MAX_FIELDS];
    double values[BENCH_STRATEGIES_MOST * MAX_FIELDS];
    size_t colors[MAX_FIELDS];
    report_bars bars = {.title = c->title,
                        .axis = c->unit,
                        .labels = labels,
                        .names = names,
                        .colours = colors,
                        .value = values};

    for (; c->parts[bars.parts].key; bars.parts++) {
        names[bars.parts] = c->parts[bars.parts].title;
        colors[bars.parts] = c->first_color + bars.parts;
    }
    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);

        if (isnan(number_of(row, c->parts->key))) continue;
        for (size_t k = 0; k < bars.parts; k++)
            values[bars.rows * bars.parts + k] =
                c->scale * number_of(row, c->parts[k].key);
        labels[bars.rows++] = text_of(row, "strategy");
    }
    if (!p->report.draws || !bars.rows) return TALLY_OK;
    if (bars.parts > 1) sheet_legend(&p->report.sheet, bars.parts, colors, names);
    sheet_pictures_begin(&p->report.sheet);
    TALLY_TRY(report_draw_bars(&p->report, &bars, c->title));
    sheet_pictures_end(&p->report.sheet);
    return TALLY_OK;
}

static tally_status draw_with_table(page *p, const chart *c, const char *caption,
                                    const field *fields)
{
    TALLY_TRY(draw(p, c));
    sheet_tables_begin(&p->report.sheet);
    write_table(p, caption, true, fields);
    sheet_tables_end(&p->report.sheet);
    return TALLY_OK;
}

/* ---- sections ---- */

static tally_status write_ranking(page *p)
{
    static const field by_speed[] = {
        {"samples_per_s", "Samples per second"     },
        {"step_ms",       "Milliseconds per step"  },
        {"bytes_sent",    "Bytes per rank and step"},
        {NULL,            NULL                     }
    };
    const char *metric = p->by_loss ? "loss" : "accuracy";
    const field by_target[] = {
        {"reached",      "Runs that reached it"          },
        {"target_s",     "Seconds"                       },
        {"target_bytes", "Bytes per rank"                },
        {"target_steps", "Steps"                         },
        {metric,         p->by_loss ? "Loss" : "Accuracy"},
        {NULL,           NULL                            }
    };
    report_sheet *s = &p->report.sheet;

    sheet_say(
        s,
        "Ranks: %.0f. Hosts: %.0f. Runs per strategy, each with its own seed: %.0f.%s",
        number_of(p->result, "ranks"), number_of(p->result, "nodes"),
        number_of(p->result, "rounds"),
        json_is_true(json_object_get(p->result, "simulated")) ? " Times are simulated."
                                                              : "");
    if (p->has_target)
        sheet_say(
            s,
            "The target is a %s %s of %g. A strategy has a time only if most of its runs reached it.",
            text_of(p->result, "target_rows"), metric,
            number_of(p->result, p->by_loss ? "target_loss" : "target"));
    else
        sheet_say(
            s,
            "Throughput ignores convergence; --target ranks by the time to an accuracy.");
    write_table(p, "Medians, the fastest strategy first", false,
                p->has_target ? by_target : by_speed);
    return TALLY_OK;
}

static tally_status write_time(page *p)
{
    const field spread[] = {
        {p->has_target ? "target_s" : "step_ms",             "Median" },
        {p->has_target ? "target_least_s" : "step_least_ms", "Minimum"},
        {p->has_target ? "target_most_s" : "step_most_ms",   "Maximum"},
        {NULL,                                               NULL     }
    };
    const field median[2] = {spread[0]};
    const chart c = {p->has_target ? "Seconds to the target" : "Milliseconds per step",
                     p->has_target ? "seconds" : "milliseconds", 1, PLOT_RUN, median};

    return draw_with_table(p, &c, c.title, spread);
}

static tally_status write_bytes(page *p)
{
    field purposes[BENCH_PURPOSES + 1] = {0};
    const chart c = {
        p->has_target ? "Bytes per rank to the target" : "Bytes per rank and step",
        p->has_target ? "MB" : "kB", p->has_target ? 1e-6 : 1e-3, PLOT_RUN, purposes};

    for (int k = 0; k < BENCH_PURPOSES; k++)
        purposes[k] = (field){bench_purpose_key(k, p->has_target),
                              comm_purpose_name((comm_purpose)k)};
    sheet_say(
        &p->report.sheet,
        "Gradients include weights and activations; statistics are those of batch normalization. "
        "The ranking shows the sum of these two.");
    return draw_with_table(p, &c, c.title, purposes);
}

static tally_status write_phases(page *p)
{
    static const field phases[] = {
        {"compute_ms", "compute"},
        {"encode_ms",  "encode" },
        {"wait_ms",    "wait"   },
        {"wire_ms",    "wire"   },
        {"decode_ms",  "decode" },
        {"apply_ms",   "apply"  },
        {NULL,         NULL     }
    };
    static const chart c = {"Milliseconds per phase", "milliseconds", 1, PLOT_PART,
                            phases};

    sheet_say(
        &p->report.sheet,
        "A step of ADMM covers the whole training set. For ADMM and the parameter server, "
        "waiting includes the transfer.");
    return draw_with_table(p, &c, c.title, phases);
}

static tally_status write_failures(page *p)
{
    static const char *const heads[] = {"Strategy", "Outcome", "Reason"};
    const json_t *failed = json_object_get(p->result, "failed");
    report_sheet *s = &p->report.sheet;

    if (json_array_size(failed) == 0) {
        sheet_say(s, "No strategy was refused or diverged.");
        return TALLY_OK;
    }
    sheet_table_begin(s, false, "Strategies without a result", 3, heads);
    for (size_t i = 0; i < json_array_size(failed); i++) {
        sheet_words(s, text_of(json_array_get(failed, i), "strategy"));
        sheet_words(s, text_of(json_array_get(failed, i), "outcome"));
        sheet_words(s, text_of(json_array_get(failed, i), "reason"));
    }
    sheet_table_end(s);
    return TALLY_OK;
}

static tally_status write_command(page *p)
{
    report_sheet *s = &p->report.sheet;

    sheet_code_begin(s);
    sheet_code_word(s, "tally");
    sheet_code_word(s, "bench");
    sheet_code_word(s, "train");
    for (int i = 0; i < p->call->count; i++) {
        TALLY_SCOPED_STRBUF quoted = {0};

        report_add_word(&quoted, p->call->words[i]);
        TALLY_TRY(tally_strbuf_status(&quoted));
        sheet_code_word(s, quoted.at);
    }
    sheet_code_end(s);
    return TALLY_OK;
}

static const struct {
    const char *id, *title;
    tally_status (*write)(page *p);
} sections[] = {
    {"ranking",  "Ranking",          write_ranking },
    {"time",     "Time",             write_time    },
    {"bytes",    "Bytes",            write_bytes   },
    {"phases",   "Phases of a step", write_phases  },
    {"failures", "Failures",         write_failures},
    {"command",  "Command",          write_command },
};

enum { SECTIONS = sizeof sections / sizeof *sections };

static tally_status write_page(page *p, const char *path)
{
    report_sheet *s = &p->report.sheet;
    sheet_link links[SECTIONS + 1] = {0};

    for (size_t i = 0; i < SECTIONS; i++)
        links[i] = (sheet_link){sections[i].id, sections[i].title};
    sheet_begin(s, "Tally benchmark: the cost of each strategy");
    sheet_contents(s, links);
    p->report.draws = report_plot_try() == TALLY_OK;
    if (!p->report.draws)
        sheet_say(s, "This page has no plots: %s.", tally_error_sentence());
    for (size_t i = 0; i < SECTIONS; i++) {
        sheet_section(s, sections[i].id, sections[i].title);
        TALLY_TRY(sections[i].write(p));
    }
    sheet_end(s, "Written by tally " TALLY_VERSION ".");
    TALLY_TRY(tally_arena_check(&p->report.memory, "the page"));
    TALLY_TRY(tally_strbuf_status(&s->text));
    return tally_file_replace(path, s->text.at, s->text.n);
}

tally_status bench_page_check(const char *path)
{
    char copy[TALLY_PATH_MOST];
    struct stat facts;

    TALLY_TRY(tally_name_check(path, ".html .htm", "--html writes HTML"));
    TALLY_TRY(tally_path(copy, "%s", path));
    if (!*path || (stat(path, &facts) == 0 && !S_ISREG(facts.st_mode)))
        return TALLY_FAIL(FILE, "cannot write the page to %s: it is not a regular file",
                          path);
    if (access(dirname(copy), W_OK | X_OK) != 0)
        return TALLY_FAIL(FILE, "cannot write the page to %s: %s", path,
                          strerror(errno));
    return TALLY_OK;
}

tally_status bench_page_write(const char *path, const json_t *result,
                              const bench_call *call)
{
    page p = {.result = result,
              .rows = json_object_get(result, "rows"),
              .call = call,
              .has_target = *text_of(result, "target_rows") != '\0',
              .by_loss = isfinite(number_of(result, "target_loss"))};
    const tally_status status = write_page(&p, path);

    tally_strbuf_close(&p.report.sheet.text);
    tally_arena_free(&p.report.memory);
    return status;
}
