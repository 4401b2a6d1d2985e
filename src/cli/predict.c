/* predict.c — `tally predict`: a class and its probability for each row of a file.
 *
 *     run folder or checkpoint -> schema, model, weights
 *     rows, some at a time     -> samples by the schema -> answers -> a line each
 *
 * It needs nothing but the folder: neither the training file nor the machine.  Memory does
 * not depend on the size of the file.  Under a launcher rank 0 does it alone. */

#include "base/text.h"
#include "tools/console/arguments.h"
#include "tools/console/command.h"
#include "tools/console/words.h"
#include "tools/inference/inference.h"
#include "tools/inference/outputs.h"
#include "tools/predict/input.h"
#include "tools/predict/writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    cli_failure *failure;
    const char **files; /* owned */
    size_t count;
    const char *run, *data, *out, *format, *read, *like, *model;
    bool help, every, quiet;
    tally_status asked; /* of reading the words; agreed on once there are ranks */
} job;

static const char usage[] =
    "tally predict RUN [FILE ... | --data SPEC] [--out FILE] [--format csv|jsonl]\n"
    "              [--probabilities]\n"
    "\n"
    "  RUN                  a run folder of tally train --out, one checkpoint, or a file\n"
    "                       of weights, .safetensors\n"
    "  FILE                 what the run was trained on: rows with the same columns in\n"
    "                       any order, rows in the format of LIBSVM, or a file of\n"
    "                       images in the format IDX (standard input, but for images);\n"
    "                       pictures, PNG or JPEG: any number, and folders of them\n"
    "  --data SPEC          instead of FILE: samples as tally train --data takes them;\n"
    "                       the test rows, or all where there are none\n"
    "  --out FILE, -o FILE  where to write (standard output)\n"
    "  --format csv|jsonl   delimited text, or a JSON object a line (jsonl for a\n"
    "                       FILE.jsonl, else csv)\n"
    "  --probabilities      one for each class, not of the predicted one alone\n"
    "  --read OPTIONS       how FILE is written where that is not clear, as options of\n"
    "                       its data, such as tally info data csv: header=false\n"
    "  --like RUN           a run that says what model and data the weights in a file are\n"
    "                       for, where it does not, as one from PyTorch\n"
    "  --model SPEC         instead of --like, with --data: the model\n"
    "  --quiet              say nothing but errors\n"
    "  --backtrace          show the places an error went through\n"
    "  --help               this page\n";

/* ---- words ---- */

