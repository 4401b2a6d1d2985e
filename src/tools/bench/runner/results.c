/* results.c — the result of a run as JSON, and statistics over the seeds of a row. */

#include "tools/bench/runner/results.h"

#include "base/option.h"
#include "base/text.h"
#include "data/sequences.h"
#include "parallel/exchange/gather.h"
#include "plan/request/settings.h"
#include "run/method.h"
#include "run/setup/stages.h"
#include "tools/console/json.h"
#include "tools/report/annotations.h"
#include "train/other/local/mix.h"
#include "train/other/row_server/service.h"
#include "train/server/coding.h"

#include <math.h>
#include <string.h>

enum { MAX_KEY_BYTES = 1024 };

void bench_set(json_t *result, const char *key, double x)
{
    if (!isnan(x)) json_object_set_new(result, key, cli_json_number(x));
}

double bench_get(const json_t *result, const char *key)
{
    const json_t *value = json_object_get(result, key);

    if (!value) return (double)NAN;
    return json_is_null(value) ? (double)INFINITY : json_number_value(value);
}

/* ---- the recipe ---- */

static const char *precision_of(const char *codec)
{
    return tally_coding_wanted(codec) ? "compressed" : "full";
}

/* Replies carry the aggregate or the weights back to a worker. */
static const char *replies_of(const tally_run *run, const tally_selection *s)
{
    const char *codec = run->options->codec;

    if (run->comm->size == 1) return "none";
    if (tally_selection_has(s, "sharded_table"))
        return precision_of(row_service_reply_codec(codec));
    if (tally_selection_has(s, "server_ranks"))
        return precision_of(tally_coding_reply_codec(codec));
    if (!tally_selection_has(s, "synchronous") || run->exchange.ops->keeps ||
        (tally_mix_apart(&run->mix) && !run->mix.ops->rounds))
        return "none";
    if (tally_selection_has(s, "signs_only") ||
        tally_selection_has(s, "own_compression"))
        return "compressed";
    codec = gather_reply_codec(&run->exchange);
    return codec ? precision_of(codec) : "none";
}

/* Appends the keys that differ from their defaults, as flags. */
static void append_keys(const tally_choice *c, const char *flag, char *text,
                        size_t *used)
{
    char value[TALLY_OPTION_TEXT_MOST];
    double number, initial;

    for (const tally_option *o = c->member->options; o && o->name; o++) {
        if (!*tally_options_get(c->member, c->keys, o->name, value)) continue;
        if (o->initial &&
            (strcmp(value, o->initial) == 0 ||
             (tally_text_real(value, &number) &&
              tally_text_real(o->initial, &initial) && number == initial)))
            continue;
        tally_text_append(text, MAX_KEY_BYTES, used, " --%s.%s %s", flag, o->name,
                          value);
    }
}

static json_t *describe_optimizer(const tally_run *run, const tally_selection *s)
{
    const tally_choice *rule = tally_selection_option(s, "rule"),
                       *schedule = tally_selection_option(s, "schedule");
    const tally_config *o = run->options;
    char keys[MAX_KEY_BYTES] = "";
    size_t used = 0;

    if (!tally_selection_option(s, "rate")->read)
        return json_pack("{s:s}", "optimizer", run->trainer->about.name);
    if (rule->read) append_keys(rule, "optimizer", keys, &used);
    append_keys(schedule, "schedule", keys, &used);
    if (!tally_config_is_default("clip", o->clip))
        tally_text_append(keys, sizeof keys, &used, " --clip %s", o->clip);
    return json_pack("{s:s s:f s:s s:I s:I s:s}", "optimizer",
                     rule->read ? rule->member->name : run->trainer->about.name, "lr",
                     o->rate, "schedule", schedule->member->name, "warmup",
                     (json_int_t)o->warmup, "global_batch",
                     (json_int_t)run->sampler.batch * run->workers, "recipe_flags",
                     keys + (used > 0));
}

