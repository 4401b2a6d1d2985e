/* eval.c — `tally eval`: the exact score of saved weights on one split.
 *
 * The model, and unless overridden its data, come from the manifest of the run folder;
 * the weights from its newest good checkpoint, or from the one checkpoint that
 * is named.  Any number of ranks share the rows. */

#include "base/declaration.h"
#include "base/digits.h"
#include "base/text.h"
#include "model/pretrained/pretrained.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/setup/earlier_samples.h"
#include "run/training/score.h"
#include "tools/console/command.h"
#include "tools/console/eval/evaluation.h"
#include "tools/console/eval/test_data.h"
#include "tools/console/help.h"
#include "tools/console/json.h"
#include "tools/console/saved_run.h"
#include "train/research/task/adversarial/adversary.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

typedef struct job {
    bool help, json;
    const char *run; /* the first argument, which stands for --checkpoint; or NULL */
    const char *checkpoint, *split_name;
    const char *like; /* the run that says model and data; NULL: what is scored does */
    tally_split split;
    bool may_validate; /* the validation set stands in for a missing test set */
    bool is_published; /* a Hugging Face folder: its weights are the initial ones */
    bool may_train;    /* the training file stands in for a missing test set */
    bool other_data;   /* the command line names data */
    bool has_schema;   /* the run says what its data means */
} job;

/* Options that decide a score. */
static bool takes(const char *name)
{
    return cli_saved_takes(name) || tally_config_field_is_of(name, "adversary");
}

static bool inherits(const char *name)
{
    return cli_saved_inherits(name) || tally_config_field_is_of(name, "adversary");
}

static tally_status read_manifest(job *j, tally_run *run)
{
    json_auto_t *description = NULL;

    if (j->is_published) {
        TALLY_TRY(tally_description_of_published(&description, j->checkpoint,
                                                 tally_config_says(run, "adapter")));
    } else if (tally_description_is_embedded(j->like)) {
        TALLY_TRY(tally_description_find(&description, j->like));
        if (!description) return TALLY_OK; /* the command line says all */
    } else {
        TALLY_TRY(tally_description_read(&description, j->like));
    }
    j->has_schema = json_object_get(description, "schema") != NULL;
    return tally_config_read(run, j->like, description, inherits);
}

static tally_status read_split(job *j)
{
    const char *name = j->split_name ? j->split_name : "test";

    if (strcmp(name, "validation") == 0 || strcmp(name, "val") == 0) name = "validate";
    return cli_split_parse("tally eval", name, &j->split);
}

static const char *split_label(tally_split split)
{
    return split == TALLY_VALIDATE ? "validation" : cli_split_names[split];
}

/* A score on training data is called so, whichever option has named the data. */
static tally_split reported_split(const job *j, const tally_run *run)
{
    return run_scores_training_data(run, j->split) ? TALLY_TRAIN : j->split;
}

static tally_status fail_empty_split(const job *j)
{
    return TALLY_FAIL(OPTION, "there are no %s samples; %s", split_label(j->split),
                      j->split == TALLY_TEST
                          ? "name a file or a folder with --test-data PATH, or choose "
                            "--split validate or --split train"
                          : "choose another --split");
}

/* Other options of the model, such as its quantization, do not. */
static bool names_model(const tally_run *run)
{
    return tally_config_says(run, "model.dir") ||
           (run->config && tally_settings_winner(run->config, "model"));
}

/* Files of texts have no test split of their own. */
static bool is_evaluated_whole(const tally_run *run)
{
    const char *data = run->options->data;

    return tally_spec_provides(&tally_source_family, data, "sequences") ||
           tally_spec_provides(&tally_source_family, data, "token_files") ||
           tally_spec_provides(&tally_source_family, data, "labeled_texts");
}

