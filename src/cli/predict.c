/* predict.c — `tally predict`: a prediction for each sample of a file.
 *
 *     input (tools/predict) -> a batch of features -> tools/inference -> a line per sample
 *
 * Memory does not depend on the size of the file.  Under a launcher only rank 0 works. */

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "model/model.h"
#include "run/config/names.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/words.h"
#include "tools/inference/inference.h"
#include "tools/predict/input.h"
#include "tools/predict/writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    const char **files; /* has room for all arguments */
    size_t count;
    predict_option *options; /* the same */
    size_t option_count;
    const char *run, *data, *out, *format, *read, *like, *model;
    bool help, all_classes, quiet;
} job;

static const char usage[] =
    "tally predict RUN [FILE ... | --data SPEC] [--output FILE] [--format csv|jsonl]\n"
    "              [--probabilities]\n\n"
    "RUN is a run folder of tally train --output, one checkpoint, a .safetensors file,\n"
    "or a Hugging Face classifier.\n"
    "FILE is data like that of training: a table with the same columns in any order, or LIBSVM\n"
    "samples (default: standard input); an IDX file; or any number of image files and folders.\n"
    "--data.KEY VALUE sets an option of its data source, such as --data.header false; see\n"
    "tally info data csv.\n\n";

/* ---- arguments ---- */

static tally_status add_path(void *context, const char *argument)
{
    job *j = context;

    if (argument[0] == '-' && argument[1])
        return TALLY_FAIL(OPTION,
                          "tally predict has no option %s; tally predict --help lists "
                          "them",
                          argument);
    if (j->run)
        j->files[j->count++] = argument;
    else
        j->run = argument;
    return TALLY_OK;
}

/* Moves each --data.KEY VALUE to j->options, and the other arguments to rest. */
static tally_status take_data_options(job *j, int count, char *const *arguments,
                                      char **rest, int *rest_count)
{
    static const char prefix[] = "--data.";

    for (int i = 0; i < count; i++) {
        const char *flag = arguments[i], *equals = strchr(flag, '=');

        if (strncmp(flag, prefix, strlen(prefix)) != 0) {
            rest[(*rest_count)++] = arguments[i];
            continue;
        }
        if (!equals && (i + 1 == count || strncmp(arguments[i + 1], "--", 2) == 0))
            return TALLY_FAIL(OPTION, "%s needs a value", flag);
        predict_option *o = &j->options[j->option_count++];

        flag += strlen(prefix);
        snprintf(o->key, sizeof o->key, "%.*s", (int)strcspn(flag, "="), flag);
        o->value = equals ? equals + 1 : arguments[++i];
    }
    return TALLY_OK;
}

static const char json_lines[] = ".jsonl .ndjson";

static bool wants_json(const job *j)
{
    if (j->format) return strcmp(j->format, "jsonl") == 0;
    return j->out && tally_name_ends_in(j->out, json_lines);
}

static tally_status check_output(const job *j)
{
    if (wants_json(j))
        return tally_name_check(j->out, json_lines, "--format jsonl writes JSON Lines");
    return tally_name_check(j->out, ".csv .tsv",
                            j->format ? "--format csv writes delimited text"
                                      : "tally predict writes .csv, .tsv or .jsonl");
}

