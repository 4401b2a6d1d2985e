/* table.c — the cost of each strategy on each number of hosts, as text, CSV and JSON.
 *
 *     exchange     = step - compute
 *     efficiency   = workers compute / (ranks step)
 *
 * A prediction and a measurement can both tell these, so their tables compare cell by cell. */

#include "tools/bench/strategies/table.h"

#include "base/declaration.h"
#include "base/digits.h"
#include "base/scalar.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "comm/collective/cost.h"
#include "run/method.h"
#include "tools/bench/html/html.h"
#include "tools/console/json.h"
#include "tools/console/words.h"
#include "train/admm/admm.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { WIDTH = 100, METHOD_MAX = 96, LINK_MAX = 96 };

strategies_table strategies_table_open(const strategies_job *job,
                                       const bench_call *call, const char *basis,
                                       tally_network network)
{
    return (strategies_table){job, call, network,
                              json_pack("{s:s s:s s:[] s:[] s:[] s:[]}", "bench",
                                        strrchr(call->topic->command, ' ') + 1, "basis",
                                        basis, "assumptions", "rows", "failed",
                                        "notes")};
}

void strategies_table_close(strategies_table *t)
{
    json_decref(t->result);
}

static void append(strategies_table *t, const char *list, json_t *item)
{
    json_array_append_new(json_object_get(t->result, list), item);
}

/* ---- assumptions ---- */

void strategies_assume(strategies_table *t, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    append(t, "assumptions", json_vsprintf(format, arguments));
    va_end(arguments);
}

void strategies_assume_model(strategies_table *t, size_t weights)
{
    const tally_config *o = t->job->request.resolved;
    static const char *const powers[] = {"", " thousand", " million", " billion"};
    const int power = (weights >= 1000) + (weights >= 999500) + (weights >= 999500000);
    const char *size = CLI_SCALED((double)(weights * sizeof(tally_real)), "B");

    json_object_set_new(t->result, "parameters", json_integer((json_int_t)weights));
    if (!t->job->parameters) {
        strategies_assume(t, "%s: a step of %.*s with %zu parameters (%s) on %.*s",
                          html_text(t->result, "basis"), (int)strcspn(o->model, ":"),
                          o->model, weights, size, (int)strcspn(o->data, ":"), o->data);
        return;
    }
    strategies_assume(
        t, "%s: an MLP of %s%s parameters (%s), in %.0f steps of %.0f samples%s",
        html_text(t->result, "basis"),
        TALLY_DIGITS((double)weights / pow(1000, power), 3), powers[power], size,
        (double)(o->steps ? o->steps : STRATEGIES_STEPS),
        (double)(o->global_batch ? o->global_batch : o->batch * o->accumulate),
        o->global_batch ? "" : " per rank");
}

static const char *describe_link(tally_link_cost link, char text[LINK_MAX])
{
    snprintf(text, LINK_MAX, "%s and %s one way",
             link.beta > 0 ? CLI_SCALED(8 / link.beta, "bit/s") : "unlimited",
             CLI_SECONDS(link.alpha));
    return text;
}

void strategies_assume_transport(strategies_table *t, const tally_network *net)
{
    const bool is_tcp = tally_network_uses_tcp(net);

    json_object_set_new(t->result, "transport", json_string(is_tcp ? "tcp" : "rdma"));
    if (net->nodes == 1) return;
    if (t->job->bare)
        strategies_assume(t, "transport: no packet headers and no CPU time (--bare)");
    else
        strategies_assume(
            t, "transport: %s%s",
            is_tcp ? "TCP, on one thread of each rank" : "RDMA, without CPU time",
            net->protocol ? "" : " (assumed from the latency; see --link)");
}

void strategies_assume_links(strategies_table *t, const char *basis)
{
    const tally_network *net = &t->network;
    const int ranks = tally_ranks_per_node(net);
    const tally_tier tier =
        net->nodes > 1 || ranks == 1 ? TALLY_BETWEEN_NODES : TALLY_WITHIN_NODE;
    char text[LINK_MAX];

    strategies_assume(t, "links: %s (%s), with %d rank%s %s host",
                      describe_link(tally_network_healthy(net).link[tier], text), basis,
                      ranks, tally_text_plural((uint64_t)ranks),
                      tier == TALLY_BETWEEN_NODES ? "per" : "in one");
    if (net->slow.count)
        strategies_assume(t, "slow link: host %s has %s%s", net->slow.name,
                          describe_link(net->link[TALLY_BETWEEN_NODES], text),
                          net->slow.count > 1 ? ", and is the slowest of several" : "");
    if (net->sites > 1)
        strategies_assume(t, "sites: %d, joined by %s", net->sites,
                          describe_link(net->link[TALLY_BETWEEN_SITES], text));
}

