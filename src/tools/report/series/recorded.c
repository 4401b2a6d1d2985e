/* recorded.c — what tells runs apart although their command lines are equal: an edited model, data file or
 * plug-in, other hosts, another release.
 *
 * Each fact is kept among the given options, under a name that begins with REPORT_RECORDED. */

#include "data/json.h"
#include "run/checkpoint/description.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <xxhash.h>

static void add(report_page *p, report_run *r, const char *name, const char *value,
                const char *words)
{
    if (!*value) return;
    name = report_format(p, REPORT_RECORDED "%s", name);
    p->memory.failed |=
        json_object_set_new(r->given, name, json_string_nocheck(value)) ||
        json_object_set_new(r->words, name,
                            json_string_nocheck(report_format(p, "(%s)", words)));
}

static void add_checksum(report_page *p, report_run *r, const char *name,
                         const char *text)
{
    const char *sum = report_format(p, "%016" PRIx64, XXH3_64bits(text, strlen(text)));

    add(p, r, name, text, report_format(p, "%s %.6s", name, sum));
}

static void add_text(report_page *p, report_run *r, const char *key)
{
    const char *text = tally_json_text_at(r->manifest, key);

    add(p, r, key, text, text);
}

void report_read_recorded(report_page *p, report_run *r, const char *options)
{
    const json_t *plugins = json_object_get(r->manifest, "plugins");
    const double initial = report_run_last(r, "initial/loss"),
                 hosts = report_run_number(r, "nodes");
    const char *sums = "none", *threads = report_run_option(r, "threads"),
               *method = report_method(p, r),
               *start = tally_json_text_at(r->manifest, "initial_weights_xxh3"),
               *on_host =
                   report_format(p, "%g", report_run_number(r, "ranks_on_node_0"));

    for (size_t i = 0; i < json_array_size(plugins); i++)
        sums = report_format(p, "%s %s", sums,
                             tally_json_text_at(json_array_get(plugins, i), "xxh3"));
    add_checksum(p, r, "plug-ins", sums);
    add_checksum(p, r, "options", options);
    add_checksum(p, r, "model",
                 report_format(p, "%s%s%s", report_run_option(r, "model"),
                               report_run_option(r, "base_hash"),
                               tally_json_text_at(r->manifest, "layout")));
    add(p, r, "data", r->data_hash, report_format(p, "data %.6s", r->data_hash));
    add(p, r, "weights", start, report_format(p, "initial weights %.6s", start));
    add(p, r, "method", report_format(p, "%s %d", method, report_run_ranks(r)), method);
    if (isfinite(initial))
        add(p, r, "initial", report_format(p, "%.4g", initial),
            report_format(p, "initial loss %.4g", initial));
    add_text(p, r, "version");
    add_text(p, r, "precision");
    if (strcmp(report_run_key(r, "comm.clock"), "flops") != 0)
        add_text(p, r, "machine");
    if (report_is_simulated(r)) return;
    add(p, r, "threads", threads, report_format(p, "threads: %s", threads));
    if (hosts > 0)
        add(p, r, "nodes", report_format(p, "%g", hosts),
            hosts > 1 ? report_format(p, "%g hosts", hosts) : "one host");
    add_text(p, r, "transport");
    add(p, r, "placement", on_host,
        report_has_one_node(r) ? "on one host"
                               : report_format(p, "%s per host", on_host));
}

/* Whether job b fills hosts of the same size as the smaller job a. */
static bool extends(const report_run *a, const report_run *b)
{
    const int on_host = (int)fmin(report_run_number(b, "ranks_on_node_0"), 1e9);

    return report_given_ranks(a) < report_given_ranks(b) && report_has_one_node(a) &&
           report_given_ranks(a) <= on_host;
}

static bool is_resumed(const report_run *r)
{
    return json_array_size(json_object_get(r->manifest, TALLY_RESUMES_KEY)) > 0;
}

const char *report_recorded_causes(const report_run *a, const report_run *b,
                                   const char *name)
{
    if (!json_object_get(a->given, name) || !json_object_get(b->given, name))
        return NULL;
    name += strlen(REPORT_RECORDED);
    if (strcmp(name, "placement") == 0)
        return extends(a, b) || extends(b, a) ? NULL : "";
    if (strcmp(name, "nodes") == 0) /* the placement names any other difference */
        return report_given_ranks(a) == report_given_ranks(b) &&
                       json_equal(json_object_get(a->manifest, "ranks_on_node_0"),
                                  json_object_get(b->manifest, "ranks_on_node_0"))
                   ? ""
                   : NULL;
    /* The seed chooses the held-out rows, and thus the initial loss and some derived options.  A resume may
     * have changed the options, however. */
    if (strcmp(report_run_option(a, "seed"), report_run_option(b, "seed")) != 0 &&
        (strcmp(name, "initial") == 0 ||
         (strcmp(name, "options") == 0 && !is_resumed(a) && !is_resumed(b))))
        return NULL;
    if (strcmp(name, "transport") == 0 &&
        report_has_one_node(a) != report_has_one_node(b))
        return NULL;
    if (strcmp(name, "model") == 0)
        return "model data adapter start task pipeline freeze game environment";
    if (strcmp(name, "weights") == 0) return "start";
    if (strcmp(name, "data") == 0)
        return "model data adapter start task shards validate";
    return strcmp(name, "machine") == 0 ? "" : "*";
}