static tally_status resolve(void *context, tally_run *run)
{
    job *j = context;

    if (j->run && j->checkpoint)
        return TALLY_FAIL(OPTION, "tally eval takes %s or --checkpoint %s, not both",
                          j->run, j->checkpoint);
    if (j->run) j->checkpoint = j->run;
    if (!j->checkpoint)
        return TALLY_FAIL(
            OPTION, "tally eval needs a run folder or a Hugging Face model's folder "
                    "as its first argument, such as tally eval runs/a");
    j->is_published = tally_pretrained_is_meant(j->checkpoint);
    if (j->is_published && (j->like || names_model(run)))
        return TALLY_FAIL(OPTION, "%s is a model itself; remove --model and --like",
                          j->checkpoint);
    if (!j->like) j->like = j->checkpoint;
    run->like = j->like;
    bool other_data = j->other_data = cli_test_data_is_named(run);
    bool holds_out = tally_config_says(run, "validate");

    if (tally_config_says(run, "data.validation")) {
        if (!j->split_name) j->split_name = "validate";
        if (!holds_out) TALLY_TRY(tally_run_set(run, "validate", "0"));
    }
    j->may_validate = !j->split_name && !other_data;
    TALLY_TRY(read_split(j));
    TALLY_TRY(read_manifest(j, run));
    if (j->is_published && !other_data)
        return TALLY_FAIL(OPTION, "%s has no data of its own; give --data FILE",
                          j->checkpoint);
    if (other_data && !holds_out && j->split == TALLY_TRAIN) /* all of its samples */
        TALLY_TRY(tally_run_set(run, "validate", "0"));
    TALLY_TRY(tally_config_resolve(run));
    j->may_train =
        !j->split_name && other_data && (j->is_published || is_evaluated_whole(run));
    if (j->may_train && !holds_out) {
        TALLY_TRY(tally_run_set(run, "validate", "0"));
        TALLY_TRY(tally_config_resolve(run));
    }
    TALLY_TRY(cli_saved_leave_trainer(run));
    if (!j->has_schema || j->split != TALLY_TEST) return TALLY_OK;
    return cli_test_data_isolate(run, j->split_name != NULL);
}

/* What the weights score, and what they do where an adversary moves the samples. */
typedef struct scores {
    uint64_t step; /* that the weights are of */
    tally_score plain, opposed;
    double auc;
} scores;

static int add_opposed(json_t *json, const tally_run *run, const tally_score *s)
{
    double n = (double)s->count,
           accuracy = run->f->classifies ? (double)s->correct / n : (double)NAN;

    if (!run->adversary) return 0;
    return json_object_set_new(json, "adversary",
                               json_string(run->options->adversary)) |
           json_object_set_new(json, "robust_accuracy", cli_json_number(accuracy)) |
           json_object_set_new(json, "robust_loss", cli_json_number(s->loss_sum / n));
}

static tally_status print_json(const job *j, const tally_run *run, const scores *of,
                               const tally_evaluation *v)
{
    const tally_score *s = &of->plain;
    const double n = (double)s->count, loss = s->loss_sum / n,
                 accuracy = run->f->classifies ? (double)s->correct / n : (double)NAN,
                 bits = tally_bits_per_byte(run, j->split, loss);
    json_t *json = json_pack(
        "{s:s, s:o, s:o, s:o, s:o, s:o, s:I, s:I, s:i}", "split",
        cli_split_names[reported_split(j, run)], "accuracy", cli_json_number(accuracy),
        "auc", cli_json_number(of->auc), "loss", cli_json_number(loss), "perplexity",
        cli_json_number(isnan(bits) ? bits : exp(loss)), "bits_per_byte",
        cli_json_number(bits), "samples", (json_int_t)s->count, "step",
        (json_int_t)of->step, "ranks", run->comm->size);

    if (!json || add_opposed(json, run, &of->opposed) || cli_evaluation_json(json, v)) {
        json_decref(json);
        return TALLY_FAIL(MEMORY, "no memory for the score as JSON");
    }
    TALLY_TRY(cli_json_print(json));
    return TALLY_OK;
}

static void print_opposed(const tally_run *run, const tally_score *s)
{
    double n = (double)s->count;

    if (!run->adversary) return;
    printf("under %s: ", run->options->adversary);
    if (run->f->classifies) printf("accuracy %.2f %%, ", 100 * (double)s->correct / n);
    printf("loss %.4f\n", s->loss_sum / n);
}

