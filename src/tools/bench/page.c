/* page.c — the result of `tally bench train` as an HTML page, made from its JSON. */

#include "tools/bench/page.h"

#include "tools/bench/fairness/tables.h"
#include "tools/bench/html/curves.h"
#include "tools/bench/runner/results.h"

#include <math.h>

static bool has_target(const html_page *p)
{
    return *html_text(p->result, "target_rows") != '\0';
}

static bool is_by_loss(const html_page *p)
{
    return isfinite(html_number(p->result, "target_loss"));
}

/* ---- plots ---- */

/* Each list ends with a NULL key. */
typedef struct times {
    html_field median[2], spread[4];
} times;

typedef struct purposes {
    html_field at[BENCH_PURPOSES + 1];
} purposes;

static times times_of(const html_page *p)
{
    const html_field median = {has_target(p) ? "target_s" : "step_ms", "Median"};
    times t = {0};

    t.median[0] = t.spread[0] = median;
    t.spread[1] =
        (html_field){has_target(p) ? "target_least_s" : "step_least_ms", "Minimum"};
    t.spread[2] =
        (html_field){has_target(p) ? "target_most_s" : "step_most_ms", "Maximum"};
    return t;
}

static purposes purposes_of(bool to_target)
{
    purposes all = {0};

    for (int k = 0; k < BENCH_PURPOSES; k++)
        all.at[k] = (html_field){bench_purpose_key(k, to_target),
                                 comm_purpose_name((comm_purpose)k)};
    return all;
}

static const html_field phases[] = {
    {"compute_ms", "compute"},
    {"encode_ms",  "encode" },
    {"wait_ms",    "wait"   },
    {"wire_ms",    "wire"   },
    {"decode_ms",  "decode" },
    {"apply_ms",   "apply"  },
    {NULL,         NULL     }
};

static const char *title_of_time(const html_page *p)
{
    return has_target(p) ? "Seconds to the target" : "Milliseconds per step";
}

static const char *title_of_bytes(const html_page *p)
{
    return has_target(p) ? "Bytes per rank to the target" : "Bytes per rank and step";
}

static tally_status draw_curves(html_page *p)
{
    const char *metric = is_by_loss(p) ? "loss" : "accuracy";
    report_chart chart = {is_by_loss(p) ? "Loss" : "Accuracy", .share = !is_by_loss(p)};

    chart.metrics[0] = metric;
    chart.y_label =
        report_format(&p->report, "%s %s", html_text(p->result, "target_rows"), metric);
    chart.target = html_number(p->result, is_by_loss(p) ? "target_loss" : "target");
    chart.time_note = html_time_note(p);
    return html_curves(p, &chart);
}

static tally_status write_plots(html_page *p)
{
    const bool target = has_target(p);
    const times time = times_of(p);
    const purposes bytes = purposes_of(target);
    const report_values samples = bench_values_of_rows(p->rows, "step_samples");
    const char *step_time =
                   report_note_of_steps(&p->report, html_time_note(p), &samples),
               *step_bytes =
                   report_note_of_steps(&p->report, html_clock_note(p), &samples);
    const html_chart by_time = {
        "time", title_of_time(p), target ? "seconds" : "milliseconds",   NULL,
        1,      time.median,      target ? html_time_note(p) : step_time};
    const html_chart by_bytes = {"bytes",
                                 title_of_bytes(p),
                                 target ? "MB" : "kB",
                                 "purpose",
                                 target ? 1e-6 : 1e-3,
                                 bytes.at,
                                 target ? NULL : step_bytes};
    const html_chart by_phase = {
        "phases", "Phases of a step", "milliseconds", "phase", 1, phases, step_time};

    if (target) TALLY_TRY(draw_curves(p));
    TALLY_TRY(html_bars(p, &by_time));
    TALLY_TRY(html_bars(p, &by_bytes));
    TALLY_TRY(html_bars(p, &by_phase));
    TALLY_TRY(bench_draw_qualities(p));
    if (target)
        sheet_say(&p->report.sheet, "The curves show the first run of each strategy.");
    return TALLY_OK;
}

/* ---- tables ---- */

static tally_status write_ranking(html_page *p)
{
    static const html_field by_speed[] = {
        {"samples_per_s", "Samples per second"     },
        {"step_ms",       "Milliseconds per step"  },
        {"bytes_sent",    "Bytes per rank and step"},
        {"speedup",       "Speedup"                },
        {"busiest_share", "Busiest worker's share" },
        {NULL,            NULL                     }
    };
    const char *metric = is_by_loss(p) ? "loss" : "accuracy";
    const html_field by_target[] = {
        {"reached",       "Runs that reached it"             },
        {"target_s",      "Seconds"                          },
        {"target_bytes",  "Bytes per rank"                   },
        {"target_steps",  "Steps"                            },
        {metric,          is_by_loss(p) ? "Loss" : "Accuracy"},
        {"speedup",       "Speedup"                          },
        {"busiest_share", "Busiest worker's share"           },
        {NULL,            NULL                               }
    };
    report_sheet *s = &p->report.sheet;

    sheet_say(
        s,
        "Ranks: %.0f. Hosts: %.0f. Runs per strategy, each with its own seed: %.0f.%s",
        html_number(p->result, "ranks"), html_number(p->result, "nodes"),
        html_number(p->result, "rounds"),
        json_is_true(json_object_get(p->result, "simulated")) ? " Times are simulated."
                                                              : "");
    if (has_target(p))
        sheet_say(
            s,
            "The target is a %s %s of %g. A strategy has a time only if most of its runs reached it.",
            html_text(p->result, "target_rows"), metric,
            html_number(p->result, is_by_loss(p) ? "target_loss" : "target"));
    else
        sheet_say(
            s,
            "Throughput ignores convergence; --target ranks by the time to an accuracy.");
    html_table(p, "Medians, the fastest strategy first", false,
               has_target(p) ? by_target : by_speed);
    return TALLY_OK;
}

static tally_status write_costs(html_page *p)
{
    const times time = times_of(p);
    const purposes bytes = purposes_of(has_target(p));

    sheet_say(
        &p->report.sheet,
        "Gradients include weights and activations; statistics are those of batch normalization. "
        "The ranking shows the sum of these two. "
        "A step of ADMM covers the whole training set. For ADMM and the parameter server, "
        "waiting includes the transfer.");
    html_table(p, title_of_time(p), true, time.spread);
    html_table(p, title_of_bytes(p), true, bytes.at);
    html_table(p, "Milliseconds per phase", true, phases);
    return TALLY_OK;
}

static const html_section sections[] = {
    {"plots",    "Plots",             write_plots       },
    {"ranking",  "Ranking",           write_ranking     },
    {"costs",    "Time and bytes",    write_costs       },
    {"recipes",  "Recipes and seeds", bench_html_records},
    {"failures", "Failures",          html_failures     },
    {"command",  "Command",           html_command      },
    {NULL,       NULL,                NULL              },
};

tally_status bench_page_write(html_output output, const json_t *result,
                              const json_t *rows, const bench_call *call)
{
    html_page p = {
        .title = "Tally benchmark: the cost of each strategy",
        .result = result,
        .rows = rows,
        .label = {"strategy", "Strategy"},
        .call = call
    };

    return html_write(&p, sections, output);
}
