/* predict.c — `tally predict`: a prediction for each sample of a file.
 *
 *     input (tools/predict) -> a batch of features -> api/inference -> a line per sample
 *
 * Memory does not depend on the size of the input.  In each round every rank predicts one part,
 * or one batch if the parts are few, and rank 0 writes the lines in the order of the input. */

#include "api/inference/inference.h"
#include "base/aliases.h"
#include "base/allocation.h"
#include "base/scalar.h"
#include "base/system/clock.h"
#include "base/text.h"
#include "comm/comm.h"
#include "data/io/file_name.h"
#include "model/model.h"
#include "plan/request/names.h"
#include "run/checkpoint/rewind/outputs.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/help.h"
#include "tools/console/words.h"
#include "tools/predict/input.h"
#include "tools/predict/ranks.h"
#include "tools/predict/writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

typedef struct job {
    const char **files; /* has room for all arguments */
    size_t count;
    predict_option *options; /* the same */
    size_t option_count;
    const char *run, *data, *out, *format, *read, *like, *model, *edges;
    bool help, all_classes, quiet;
    cli_failure *failure;
    tally_status parsed; /* the status of the arguments */
} job;

static const char usage[] =
    "tally predict RUN [FILE ... | --data SPEC] [--output FILE] [--format csv|jsonl]\n"
    "              [--probabilities]\n\n"
    "RUN is a run folder of tally train --output, one checkpoint, a .safetensors file,\n"
    "or a Hugging Face classifier.\n"
    "FILE is data like that of training: a table with the same columns in any order, or LIBSVM\n"
    "samples (default: standard input); an IDX file; images; or a folder of such files.\n"
    "A model of a graph predicts every node of FILE (default: the graph of training).\n"
    "Under tally launch the ranks divide the work.\n"
    "--data.KEY VALUE sets an option of its data source, such as --data.header false; see\n"
    "tally info data csv.\n\n";

/* ---- arguments ---- */

static tally_status add_path(void *context, const char *argument)
{
    job *j = context;

    if (argument[0] == '-' && argument[1]) {
        const char *advice = tally_alias_advice(TALLY_ALIAS_FLAG, NULL,
                                                argument + strspn(argument, "-"));

        return TALLY_FAIL(
            OPTION, "tally predict has no option %s; %s", argument,
            advice == tally_alias_deleted ? advice : "tally predict --help lists them");
    }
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
        {"edges",         &j->edges,  NULL,            "PATH",
         "the edges between the nodes of FILE (those of training)"                                  },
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
    if (j->edges) j->options[j->option_count++] = (predict_option){"edges", j->edges};
    if (!j->run)
        return TALLY_FAIL(OPTION, "tally predict needs a run folder, such as "
                                  "tally predict runs/a new.csv -o predictions.csv");
    if (j->count && j->data)
        return TALLY_FAIL(OPTION, "tally predict takes a file or --data, not both: %s",
                          j->files[0]);
    TALLY_TRY(tally_config_check_data_name(NULL, j->data));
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
    bool is_sparse;
    tally_sparse_batch sparse; /* then in place of x */
    predict_writer writer;
    size_t from[PREDICT_BATCH], count; /* of the batch's rows in the writer */
    predict_ranks ranks;
    double reported; /* the time of the last line of progress */
} predictor;

static tally_status open_input(const job *j, predictor *k)
{
    const tally_inference_origin origin = {j->run, j->like, j->model, j->data};

    TALLY_TRY(tally_inference_describe(&k->model, &origin));
    TALLY_TRY(outputs_check(j->out, k->model->description));
    TALLY_TRY(outputs_check_value(j->out, k->model->path));
    for (size_t i = 0; i < j->count; i++)
        TALLY_TRY(outputs_check_value(j->out, j->files[i]));
    for (size_t i = 0; i < j->option_count; i++)
        TALLY_TRY(outputs_check_value(j->out, j->options[i].value));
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
    k->is_sparse = tally_sparse_source_of(s) && tally_inference_takes_sparse(k->model);
    k->x = tally_allocate(k->is_sparse ? 1 : tally_inference_batch(s) * s->features,
                          sizeof *k->x);
    k->y = tally_allocate(PREDICT_BATCH * s->classes, sizeof *k->y);
    if (k->x && k->y) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %d samples", PREDICT_BATCH);
}

/* ---- batches ---- */