static json_t *recipe_of_run(const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;
    json_t *optimizer = describe_optimizer(run, s);
    json_auto_t *rest = json_pack(
        "{s:s s:I s:s s:o}", "method", method_of_run(run, (char[METHOD_TEXT_MAX]){0}),
        "planned_steps", (json_int_t)run->steps, "replies", replies_of(run, s),
        "options", tally_config_json(run->options));

    /* The option `comm` is the communicator of the whole job, not of this run. */
    json_object_del(json_object_get(rest, "options"), "comm");
    json_object_update(optimizer, rest);
    return optimizer;
}

/* Keys for the plots of a page. */
static json_t *annotations_of(const tally_run *run)
{
    const tally_layout *model = run_model_layout(run);
    const char *trainer = run->options->trainer;
    const uint64_t global_batch = run->sampler.batch * (uint64_t)run->workers;
    char ranks[REPORT_ANNOTATION_MAX], samples[REPORT_ANNOTATION_MAX];
    size_t matrices = 0;

    for (size_t i = 0; i < model->count; i++)
        matrices += model->tensors[i].dimensions > 1;
    return json_pack(
        "{s:I s:s s:s}", "color",
        (json_int_t)report_color_of(trainer, run->options->mix, run->options->exchange,
                                    run->options->codec),
        "used_ranks", report_used_ranks(trainer, run->comm->size, 0, matrices, ranks),
        "step_samples", report_step_samples(trainer, global_batch, samples));
}

/* ---- a run ---- */

const char *bench_purpose_key(int purpose, bool to_target)
{
    static const char *const keys[BENCH_PURPOSES] = {
        [COMM_GRADIENTS] = "target_bytes_gradients",
        [COMM_STATISTICS] = "target_bytes_statistics",
        [COMM_CONTROL] = "target_bytes_control",
        [COMM_EVALUATION] = "target_bytes_evaluation",
        [COMM_CHECKPOINTS] = "target_bytes_checkpoints",
    };

    return keys[purpose] + (to_target ? 0 : strlen("target_"));
}

static void add_costs(json_t *result, const bench_account *a)
{
    static const char *const parts[BENCH_PARTS] = {
        "compute_ms", "encode_ms", "wait_ms", "wire_ms", "decode_ms", "apply_ms"};

    bench_set(result, "train_s", a->seconds);
    bench_set(result, "step_ms", 1e3 * a->step);
    for (int p = 0; p < BENCH_PARTS; p++)
        bench_set(result, parts[p], 1e3 * a->part[p]);
    bench_set(result, "samples_per_s", a->samples);
    bench_set(result, "busiest_share", a->busiest);
    bench_set(result, "bytes_sent", a->bytes.training);
    bench_set(result, "reached", a->arrival.there);
    bench_set(result, "best", a->arrival.best);
    bench_set(result, "target_s", a->arrival.seconds);
    bench_set(result, "target_steps", a->arrival.steps);
    bench_set(result, "target_bytes", a->arrival.bytes.training);
    for (int p = 0; p < BENCH_PURPOSES; p++) {
        bench_set(result, bench_purpose_key(p, false), a->bytes.purpose[p]);
        bench_set(result, bench_purpose_key(p, true), a->arrival.bytes.purpose[p]);
    }
}

/* A language model is judged by its loss. */
static void add_quality(json_t *result, const tally_run *run)
{
    const tally_result *r = &run->result;
    const tally_source *source = run->f->source;
    const bool has_test = !isnan(r->test_loss);
    const double loss = has_test ? r->test_loss : r->validate_loss;

    bench_set(result, "loss", isnan(loss) ? r->train_loss : loss);
    if (run->f->classifies && source && source->labels <= 1 &&
        !tally_sequences_of(source))
        bench_set(result, "accuracy",
                  has_test ? r->test_accuracy : r->validate_accuracy);
    json_object_set_new(result, "quality_split",
                        json_string(has_test      ? "test"
                                    : isnan(loss) ? "training"
                                                  : "validation"));
}

