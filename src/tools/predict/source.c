/* source.c — rows of any source that is no table with columns; the number of each is the
 * one cell that is written beside its answer.
 *
 *     new.txt                   rows in the format of LIBSVM, with labels or without
 *     new-images-idx3-ubyte     pictures alone
 *     --data SPEC               the test rows of any source, or all if it has none */

#include "data/source.h"

#include "data/tabular/libsvm_parse.h"
#include "tools/predict/input.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct samples {
    size_t next, count; /* rows of the split */
    predict_single single;
} samples;

static void turn(predict_rows *r)
{
    const samples *p = r->inner;

    r->first = p->next;
}

static tally_status next(predict_rows *r, bool *found)
{
    samples *p = r->inner;
    char number[32];

    *found = p->next < p->count;
    if (!*found) return TALLY_OK;
    snprintf(number, sizeof number, "%zu", ++p->next);
    predict_single_set(&p->single, number);
    return TALLY_OK;
}

static void close(predict_rows *r)
{
    tally_source_close(&r->source);
}

/* ---- the source ---- */

static tally_status refuse_run(const predict_asked *a)
{
    return TALLY_FAIL(
        OPTION,
        "%s does not say what its columns mean: it was trained on data "
        "that has none, of which --data SPEC answers samples, or by an "
        "older Tally; tally eval scores it, and tally train --resume adds "
        "what is missing",
        a->run);
}

/* Indices count from where they did in training. */
static tally_status open_sparse(const predict_asked *a, const tally_about **about,
                                void **options)
{
    const tally_about *before;
    void *trained;

    TALLY_TRY(tally_family_open(&tally_source_family, a->trained, &before, &trained));
    bool zero_based = strcmp(before->name, "libsvm") == 0 &&
                      ((const tally_libsvm *)trained)->zero_based;
    tally_options_close(before, trained);
    TALLY_TRY(tally_family_open(&tally_source_family, "libsvm", about, options));
    if (zero_based)
        TALLY_TRY(
            tally_options_set("data libsvm", *about, *options, "zero_based", "true"));
    return tally_options_set("data libsvm", *about, *options, "train",
                             a->file ? a->file : "-");
}

static tally_status open_images(const predict_asked *a, const tally_about **about,
                                void **options)
{
    if (!a->file)
        return TALLY_FAIL(OPTION, "pictures are not read from standard input; expected "
                                  "files such as those of training");
    TALLY_TRY(tally_family_open(&tally_source_family, "idx", about, options));
    return tally_options_set("data idx", *about, *options, "dir", a->file);
}

/* What --data names, or else a file of the kind that the schema is of. */
static tally_status choose_source(const predict_asked *a, const tally_about **about,
                                  void **options)
{
    if (a->data) {
        TALLY_TRY(tally_family_open(&tally_source_family, a->data, about, options));
        bool table =
            strcmp((*about)->name, "csv") == 0 || strcmp((*about)->name, "libsvm") == 0;
        return table && !a->schema ? refuse_run(a) : TALLY_OK;
    }
    if (!a->schema) return refuse_run(a);
    json_t *schema = json_loads(a->schema, 0, NULL);
    bool pictures = json_object_get(schema, "picture") != NULL,
         text = json_object_get(schema, "tokens") != NULL;
    json_decref(schema);
    if (text)
        return TALLY_FAIL(
            OPTION, "%s was trained on a text: tally generate %s goes on with one",
            a->run, a->run);
    return pictures ? open_images(a, about, options) : open_sparse(a, about, options);
}

static tally_status open_source(tally_source *s, const predict_asked *a)
{
    const tally_about *about = NULL;
    void *options = NULL;
    tally_status status = choose_source(a, &about, &options);

    if (!status) status = predict_read_options(a, about, options);
    if (!status) return tally_source_answer(s, about, options, a->schema);
    if (about) tally_options_close(about, options);
    return status;
}

static tally_status open(predict_rows *r, const predict_asked *a)
{
    samples *p = r->inner;
    const tally_source *s = &r->source;

    TALLY_TRY(open_source(&r->source, a));
    if (s->labels > 1)
        return TALLY_FAIL(OPTION,
                          "data %s has %zu labels a row, and tally predict gives one: "
                          "tally eval scores them",
                          s->ops->about.name, s->labels);
    TALLY_TRY(predict_single_open(&p->single, r, a->schema, "row"));
    if (s->classes != tally_schema_classes(&r->schema))
        return TALLY_FAIL(OPTION, "data %s has %zu classes, and the model knows %zu",
                          s->ops->about.name, s->classes,
                          tally_schema_classes(&r->schema));
    r->split = s->test_count ? TALLY_TEST : TALLY_TRAIN;
    p->count = s->test_count ? s->test_count : s->train_count;
    return TALLY_OK;
}

const predict_kind predict_samples = {
    .size = sizeof(samples), .open = open, .turn = turn, .next = next, .close = close};
