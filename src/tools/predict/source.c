/* source.c — the samples of any source that is not a table; each is identified by its number.
 *
 *     new.txt                   LIBSVM samples, with or without labels
 *     new-images-idx3-ubyte     IDX images without labels
 *     new.npy, new.npz          an array of images
 *     --data SPEC               the test set of any source, or all samples if it has none */

#include "data/source.h"

#include "base/aliases.h"
#include "base/declaration.h"
#include "base/option.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <string.h>

typedef struct source_reader {
    size_t next, count; /* samples of the split */
    predict_id_column id;
} source_reader;

static void begin_batch(predict_input *r)
{
    const source_reader *p = r->inner;

    r->first = p->next;
}

static tally_status next(predict_input *r, bool *found)
{
    source_reader *p = r->inner;
    char number[32];

    *found = p->next < p->count;
    if (!*found) return TALLY_OK;
    snprintf(number, sizeof number, "%zu", ++p->next);
    predict_id_column_set(&p->id, number);
    return TALLY_OK;
}

static void close(predict_input *r)
{
    tally_source_close(&r->source);
}

/* ---- the source ---- */

static tally_status refuse_run(const predict_request *a)
{
    return TALLY_FAIL(OPTION,
                      "%s has no schema that describes its columns: if its data "
                      "has no columns, use --data SPEC; otherwise "
                      "tally eval scores it, and tally train --resume adds the "
                      "schema",
                      a->run);
}

/* Feature indices start at 0 or 1, as in training. */
static tally_status open_sparse(const predict_request *a, const tally_about **about,
                                void **options)
{
    const tally_about *before;
    void *trained;
    char text[TALLY_OPTION_TEXT_MOST];

    TALLY_TRY(
        tally_family_open(&tally_source_family, a->training_data, &before, &trained));
    bool zero_based =
        strcmp(tally_options_get(before, trained, "zero_based", text), "true") == 0;
    tally_options_close(before, trained);
    TALLY_TRY(tally_family_open(&tally_source_family, "libsvm", about, options));
    if (zero_based)
        TALLY_TRY(
            tally_options_set("data libsvm", *about, *options, "zero_based", "true"));
    return tally_options_set("data libsvm", *about, *options, "train",
                             a->count ? a->files[0] : "-");
}

static tally_status open_images(const predict_request *a, const tally_about **about,
                                void **options)
{
    if (!a->count)
        return TALLY_FAIL(OPTION,
                          "images cannot be read from standard input; give files like "
                          "those of training");
    if (tally_name_is_of(a->files[0], ".npy .npz")) {
        TALLY_TRY(
            tally_family_open(&tally_source_family, "image_arrays", about, options));
        return tally_options_set("data image_arrays", *about, *options, "train",
                                 a->files[0]);
    }
    TALLY_TRY(tally_family_open(&tally_source_family, "idx", about, options));
    return tally_options_set("data idx", *about, *options, "dir", a->files[0]);
}

/* What --data names, or else a file of the kind that the schema is of. */
static tally_status choose_source(const predict_request *a, const tally_about **about,
                                  void **options)
{
    if (a->data) {
        TALLY_TRY(tally_family_open(&tally_source_family, a->data, about, options));
        bool table = tally_provides(*about, NULL, "tabular");
        return table && !a->schema ? refuse_run(a) : TALLY_OK;
    }
    if (!a->schema) return refuse_run(a);
    if (json_object_get(a->schema, "tokens"))
        return TALLY_FAIL(OPTION, "%s was trained on a text: use tally generate %s",
                          a->run, TALLY_QUOTED(a->run));
    return json_object_get(a->schema, "picture") ? open_images(a, about, options)
                                                 : open_sparse(a, about, options);
}

static tally_status open_source(tally_source *s, const predict_request *a)
{
    const tally_about *about = NULL;
    void *options = NULL;
    tally_status status = choose_source(a, &about, &options);

    if (!status) status = predict_read_options(a, about, options);
    if (!status) return tally_source_answer(s, about, options, a->schema_text);
    if (about) tally_options_close(about, options);
    return status;
}

static tally_status open(predict_input *r, const predict_request *a)
{
    source_reader *p = r->inner;
    const tally_source *s = &r->source;

    TALLY_TRY(open_source(&r->source, a));
    r->is_stdin = a->data ? strstr(a->data, "=-") != NULL
                          : !a->count || strcmp(*a->files, "-") == 0;
    const char *note =
        s->shape[0] ? "" : s->note; /* that of images is in the summary */

    for (char text[TALLY_NOTE_WARNING_MAX]; tally_note_take_warning(&note, text);)
        fprintf(stderr, "tally: warning: %s\n", text);
    if (s->labels > 1)
        return TALLY_FAIL(OPTION,
                          "data %s has %zu label%s per sample, but tally predict "
                          "supports one; use tally eval",
                          s->ops->about.name, s->labels, tally_text_plural(s->labels));
    TALLY_TRY(predict_id_column_open(&p->id, r, a->schema, "row"));
    if (s->classes != tally_schema_classes(&r->schema))
        return TALLY_FAIL(OPTION, "data %s has %zu class%s, but the model has %zu",
                          tally_member_label(&tally_source_family, s->ops->about.name),
                          s->classes, s->classes == 1 ? "" : "es",
                          tally_schema_classes(&r->schema));
    r->split = s->test_count ? TALLY_TEST : TALLY_TRAIN;
    p->count = s->test_count ? s->test_count : s->train_count;
    return TALLY_OK;
}

const predict_reader predict_source = {.size = sizeof(source_reader),
                                       .open = open,
                                       .begin_batch = begin_batch,
                                       .next = next,
                                       .close = close};