static tally_status read_word(job *j, int count, char *const *words, int *at)
{
    const char *word = words[*at];
    bool found;

    TALLY_TRY(cli_arguments_value("--out", "-o", count, words, at, &j->out, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(
        cli_arguments_value("--data", "--data", count, words, at, &j->data, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(cli_arguments_value("--format", "--format", count, words, at, &j->format,
                                  &found));
    if (found) return TALLY_OK;
    TALLY_TRY(
        cli_arguments_value("--like", "--like", count, words, at, &j->like, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(
        cli_arguments_value("--model", "--model", count, words, at, &j->model, &found));
    if (found) return TALLY_OK;
    TALLY_TRY(
        cli_arguments_value("--read", "--read", count, words, at, &j->read, &found));
    if (found || strcmp(word, "--backtrace") == 0) return TALLY_OK;
    j->help |= strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
    j->every |= strcmp(word, "--probabilities") == 0;
    j->quiet |= strcmp(word, "--quiet") == 0;
    if (j->help || strcmp(word, "--probabilities") == 0 || strcmp(word, "--quiet") == 0)
        return TALLY_OK;
    if (word[0] == '-' && word[1])
        return TALLY_FAIL(OPTION,
                          "tally predict has no option %s; tally predict --help lists "
                          "them",
                          word);
    if (j->run)
        j->files[j->count++] = word;
    else
        j->run = word;
    return TALLY_OK;
}

static tally_status read_words(job *j, int count, char *const *words)
{
    j->files = calloc((size_t)count + 1, sizeof *j->files);
    if (!j->files) return TALLY_FAIL(MEMORY, "no memory for %d words", count);
    for (int i = 0; i < count; i++)
        TALLY_TRY(read_word(j, count, words, &i));
    if (j->help) return TALLY_OK;
    if (!j->run)
        return TALLY_FAIL(OPTION, "tally predict needs a run folder, such as "
                                  "tally predict runs/a new.csv -o answers.csv");
    if (j->count && j->data)
        return TALLY_FAIL(OPTION, "tally predict takes a file or --data, not both: %s",
                          j->files[0]);
    if (j->format && strcmp(j->format, "csv") != 0 && strcmp(j->format, "jsonl") != 0)
        return TALLY_FAIL(OPTION, "tally predict: format=%s is not one of csv|jsonl",
                          j->format);
    return TALLY_OK;
}

static bool wants_json(const job *j)
{
    size_t n = j->out ? strlen(j->out) : 0;

    if (j->format) return strcmp(j->format, "jsonl") == 0;
    return n > 6 && strcmp(j->out + n - 6, ".jsonl") == 0;
}

/* ---- the model ---- */

/* Everything is owned. */
typedef struct work {
    tally_inference *model;
    predict_rows rows;
    tally_real *x, *y;         /* the features and the predictions of one batch */
    size_t best[PREDICT_ROWS]; /* the predicted classes */
    predict_writer writer;
    size_t from[PREDICT_ROWS], count; /* of the batch's rows in the writer */
} work;

static tally_status open_rows(const job *j, work *k)
{
    const tally_inference_origin origin = {j->run, j->like, j->model, j->data};

    TALLY_TRY(tally_inference_describe(&k->model, &origin));
    const json_t *schema = k->model->schema;
    char *text = schema ? json_dumps(schema, JSON_COMPACT) : NULL;
    if (schema && !text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    tally_status status = predict_rows_open(
        &k->rows, &(predict_asked){.file = j->files[0],
                                   .files = j->files,
                                   .count = j->count,
                                   .data = j->data,
                                   .read = j->read,
                                   .run = j->run,
                                   .trained = k->model->run.options->data,
                                   .schema = text});
    free(text);
    return status;
}

static tally_status load_model(work *k)
{
    const tally_source *s = &k->rows.source;

    TALLY_TRY(tally_inference_load(k->model, s));
    TALLY_TRY(tally_inference_check_predicts(k->model));
    if (*k->model->warning) cli_say(stderr, "tally: warning: ", k->model->warning);
    k->x = tally_allocate(PREDICT_ROWS * s->features, sizeof *k->x);
    k->y = tally_allocate(PREDICT_ROWS * s->classes, sizeof *k->y);
    if (k->x && k->y) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %d samples", PREDICT_ROWS);
}

/* ---- batches ---- */

static tally_status read_rows(work *k, bool *found)
{
    predict_rows_turn(&k->rows);
    k->count = 0;
    while (k->count < PREDICT_ROWS) {
        TALLY_TRY(predict_rows_next(&k->rows, found));
        if (!*found) return TALLY_OK;
        TALLY_TRY(predict_writer_keep(&k->writer, k->rows.cells, &k->from[k->count]));
        k->count++;
    }
    return TALLY_OK;
}

static tally_status predict_batch(work *k)
{
    const tally_source *s = &k->rows.source;
    uint64_t rows[PREDICT_ROWS];
    int32_t labels[PREDICT_ROWS];

    if (k->count == 0) return TALLY_OK;
    for (size_t i = 0; i < k->count; i++)
        rows[i] = k->rows.first + i;
    TALLY_TRY(s->ops->fetch(s, k->rows.split, rows, k->count, k->x, labels));
    TALLY_TRY(
        tally_inference_predict_features(k->model, k->x, k->count, k->y, k->best));
    for (size_t i = 0; i < k->count; i++)
        TALLY_TRY(predict_writer_row(&k->writer, k->from[i], k->best[i],
                                     k->y + i * s->classes));
    predict_writer_forget(&k->writer);
    return TALLY_OK;
}

/* What a reader of the answers should know of them. */
static void tell(const job *j, const predict_rows *r)
{
    if (j->quiet) return;
    fprintf(stderr, "%zu rows", r->count);
    if (r->missing)
        fprintf(stderr,
                "; %zu cells without a value were taken for the mean of training",
                r->missing);
    if (r->unknown)
        fprintf(stderr, "; %zu cells have a word that training had not", r->unknown);
    if (r->left_out)
        fprintf(stderr, "; %zu file%s without a picture", r->left_out,
                tally_text_plural(r->left_out));
    fputc('\n', stderr);
}

static tally_status predict(const job *j, work *k)
{
    bool found = true;

    TALLY_TRY(open_rows(j, k));
    TALLY_TRY(load_model(k));
    k->writer = (predict_writer){.path = j->out,
                                 .json = wants_json(j),
                                 .every = j->every &&
                                          k->rows.schema.target.kind == TALLY_CATEGORY,
                                 .schema = &k->rows.schema,
                                 .form = k->rows.form};
    TALLY_TRY(predict_writer_open(&k->writer));
    TALLY_TRY(predict_writer_head(&k->writer));
    while (found) {
        TALLY_TRY(read_rows(k, &found));
        TALLY_TRY(predict_batch(k));
    }
    TALLY_TRY(predict_writer_finish(&k->writer));
    tell(j, &k->rows);
    return TALLY_OK;
}

static void release(work *k)
{
    predict_writer_close(&k->writer);
    tally_inference_close(k->model);
    predict_rows_close(&k->rows);
    free(k->x);
    free(k->y);
    free(k);
}

static tally_status work_alone(const job *j)
{
    work *k = calloc(1, sizeof *k);

    if (!k) return TALLY_FAIL(MEMORY, "no memory to predict");
    tally_status status = predict(j, k);
    release(k);
    return status;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    const job *j = context;
    tally_status status = cli_meet(c, j->asked);

    if (!status) status = tally_agree(c, c->rank == 0 ? work_alone(j) : TALLY_OK);
    return cli_failure_on_rank(j->failure, c, status);
}

static tally_status run_predict(cli_failure *failure, int count, char *const *words)
{
    job j = {.failure = failure};

    j.asked = read_words(&j, count, words);
    if (j.help) {
        fputs(usage, stdout);
        free(j.files);
        return TALLY_OK;
    }
    tally_status status = tally_launch("auto", on_rank, &j);
    free(j.files);
    return status;
}

const cli_command cli_predict = {"predict", "classes or numbers for the rows of a file",
                                 run_predict};
