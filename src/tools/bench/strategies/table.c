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
#include "tools/bench/fairness/tables.h"
#include "tools/bench/html/html.h"
#include "tools/console/json.h"
#include "tools/console/words.h"
#include "train/admm/admm.h"
#include "train/trainer.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { WIDTH = 100, METHOD_MAX = 96, LINK_MAX = 96 };

static const char *const legend[] = {
    "exchange: the time of a step in which a worker does not compute, but encodes, serves or waits",
    "efficiency: the share of all ranks' time in which they compute",
    "idle: the hosts that do not train",
    "The strategies learn differently from a step: compare that with tally bench train --target."};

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
    char size[CLI_SCALED_MAX];

    json_object_set_new(t->result, "parameters", json_integer((json_int_t)weights));
    cli_scaled((double)(weights * sizeof(tally_real)), "B", size);
    if (!t->job->parameters) {
        strategies_assume(t, "model: %.*s with %zu parameters (%s)",
                          (int)strcspn(o->model, ":"), o->model, weights, size);
        strategies_assume(
            t,
            "data: %.*s, in the batches of tally train; a step of pdadmm takes all samples",
            (int)strcspn(o->data, ":"), o->data);
        return;
    }
    strategies_assume(
        t, "model: %s%s parameters (%s), as an MLP with %d equal hidden layers",
        TALLY_DIGITS((double)weights / pow(1000, power), 3), powers[power], size,
        STRATEGIES_HIDDEN_LAYERS);
    strategies_assume(
        t, "data: %.0f steps of %.0f samples%s; pdadmm's data set is one global batch",
        (double)(o->steps ? o->steps : STRATEGIES_STEPS),
        (double)(o->global_batch ? o->global_batch : o->batch * o->accumulate),
        o->global_batch ? "" : " per rank");
}

static const char *describe_link(tally_link_cost link, char text[LINK_MAX])
{
    char rate[CLI_SCALED_MAX], time[CLI_QUANTITY_MOST];

    snprintf(text, LINK_MAX, "%s and %s one way",
             link.beta > 0 ? cli_scaled(8 / link.beta, "bit/s", rate) : "unlimited",
             cli_words_seconds(link.alpha, time));
    return text;
}

void strategies_assume_threads(strategies_table *t, size_t threads)
{
    json_object_set_new(t->result, "threads", json_integer((json_int_t)threads));
    strategies_assume(t, "threads: %zu per rank%s", threads,
                      t->job->request.resolved->threads ? "" : " (see --threads)");
}

const char *strategies_transport(const tally_network *net)
{
    return tally_network_uses_tcp(net) ? "tcp" : "rdma";
}

const char *strategies_describe_transport(const strategies_job *job,
                                          const tally_network *net)
{
    if (job->bare)
        return "transport: no packet headers and no CPU time, for TCP and RDMA alike (--bare)";
    if (tally_network_uses_tcp(net))
        return net->protocol
                   ? "transport: TCP, on one thread of each rank"
                   : "transport: TCP, on one thread of each rank (assumed from the latency; see --link)";
    return net->protocol
               ? "transport: RDMA, without CPU time"
               : "transport: RDMA, without CPU time (assumed from the latency; see --link)";
}