static tally_status parse_arguments(job *j, int count, char *const *arguments)
{
    const cli_flag flags[] = {
        {"out",           &j->out,    NULL,            "FILE",
         "the output file: .csv, .tsv or .jsonl; also -o (standard output)"                         },
        {"data",          &j->data,   NULL,            "SPEC",
         "instead of FILE: a data source's test set, or all its samples if it has none"             },
        {"format",        &j->format, NULL,            "csv|jsonl",
         "delimited text, or a JSON object per line (jsonl for FILE.jsonl, otherwise csv)"          },
        {"probabilities", NULL,       &j->all_classes, NULL,
         "write the probabilities of all classes"                                                   },
        {"read",          &j->read,   NULL,            "OPTIONS",
         "options of FILE's data source as a list: header=false,point=comma"                        },
        {"like",          &j->like,   NULL,            "RUN",
         "a run with the same model and data, for a file that holds only weights"                   },
        {"model",         &j->model,  NULL,            "SPEC",
         "the model of such a file, with --data, instead of --like"                                 },
        {"quiet",         NULL,       &j->quiet,       NULL,        "print only errors and warnings"},
        CLI_LAST_FLAGS(&j->help),
    };

    TALLY_SCOPED char **rest = tally_allocate((size_t)count + 1, sizeof *rest);
    int rest_count = 0;

    if (!j->files || !j->options || !rest)
        return TALLY_FAIL(MEMORY, "no memory for the arguments");
    TALLY_TRY(take_data_options(j, count, arguments, rest, &rest_count));
    const tally_status status =
        cli_arguments_read_own(flags, rest_count, rest, add_path, j);
    if (j->help) {
        fputs(usage, stdout);
        cli_help_flags(stdout, flags);
        return TALLY_OK;
    }
    TALLY_TRY(status);
    if (!j->run)
        return TALLY_FAIL(OPTION, "tally predict needs a run folder, such as "
                                  "tally predict runs/a new.csv -o predictions.csv");
    if (j->count && j->data)
        return TALLY_FAIL(OPTION, "tally predict takes a file or --data, not both: %s",
                          j->files[0]);
    if (j->data && !j->model && tally_config_is_path(j->data)) {
        j->files[j->count++] = j->data;
        j->data = NULL;
    }
    if (j->format && strcmp(j->format, "csv") != 0 && strcmp(j->format, "jsonl") != 0)
        return TALLY_FAIL(OPTION, "tally predict: format=%s is not one of csv|jsonl",
                          j->format);
    return check_output(j);
}

/* ---- the model ---- */

/* Everything is owned. */
typedef struct predictor {
    tally_inference *model;
    predict_input input;
    tally_real *x, *y;          /* the features and the predictions of one batch */
    size_t best[PREDICT_BATCH]; /* the predicted classes */
    predict_writer writer;
    size_t from[PREDICT_BATCH], count; /* of the batch's rows in the writer */
} predictor;