/* ---- rows ---- */

int strategies_count_stages(const tally_config *o, const tally_objective *net,
                            int ranks)
{
    return tally_spec_provides(&tally_trainer_family, o->trainer, "proximal_layers")
               ? (int)tally_min(method_count_layers(net), (size_t)ranks)
               : 0;
}

strategies_figures strategies_figures_of(const strategies_row *row)
{
    const double compute = fmin(row->compute, row->step);
    const int running = row->choice->idle_ranks ? row->choice->hosts : row->hosts;
    const int training =
        row->stages ? (row->stages - 1) * row->hosts / row->ranks + 1 : running;

    return (strategies_figures){
        row->step - compute, row->workers * compute / (row->ranks * row->step),
        row->payload * running / training, row->messages * running / training,
        row->hosts - training};
}

/* Appends the key of a spec between two texts, unless it is missing or 0. */
static void append_key(char *text, size_t *used, const char *before,
                       tally_substring value, const char *after)
{
    if (value.at && !tally_substring_is(value, "0"))
        tally_text_append(text, METHOD_MAX, used, "%s%.*s%s", before, (int)value.length,
                          value.at, after);
}

static tally_substring name_of(const char *spec)
{
    return (tally_substring){spec, strcspn(spec, ":")};
}

/* The groups of ranks among which ADMM divides the layers; 0 for another trainer. */
static int count_layer_groups(const strategies_row *row)
{
    const tally_about *trainer;
    void *keys;

    if (!row->layers || tally_family_open(&tally_trainer_family, row->options->trainer,
                                          &trainer, &keys))
        return 0;
    const int groups = tally_provides(trainer, keys, "full_batch")
                           ? admm_count_groups(keys, row->ranks, row->layers)
                           : 0;

    tally_options_close(trainer, keys);
    return groups;
}

/* The few words in which the rows of a strategy may differ. */
static const char *abbreviate_method(const strategies_row *row, char text[METHOD_MAX])
{
    const tally_config *o = row->options;
    const tally_exchange_ops *exchange =
        (const void *)tally_spec_member(&tally_exchange_family, o->exchange);
    const tally_substring quantize = tally_spec_value(NULL, o->trainer, "quantize"),
                          servers = tally_spec_value(NULL, o->trainer, "servers");
    const int groups = count_layer_groups(row);
    size_t used = 0;

    if (quantize.at && !tally_substring_is(quantize, "none"))
        append_key(text, &used, "", tally_spec_value(NULL, o->trainer, "bits"),
                   "-bit boundaries");
    else if (exchange->form == TALLY_BITS)
        tally_text_append(text, METHOD_MAX, &used, "1-bit signs");
    else
        append_key(text, &used, "",
                   name_of(tally_provides(&exchange->about, NULL, "own_compression")
                               ? o->exchange
                               : o->codec),
                   "");
    if (groups)
        tally_text_append(text, METHOD_MAX, &used, ", %d layer group%s", groups,
                          tally_text_plural((uint64_t)groups));
    if (row->stages)
        tally_text_append(text, METHOD_MAX, &used, ", one batch for all ranks");
    if (servers.at && tally_substring_is(servers, "all"))
        tally_text_append(text, METHOD_MAX, &used, ", sharded");
    else
        append_key(text, &used, ", ", servers,
                   tally_substring_is(servers, "1") ? " server" : " servers");
    append_key(text, &used, ", ",
               tally_spec_value(NULL, servers.at ? o->consistency : o->mix, "every"),
               " local steps");
    return text;
}

void strategies_add(strategies_table *t, const strategies_row *row)
{
    const strategies_figures figures = strategies_figures_of(row);
    char method[METHOD_MAX] = "";

    append(t, "rows",
           json_pack("{s:i s:i s:i s:i s:s s:o s:o s:o s:o s:o s:s s:s s:o? s:s*}",
                     "hosts", row->hosts, "ranks", row->ranks, "training_hosts",
                     row->hosts - figures.idle_hosts, "idle_hosts", figures.idle_hosts,
                     "strategy", row->strategy, "bytes_per_host",
                     cli_json_number(strategies_wire_bytes(
                         t->job, &t->network, figures.payload, figures.messages)),
                     "payload_per_host", cli_json_number(figures.payload),
                     "exchange_ms", cli_json_number(1e3 * figures.exchange), "step_ms",
                     cli_json_number(1e3 * row->step), "efficiency",
                     cli_json_number(figures.efficiency), "method",
                     row->method ? row->method : abbreviate_method(row, method),
                     "flags", row->choice->flags, "speedup",
                     row->speedup > 0 ? cli_json_number(row->speedup) : NULL, "link",
                     row->link));
}