static tally_status read_batch(predictor *k, bool is_own, bool *found)
{
    k->input.reader->begin_batch(&k->input);
    k->count = 0;
    while (k->count < (k->is_sparse ? PREDICT_BATCH
                                    : tally_min(tally_inference_batch(&k->input.source),
                                                PREDICT_BATCH))) {
        TALLY_TRY(k->input.reader->next(&k->input, found));
        if (!*found) return TALLY_OK;
        if (is_own)
            TALLY_TRY(predict_writer_keep(&k->writer, k->input.cells, k->input.row,
                                          &k->from[k->count]));
        k->count++;
        k->input.counts.samples++;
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
    if (k->is_sparse) {
        TALLY_TRY(
            tally_sparse_fetch(s, k->input.split, rows, k->count, &k->sparse, labels));
        TALLY_TRY(tally_inference_predict_sparse(k->model, &k->sparse, k->y, k->best));
    } else {
        TALLY_TRY(s->ops->fetch(s, k->input.split, rows, k->count, k->x, labels));
        TALLY_TRY(
            tally_inference_predict_features(k->model, k->x, k->count, k->y, k->best));
    }
    for (size_t i = 0; i < k->count; i++)
        TALLY_TRY(predict_writer_row(&k->writer, k->from[i], k->best[i],
                                     k->y + i * s->classes));
    predict_writer_clear(&k->writer);
    return predict_ranks_flush(&k->ranks);
}

/* ---- parts ---- */

static void report_progress(const job *j, predictor *k, size_t part)
{
    enum { INTERVAL = 8 }; /* seconds */

    const double now = tally_monotonic_seconds();

    if (j->quiet || k->ranks.comm->rank > 0 || now - k->reported < INTERVAL) return;
    k->reported = now;
    fprintf(stderr, "tally: predicting part %zu of %zu; %zu samples are read%s\n",
            part + 1, k->input.parts, k->input.counts.samples,
            k->ranks.comm->size > 1 ? " on rank 0" : "");
}

static tally_status open_part(predictor *k, size_t part)
{
    if (part == 0) return TALLY_OK;
    TALLY_TRY(k->input.reader->open_part(&k->input, part));
    return predict_writer_begin_part(&k->writer);
}

static tally_status predict_part(const job *j, predictor *k, size_t part)
{
    if (part >= k->input.parts) return TALLY_OK;
    TALLY_TRY(open_part(k, part));
    for (bool found = true; found; report_progress(j, k, part)) {
        TALLY_TRY(read_batch(k, true, &found));
        TALLY_TRY(predict_batch(k));
    }
    return TALLY_OK;
}

static tally_status divide_parts(const job *j, predictor *k)
{
    const tally_comm *c = k->ranks.comm;

    for (size_t first = 0; first < k->input.parts; first += (size_t)c->size)
        TALLY_TRY(predict_ranks_collect(&k->ranks,
                                        predict_part(j, k, first + (size_t)c->rank)));
    return predict_ranks_sum(&k->ranks, &k->input.counts);
}

/* Reads a batch for each rank, and predicts its own. */
static tally_status predict_round(predictor *k, bool *found)
{
    const tally_comm *c = k->ranks.comm;

    for (int rank = 0; rank < c->size && *found; rank++) {
        TALLY_TRY(read_batch(k, rank == c->rank, found));
        if (rank == c->rank) TALLY_TRY(predict_batch(k));
    }
    return TALLY_OK;
}

static tally_status divide_batches(const job *j, predictor *k)
{
    tally_comm *c = k->ranks.comm;

    k->input.is_silent = c->rank > 0;
    for (size_t part = 0; part < k->input.parts; part++) {
        TALLY_TRY(tally_agree(c, open_part(k, part)));
        for (bool found = true; found; report_progress(j, k, part)) {
            tally_status status = predict_round(k, &found);
            size_t samples = status ? SIZE_MAX : k->input.counts.samples;

            TALLY_TRY(comm_broadcast(c, 0, &samples, sizeof samples));
            if (!status && samples != SIZE_MAX && samples != k->input.counts.samples)
                status = TALLY_FAIL(FORMAT, "the input has other rows than on rank 0");
            TALLY_TRY(predict_ranks_collect(&k->ranks, status));
        }
    }
    return TALLY_OK;
}

static void print_summary(const job *j, const predict_input *r)
{
    const predict_counts *n = &r->counts;
    const size_t skipped = n->skipped_lines + n->skipped;
    const tally_passage warnings = tally_strbuf_text(&r->warnings);
    char text[4096];

    for (size_t at = 0; at < warnings.n; at += strlen(warnings.at + at) + 1)
        cli_say(stderr, "tally: warning: ", warnings.at + at);
    if (*n->clocks) cli_say(stderr, "tally: warning: ", n->clocks);
    if (j->quiet && skipped)
        fprintf(stderr, "tally: warning: no prediction for %zu skipped %s%s\n", skipped,
                n->skipped ? "file" : "line", tally_text_plural(skipped));
    if (j->quiet) return;
    if (r->source.shape[0] && *r->source.note)
        cli_say(stderr, "tally: data: ", r->source.note);
    fprintf(stderr, "predicted %zu sample%s", n->samples,
            tally_text_plural(n->samples));
    predict_counts_describe(n, r->source.features, text, sizeof text);
    tally_text_append(text, sizeof text, &(size_t){strlen(text)}, "%s", r->omissions);
    cli_say(stderr, "", text);
}

/* Collective over k->ranks.comm. */
static tally_status predict(const job *j, predictor *k)
{
    tally_comm *c = k->ranks.comm;
    const bool has_few_parts =
        k->input.parts < (size_t)c->size && !k->input.has_small_parts;

    TALLY_TRY(
        tally_agree(c, c->rank == 0 ? predict_writer_create(&k->writer) : TALLY_OK));
    k->reported = tally_monotonic_seconds();
    return has_few_parts ? divide_batches(j, k) : divide_parts(j, k);
}

static tally_status finish(const job *j, predictor *k)
{
    TALLY_TRY(predict_input_check_empty(&k->input));
    TALLY_TRY(predict_writer_finish(&k->writer));
    print_summary(j, &k->input);
    return TALLY_OK;
}

/* ---- ranks ---- */

static tally_status open_predictor(const job *j, predictor *k)
{
    TALLY_TRY(open_input(j, k));
    for (size_t i = 0; i < k->input.files.count; i++)
        TALLY_TRY(outputs_check_value(j->out, k->input.files.path[i]));
    TALLY_TRY(load_model(k));
    k->writer = (predict_writer){
        .path = j->out,
        .json = wants_json(j),
        .all_classes = j->all_classes && k->input.schema.target.kind == TALLY_CATEGORY,
        .schema = &k->input.schema,
        .text_columns = k->input.text_columns,
        .last_column = k->input.last_column,
        .form = k->input.form};
    return predict_writer_open(&k->writer);
}

static uint64_t fingerprint(const predictor *k)
{
    const tally_checkpoint *weights = &k->model->weights;

    return XXH3_64bits_withSeed(weights->w,
                                weights->layout->length * sizeof *weights->w,
                                predict_input_fingerprint(&k->input));
}

/* Rank 0 opens first, and so fills the cache.  Another rank takes part if it finds the same input
 * and weights: it may lack them, or see a later checkpoint. */
static tally_status choose_ranks(const job *j, predictor *k, tally_comm *c, bool *works)
{
    const bool is_first = c->rank == 0;

    TALLY_TRY(tally_agree(c, is_first ? open_predictor(j, k) : TALLY_OK));
    uint64_t wanted =
        is_first && c->size > 1 && !k->input.is_stdin ? fingerprint(k) : 0;

    TALLY_TRY(comm_broadcast(c, 0, &wanted, sizeof wanted));
    *works = is_first || (wanted && !open_predictor(j, k) && fingerprint(k) == wanted);
    tally_error_clear();
    TALLY_TRY(tally_comm_split(c, !*works, c->rank, &k->ranks.comm));
    if (!is_first) return TALLY_OK;
    if (*k->model->warning) cli_say(stderr, "tally: warning: ", k->model->warning);
    if (wanted && k->ranks.comm->size < c->size)
        fprintf(
            stderr,
            "tally: warning: predicting on %d of %d ranks; the others cannot read the model and the input of rank 0\n",
            k->ranks.comm->size, c->size);
    return TALLY_OK;
}

static tally_status run_ranks(const job *j, predictor *k, tally_comm *c)
{
    bool works = false;

    TALLY_TRY(cli_meet(c, j->parsed));
    TALLY_TRY(choose_ranks(j, k, c, &works));
    tally_status status = works ? predict(j, k) : TALLY_OK;

    /* Only idle ranks remain to be told.  A failure in a transfer aborts the job. */
    if (status && k->ranks.comm->size > 1 &&
        (!tally_error_agreed() || k->ranks.comm->size == c->size))
        return status;
    if (!status && c->rank == 0) status = finish(j, k);
    return tally_agree(c, status);
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    predictor k = {.ranks.writer = &k.writer};
    tally_status status = run_ranks(j, &k, c);

    predict_ranks_close(&k.ranks);
    predict_writer_close(&k.writer);
    tally_inference_close(k.model);
    predict_input_close(&k.input);
    tally_sparse_batch_close(&k.sparse);
    free(k.x);
    free(k.y);
    status = cli_failure_on_rank(j->failure, c, status);
    if (k.ranks.comm) tally_comm_close(k.ranks.comm);
    return status;
}

static tally_status run_predict(cli_failure *failure, int count, char *const *arguments)
{
    TALLY_SCOPED const char **files = tally_allocate((size_t)count + 1, sizeof *files);
    TALLY_SCOPED predict_option *options =
        tally_allocate((size_t)count + 1, sizeof *options);
    job j = {.files = files, .options = options, .failure = failure};

    j.parsed = parse_arguments(&j, count, arguments);
    if (j.help) return TALLY_OK;
    return tally_launch("auto", on_rank, &j);
}

const cli_command cli_predict = {"predict", "predict classes or values for new samples",
                                 run_predict};