static tally_status open_input(const job *j, predictor *k)
{
    const tally_inference_origin origin = {j->run, j->like, j->model, j->data};

    TALLY_TRY(tally_inference_describe(&k->model, &origin));
    const json_t *schema = k->model->schema;
    TALLY_SCOPED char *text = schema ? json_dumps(schema, JSON_COMPACT) : NULL;
    if (schema && !text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(tally_model_folder(k->model->run.options->model, folder));
    const predict_request request = {.files = j->files,
                                     .count = j->count,
                                     .data = j->data,
                                     .read = j->read,
                                     .options = j->options,
                                     .option_count = j->option_count,
                                     .run = j->run,
                                     .training_data = k->model->run.options->data,
                                     .schema = schema,
                                     .schema_text = text,
                                     .model_folder = folder};

    return predict_input_open(&k->input, &request);
}

static tally_status load_model(predictor *k)
{
    const tally_source *s = &k->input.source;

    TALLY_TRY(tally_inference_load(k->model, s));
    TALLY_TRY(tally_inference_check_predicts(k->model));
    if (*k->model->warning) cli_say(stderr, "tally: warning: ", k->model->warning);
    k->x = tally_allocate(tally_inference_batch(s) * s->features, sizeof *k->x);
    k->y = tally_allocate(PREDICT_BATCH * s->classes, sizeof *k->y);
    if (k->x && k->y) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %d samples", PREDICT_BATCH);
}

/* ---- batches ---- */

static tally_status read_batch(predictor *k, bool *found)
{
    k->input.reader->begin_batch(&k->input);
    k->count = 0;
    while (k->count <
           tally_min(tally_inference_batch(&k->input.source), PREDICT_BATCH)) {
        TALLY_TRY(k->input.reader->next(&k->input, found));
        if (!*found) return TALLY_OK;
        TALLY_TRY(predict_writer_keep(&k->writer, k->input.cells, k->input.row,
                                      &k->from[k->count]));
        k->count++;
        k->input.count++;
    }
    return TALLY_OK;
}

static tally_status predict_batch(predictor *k)
{
    const tally_source *s = &k->input.source;
    uint64_t rows[PREDICT_BATCH];
    int32_t labels[PREDICT_BATCH];

    if (k->count == 0) return TALLY_OK;
    for (size_t i = 0; i < k->count; i++)
        rows[i] = k->input.first + i;
    TALLY_TRY(s->ops->fetch(s, k->input.split, rows, k->count, k->x, labels));
    TALLY_TRY(
        tally_inference_predict_features(k->model, k->x, k->count, k->y, k->best));
    for (size_t i = 0; i < k->count; i++)
        TALLY_TRY(predict_writer_row(&k->writer, k->from[i], k->best[i],
                                     k->y + i * s->classes));
    predict_writer_clear(&k->writer);
    return TALLY_OK;
}

static void print_summary(const job *j, const predict_input *r)
{
    const size_t skipped = r->skipped_lines + r->skipped;

    if (j->quiet && skipped)
        fprintf(stderr, "tally: warning: no prediction for %zu skipped %s%s\n", skipped,
                r->skipped ? "file" : "line", tally_text_plural(skipped));
    if (j->quiet) return;
    if (r->source.shape[0] && *r->source.note)
        cli_say(stderr, "tally: data: ", r->source.note);
    fprintf(stderr, "predicted %zu sample%s", r->count, tally_text_plural(r->count));
    if (r->missing)
        fprintf(stderr, "; %zu missing %s replaced by the training mean", r->missing,
                r->missing == 1 ? "value was" : "values were");
    if (r->unknown)
        fprintf(stderr, "; %zu %s a category that training did not see", r->unknown,
                r->unknown == 1 ? "cell has" : "cells have");
    if (r->skipped_lines)
        fprintf(stderr,
                "; %zu line%s of titles, names, units, totals or empty cells skipped",
                r->skipped_lines, tally_text_plural(r->skipped_lines));
    if (r->skipped)
        fprintf(stderr, "; %zu unreadable file%s skipped", r->skipped,
                tally_text_plural(r->skipped));
    cli_say(stderr, "", r->omissions);
}

static tally_status predict(const job *j, predictor *k)
{
    bool found = true;

    TALLY_TRY(open_input(j, k));
    TALLY_TRY(load_model(k));
    k->writer = (predict_writer){
        .path = j->out,
        .json = wants_json(j),
        .all_classes = j->all_classes && k->input.schema.target.kind == TALLY_CATEGORY,
        .schema = &k->input.schema,
        .text_columns = k->input.text_columns,
        .form = k->input.form};
    TALLY_TRY(predict_writer_open(&k->writer));
    while (found) {
        TALLY_TRY(read_batch(k, &found));
        TALLY_TRY(predict_batch(k));
    }
    TALLY_TRY(predict_writer_finish(&k->writer));
    print_summary(j, &k->input);
    return TALLY_OK;
}

static tally_status run_locally(const void *context)
{
    predictor k = {0};
    tally_status status = predict(context, &k);

    predict_writer_close(&k.writer);
    tally_inference_close(k.model);
    predict_input_close(&k.input);
    free(k.x);
    free(k.y);
    return status;
}

static tally_status run_predict(cli_failure *failure, int count, char *const *arguments)
{
    TALLY_SCOPED const char **files = tally_allocate((size_t)count + 1, sizeof *files);
    TALLY_SCOPED predict_option *options =
        tally_allocate((size_t)count + 1, sizeof *options);
    job j = {.files = files, .options = options};

    tally_status parsed = parse_arguments(&j, count, arguments);
    if (j.help) return TALLY_OK;
    return cli_launch_on_first_rank(failure, parsed, run_locally, &j);
}

const cli_command cli_predict = {"predict", "predict classes or values for new samples",
                                 run_predict};