static tally_status print_score(const job *j, const tally_run *run, const scores *of,
                                const tally_evaluation *v)
{
    const tally_score *s = &of->plain;
    double n = (double)s->count, loss = s->loss_sum / n,
           bits = tally_bits_per_byte(run, j->split, loss);
    char text[32] = "not finite";

    if (j->json) return print_json(j, run, of, v);
    if (isfinite(loss)) snprintf(text, sizeof text, "%.4f", loss);
    if (!j->may_train || j->split != TALLY_TRAIN)
        printf("%s ", split_label(reported_split(j, run)));
    if (run->f->classifies) printf("accuracy %.2f %%, ", 100 * (double)s->correct / n);
    printf("loss %s", text);
    if (!isnan(bits))
        printf(", perplexity %s, %.3f bits per byte", TALLY_DIGITS(exp(loss), 4), bits);
    printf(" on %llu %s%s", (unsigned long long)s->count,
           isnan(bits) ? "sample" : "token", tally_text_plural(s->count));
    if (!j->is_published)
        printf(", weights of step %llu", (unsigned long long)of->step);
    putchar('\n');
    if (!isnan(of->auc)) printf("AUC %.4f\n", of->auc);
    print_opposed(run, &of->opposed);
    cli_evaluation_print(stdout, v);
    return TALLY_OK;
}

static tally_status score_opposed(const job *j, tally_run *run, tally_score *score)
{
    if (!run->adversary) return TALLY_OK;
    run->adversary->scores = true;
    tally_status status = tally_run_score(run, j->split, score);
    run->adversary->scores = false;
    return status;
}

static tally_status evaluate(const void *context, tally_run *run)
{
    job own = *(const job *)context, *j = &own; /* ranks may be threads */
    tally_comm *c = run->comm;
    scores of = {0};

    if (j->may_validate && !run->sampler.test_count && run->sampler.validate_count)
        j->split = TALLY_VALIDATE;
    if (j->may_train && !run->sampler.test_count)
        j->split = run->source.validate_count ? TALLY_VALIDATE : TALLY_TRAIN;
    if (!j->is_published) TALLY_TRY(cli_saved_load(run, j->checkpoint, &of.step));
    cli_test_data_report(run, j->split, j->other_data);
    TALLY_TRY(run_score_split(run, j->split, &of.plain, &of.auc));
    if (of.plain.count == 0) TALLY_TRY(tally_agree(c, fail_empty_split(j)));
    TALLY_TRY(score_opposed(j, run, &of.opposed));
    tally_evaluation verdict;
    tally_status status = tally_evaluation_open(&verdict, run, j->split);
    if (!status && c->rank == 0) status = print_score(j, run, &of, &verdict);
    tally_evaluation_close(&verdict);
    return status;
}

static void print_help(const cli_flag *flags)
{
    fputs(
        "tally eval RUN [--option value | --option=value] ...\n\n"
        "  RUN                         a run folder (its newest intact checkpoint), a\n"
        "                              checkpoint, a .safetensors file or a Hugging Face\n"
        "                              model folder\n",
        stdout);
    cli_help_flags(stdout, flags);
    fputs(
        "\nOptions of tally train that apply: --test-data --validation-data --adversary",
        stdout);
    cli_saved_print_options();
    fputs("\n(`tally train --help`).\n", stdout);
}

static tally_status run_eval(cli_failure *failure, int count, char *const *words)
{
    job j = {0};
    const cli_flag flags[] = {
        {"checkpoint", &j.checkpoint, NULL,    "RUN",  "the same as the first argument"     },
        {"like",       &j.like,       NULL,    "RUN",
         "a run with the same model and data, for a file that holds "
         "only weights"                                                                     },
        {"split",      &j.split_name, NULL,    "NAME",
         "train, validate or test (test, else validate)"                                    },
        {"json",       NULL,          &j.json, NULL,   "one line of JSON on standard output"},
        CLI_LAST_FLAGS(&j.help),
    };
    const cli_grammar grammar = {"tally eval", flags, takes};
    const cli_saved_command command = {&grammar, &j.run,   &j.help, print_help,
                                       resolve,  evaluate, &j};

    return cli_saved_run(&command, failure, count, words);
}

const cli_command cli_eval = {"eval", "evaluate saved weights on a split of the data",
                              run_eval};