void strategies_add_failure(strategies_table *t, const strategies_row *row,
                            const char *outcome)
{
    json_t *failure =
        json_pack("{s:i s:s s:s s:s}", "hosts", row->hosts, "strategy", row->strategy,
                  "outcome", outcome, "reason", tally_error_sentence());
    const json_t *failed = json_object_get(t->result, "failed");
    bool is_new = true;

    for (size_t i = 0; i < json_array_size(failed); i++)
        is_new &= strcmp(html_text(json_array_get(failed, i), "reason"),
                         tally_error_sentence()) != 0;
    if (is_new)
        append(t, "notes",
               json_sprintf("%s has no row at --hosts %d: %s", row->strategy,
                            row->hosts, tally_error_sentence()));
    append(t, "failed", failure);
    tally_error_clear();
}

/* ---- output ---- */

static void print_lines(FILE *to, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++)
        for (const char *at = json_string_value(json_array_get(lines, i)); *at;) {
            char line[WIDTH + 1];
            char *space = snprintf(line, sizeof line, "%s", at) > WIDTH
                              ? strrchr(line, ' ')
                              : NULL;

            if (space) *space = '\0';
            cli_say(to, "", line);
            at += strlen(line) + (space != NULL);
        }
}

void strategies_print_assumptions(const strategies_table *t)
{
    print_lines(stdout, json_object_get(t->result, "assumptions"));
    putchar('\n');
}

static bool is_predicted(const strategies_table *t)
{
    return strcmp(html_text(t->result, "basis"), "predicted") == 0;
}

/* Of the column of links, with its space; 0 if there is none. */
static int link_width(const json_t *rows)
{
    size_t width = 0;

    for (size_t i = 0; i < json_array_size(rows); i++)
        width = tally_max(width, strlen(html_text(json_array_get(rows, i), "link")));
    return width ? (int)width + 1 : 0;
}

/* The last cells stand left of their headers' ends, so that a row without a link fits in WIDTH. */
static void print_text(const strategies_table *t)
{
    const json_t *rows = json_object_get(t->result, "rows");
    const bool has_speedups = is_predicted(t);
    const int width = link_width(rows);

    strategies_print_assumptions(t);
    printf(
        "hosts %-*sstrategy bytes/host exchange ms step ms efficiency idle%s method\n",
        width, width ? "link" : "", has_speedups ? " speedup" : "");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        printf("%4.0f  %-*s%-10s %8s %11.1f %7.1f %7.2f %5.0f",
               html_number(row, "hosts"), width, html_text(row, "link"),
               html_text(row, "strategy"),
               CLI_SCALED(html_number(row, "bytes_per_host"), "B"),
               html_number(row, "exchange_ms"), html_number(row, "step_ms"),
               html_number(row, "efficiency"), html_number(row, "idle_hosts"));
        if (html_number(row, "speedup") > 0)
            printf(" %7.2f", html_number(row, "speedup"));
        else
            fputs(has_speedups ? "       -" : "  ", stdout);
        printf(" %s\n", html_text(row, "method"));
    }
    putchar('\n');
    print_lines(stdout, json_object_get(t->result, "notes"));
}

static void print_csv(const json_t *rows, bool has_speedups)
{
    char keys[256];

    snprintf(keys, sizeof keys,
             "hosts ranks training_hosts strategy bytes_per_host payload_per_host "
             "exchange_ms step_ms efficiency method flags %s %s",
             link_width(rows) ? "link" : "", has_speedups ? "speedup" : "");
    bench_print_csv(rows, keys);
}

tally_status strategies_report(strategies_table *t)
{
    const json_t *rows = json_object_get(t->result, "rows");

    if (!rows) return TALLY_FAIL(MEMORY, "no memory for the table");
    if (json_array_size(rows) == 0)
        return TALLY_FAIL(
            OPTION, "%s",
            html_text(json_array_get(json_object_get(t->result, "failed"), 0),
                      "reason"));
    if (t->call->style == CLI_CSV) {
        print_csv(rows, is_predicted(t));
        print_lines(stderr, json_object_get(t->result, "notes"));
    }
    append(
        t, "notes",
        json_string(
            is_predicted(t)
                ? STRATEGIES_SPEEDUP_NOTE
                : "a cheaper step may learn less; to compare whole runs, use tally bench train"));
    append(t, "notes", json_incref(json_object_get(t->result, "conclusion")));
    if (t->call->style == CLI_TEXT) print_text(t);
    if (t->call->style == CLI_JSON) TALLY_TRY(cli_json_print(json_incref(t->result)));
    return strategies_page_write(t);
}