void strategies_assume_links(strategies_table *t, const char *basis)
{
    const tally_network *net = &t->network;
    const int ranks = tally_ranks_per_node(net);
    char text[LINK_MAX];

    strategies_assume(
        t, "links: %s (%s), with %d rank%s per host",
        describe_link(tally_network_healthy(net).link[TALLY_BETWEEN_NODES], text),
        basis, ranks, tally_text_plural((uint64_t)ranks));
    json_object_set_new(t->result, "transport", json_string(strategies_transport(net)));
    strategies_assume(t, "%s", strategies_describe_transport(t->job, net));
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

static bool has_sharded_server(const strategies_row *row)
{
    const tally_substring servers =
        tally_spec_value(NULL, row->options->trainer, "servers");

    return servers.at && tally_substring_is(servers, "all");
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
    if (has_sharded_server(row))
        tally_text_append(text, METHOD_MAX, &used, ", sharded");
    else
        append_key(text, &used, ", ", servers,
                   tally_substring_is(servers, "1") ? " server" : " servers");
    append_key(text, &used, ", ",
               tally_spec_value(NULL, servers.at ? o->consistency : o->mix, "every"),
               " local steps");
    return text;
}

static void note_once(strategies_table *t, const char *text)
{
    const json_t *notes = json_object_get(t->result, "notes");

    for (size_t i = 0; i < json_array_size(notes); i++)
        if (strcmp(json_string_value(json_array_get(notes, i)), text) == 0) return;
    append(t, "notes", json_string(text));
}

static void explain_method(strategies_table *t, const strategies_row *row)
{
    const int groups = count_layer_groups(row);

    if (has_sharded_server(row))
        note_once(t,
                  "sharded: each worker is also the server of a part of the weights");
    if (row->stages)
        note_once(
            t,
            "layerwise: each rank has whole layers, and a step takes only one batch for all ranks");
    if (groups && groups < row->ranks)
        note_once(
            t,
            "layer groups: several ranks in a group divide the samples, and also exchange unquantized sums");
}

void strategies_add(strategies_table *t, const strategies_row *row)
{
    const strategies_figures figures = strategies_figures_of(row);
    char method[METHOD_MAX] = "";

    append(t, "rows",
           json_pack("{s:i s:i s:i s:i s:s s:o s:o s:o s:o s:o s:s s:s s:o?}", "hosts",
                     row->hosts, "ranks", row->ranks, "training_hosts",
                     row->hosts - figures.idle_hosts, "idle_hosts", figures.idle_hosts,
                     "strategy", row->strategy, "bytes_per_host",
                     cli_json_number(strategies_wire_bytes(
                         t->job, &t->network, figures.payload, figures.messages)),
                     "payload_per_host", cli_json_number(figures.payload),
                     "exchange_ms", cli_json_number(1e3 * figures.exchange), "step_ms",
                     cli_json_number(1e3 * row->step), "efficiency",
                     cli_json_number(figures.efficiency), "method",
                     abbreviate_method(row, method), "flags", row->choice->flags,
                     "speedup",
                     row->speedup > 0 ? cli_json_number(row->speedup) : NULL));
    explain_method(t, row);
    if (row->choice->idle_ranks)
        append(
            t, "notes",
            json_sprintf(
                "On %d hosts, %s leaves %d ranks idle, since they would not make it faster.",
                row->hosts, row->strategy, row->choice->idle_ranks));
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

/* The last cells stand left of their headers' ends, so that a row fits in WIDTH. */
static void print_text(const json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    const bool has_speedups = json_object_get(result, "conclusion");
    char bytes[CLI_SCALED_MAX];

    printf("The %s cost of a training step\n", html_text(result, "basis"));
    print_lines(stdout, json_object_get(result, "assumptions"));
    printf("\nhosts strategy bytes/host exchange ms step ms efficiency idle%s method\n",
           has_speedups ? " speedup" : "");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        printf("%4.0f  %-10s %8s %11.1f %7.1f %7.2f %5.0f", html_number(row, "hosts"),
               html_text(row, "strategy"),
               cli_scaled(html_number(row, "bytes_per_host"), "B", bytes),
               html_number(row, "exchange_ms"), html_number(row, "step_ms"),
               html_number(row, "efficiency"), html_number(row, "idle_hosts"));
        if (has_speedups) printf(" %7.2f", html_number(row, "speedup"));
        printf("%*s%s\n", has_speedups ? 1 : 3, "", html_text(row, "method"));
    }
    putchar('\n');
    print_lines(stdout, json_object_get(result, "notes"));
}

static void print_csv(const json_t *rows)
{
    static const cli_column columns[] = {
        {"hosts"},       {"ranks"},          {"training_hosts"},
        {"strategy"},    {"bytes_per_host"}, {"payload_per_host"},
        {"exchange_ms"}, {"step_ms"},        {"efficiency"},
        {"method"},      {"flags"},          {NULL}};
    cli_table table;

    cli_table_open(&table, CLI_CSV, columns);
    for (size_t i = 0; i < json_array_size(rows); i++)
        bench_write_cells(&table, json_array_get(rows, i), columns);
    cli_table_close(&table);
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
        print_csv(rows);
        print_lines(stderr, json_object_get(t->result, "notes"));
    }
    append(
        t, "notes",
        json_sprintf(
            "bytes/host: the mean that a host sends to the others in a step, plus %.2g %% and %.0f bytes per message for headers",
            100 * (strategies_wire_bytes(t->job, &t->network, 1, 0) - 1),
            strategies_wire_bytes(t->job, &t->network, 0, 1)));
    for (size_t i = 0; i < sizeof legend / sizeof *legend; i++)
        append(t, "notes", json_string(legend[i]));
    append(t, "notes", json_incref(json_object_get(t->result, "conclusion")));
    if (t->call->style == CLI_TEXT) print_text(t->result);
    if (t->call->style == CLI_JSON) TALLY_TRY(cli_json_print(json_incref(t->result)));
    return strategies_page_write(t);
}
