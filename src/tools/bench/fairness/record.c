/* record.c — the recipe of a benchmark's row and its final quality for each seed, as JSON. */

#include "base/option.h"
#include "base/text.h"
#include "parallel/exchange/gather.h"
#include "plan/request/settings.h"
#include "run/method.h"
#include "run/setup/stages.h"
#include "tools/bench/fairness/fairness.h"
#include "tools/bench/scaling/measurement.h"
#include "tools/console/json.h"
#include "tools/report/annotations.h"
#include "train/other/local/mix.h"
#include "train/other/row_server/service.h"
#include "train/server/coding.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

enum { MAX_KEY_BYTES = 1024 };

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

static int add_recipe(json_t *record, const tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;
    json_auto_t *optimizer = describe_optimizer(run, s);
    json_auto_t *rest = json_pack(
        "{s:s s:I s:s s:o s:[] s:[] s:[]}", "method",
        method_of_run(run, (char[METHOD_TEXT_MAX]){0}), "planned_steps",
        (json_int_t)run->steps, "replies", replies_of(run, s), "options",
        tally_config_json(run->options), "seeds", "accuracy_by_seed", "loss_by_seed");

    /* The option `comm` is the communicator of the whole job, not of this run. */
    json_object_del(json_object_get(rest, "options"), "comm");
    return json_object_update(record, optimizer) || json_object_update(record, rest);
}

/* ---- annotations ---- */

static json_t *annotations_of(const tally_run *run)
{
    const tally_layout *model = run_model_layout(run);
    const char *trainer = run->options->trainer;
    const uint64_t global_batch = run->sampler.batch * (uint64_t)run->workers;
    char ranks[REPORT_ANNOTATION_MAX], samples[REPORT_ANNOTATION_MAX];
    size_t matrices = 0;

    for (size_t i = 0; i < model->count; i++)
        matrices += model->tensors[i].dimensions > 1;
    return json_pack("{s:s s:s}", "used_ranks",
                     report_used_ranks(trainer, run->comm->size, 0, matrices, ranks),
                     "step_samples",
                     report_step_samples(trainer, global_batch, samples));
}

/* ---- quality ---- */

static double number_at(const json_t *list, size_t i)
{
    const json_t *value = json_array_get(list, i);

    return json_is_number(value) ? json_number_value(value) : (double)NAN;
}

/* Appends a seed's value, and renews the mean and the sample standard deviation. */
static int add_value(json_t *record, const char *const keys[3], double value)
{
    json_t *list = json_object_get(record, keys[0]);
    double mean = 0, squares = 0;

    if (json_array_append_new(list, cli_json_number(value))) return -1;
    const size_t n = json_array_size(list);

    for (size_t i = 0; i < n; i++)
        mean += number_at(list, i) / (double)n;
    for (size_t i = 0; i < n; i++)
        squares += (number_at(list, i) - mean) * (number_at(list, i) - mean);
    return json_object_set_new(record, keys[1], cli_json_number(mean)) ||
           json_object_set_new(record, keys[2],
                               n > 1 ? cli_json_number(sqrt(squares / (double)(n - 1)))
                                     : json_null());
}

tally_status bench_row_record(bench_row *row, const tally_run *run, bool has_ended)
{
    static const char *const accuracy[] = {"accuracy_by_seed", "final_accuracy",
                                           "final_accuracy_std"};
    static const char *const loss[] = {"loss_by_seed", "final_loss", "final_loss_std"};
    scaling_run result = {.accuracy = (double)NAN, .loss = (double)NAN};
    json_t *r = row->record;

    if (run->comm->rank != 0) return TALLY_OK;
    row->color = report_color_of(run->options->trainer, run->options->mix,
                                 run->options->exchange, run->options->codec);
    if (!row->annotations) row->annotations = annotations_of(run);
    if (has_ended) scaling_read_quality(run, &result);
    if (!row->annotations || (!json_object_get(r, "seeds") && add_recipe(r, run)) ||
        (has_ended && json_object_set_new(r, "quality_split",
                                          json_string(scaling_quality_split(run)))) ||
        json_array_append_new(json_object_get(r, "seeds"),
                              json_integer((json_int_t)run->options->seed)) ||
        add_value(r, accuracy, result.accuracy) || add_value(r, loss, result.loss))
        return TALLY_FAIL(MEMORY, "no memory for the recipe of %s", row->name);
    return TALLY_OK;
}