tally_status bench_result_add(json_t *result, const tally_run *run,
                              const bench_account *account, bool has_ended)
{
    if (run->comm->rank != 0) return TALLY_OK;
    json_auto_t *keys =
        json_pack("{s:I s:I s:I s:s s:o s:o}", "seed", (json_int_t)run->options->seed,
                  "weights", (json_int_t)run_model_layout(run)->length, "batch",
                  (json_int_t)run->options->batch, "target_rows",
                  bench_target_rows(run) == TALLY_TEST ? "test" : "held-out", "recipe",
                  recipe_of_run(run), "annotations", annotations_of(run));

    add_costs(result, account);
    bench_set(result, "train_bytes",
              run->result.bytes_sent_per_step * (double)run->step);
    if (has_ended) add_quality(result, run);
    return json_object_update(result, keys)
               ? TALLY_FAIL(MEMORY, "no memory for the result of a run")
               : TALLY_OK;
}

/* ---- over the seeds ---- */

static double value_at(const json_t *runs, size_t i, const char *key)
{
    return bench_get(json_array_get(runs, i), key);
}

bench_times bench_spread(const json_t *runs, const char *key)
{
    double values[BENCH_MAX_ROUNDS];
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(runs); i++) {
        values[n] = value_at(runs, i, key);
        if (!isnan(values[n])) n++;
    }
    return n ? bench_summary(values, n)
             : (bench_times){(double)NAN, (double)NAN, (double)NAN};
}

double bench_mean(const json_t *runs, const char *key)
{
    double mean = 0;

    for (size_t i = 0; i < json_array_size(runs); i++)
        mean += value_at(runs, i, key) / (double)json_array_size(runs);
    return mean;
}

double bench_middle(const json_t *runs, const char *by, const char *key)
{
    const size_t n = json_array_size(runs);
    double sum = 0;

    for (size_t i = 0; i < n; i++) {
        const double own = value_at(runs, i, by);
        size_t place = 0;

        for (size_t k = 0; k < n; k++)
            place += k < i ? value_at(runs, k, by) <= own : value_at(runs, k, by) < own;
        if (place == (n - 1) / 2) sum += value_at(runs, i, key);
        if (place == n / 2) sum += value_at(runs, i, key);
    }
    return sum / 2;
}

static json_t *list_of(const json_t *runs, const char *key)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(runs); i++) {
        json_t *value = json_object_get(json_array_get(runs, i), key);

        json_array_append(list, value ? value : json_null());
    }
    return list;
}

static json_t *standard_deviation(const json_t *runs, const char *key)
{
    const double mean = bench_mean(runs, key);
    double squares = 0;

    for (size_t i = 0; i < json_array_size(runs); i++)
        squares += pow(value_at(runs, i, key) - mean, 2);
    return cli_json_number(sqrt(squares / ((double)json_array_size(runs) - 1)));
}

tally_status bench_row_summarize(const bench_row *row)
{
    const json_t *runs = row->runs, *first = json_array_get(runs, 0);
    json_t *split = NULL;

    for (size_t i = 0; !split && i < json_array_size(runs); i++)
        split = json_object_get(json_array_get(runs, i), "quality_split");
    json_auto_t *keys =
        json_pack("{s:o s:o s:o s:O* s:o s:o s:o s:o}", "seeds", list_of(runs, "seed"),
                  "accuracy_by_seed", list_of(runs, "accuracy"), "loss_by_seed",
                  list_of(runs, "loss"), "quality_split", split, "final_accuracy",
                  cli_json_number(bench_mean(runs, "accuracy")), "final_accuracy_std",
                  standard_deviation(runs, "accuracy"), "final_loss",
                  cli_json_number(bench_mean(runs, "loss")), "final_loss_std",
                  standard_deviation(runs, "loss"));

    json_object_update(row->record, row->tuning);
    return json_object_update(row->record, json_object_get(first, "recipe")) ||
                   json_object_update(row->record, keys)
               ? TALLY_FAIL(MEMORY, "no memory for the recipe of %s", row->name)
               : TALLY_OK;
}
