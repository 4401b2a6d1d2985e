/* images.c — image files, a batch at a time; a folder stands for the files in it.
 *
 *     tally predict runs/a 1.jpg holiday         picture,predicted,probability
 *                                                1.jpg,cat,0.98
 *
 * Each image is resized and normalized as in training.  A file that cannot be decoded is
 * skipped with a warning. */

#include "base/allocation.h"
#include "base/text.h"
#include "data/image/decode/decode.h"
#include "data/image/folder/list.h"
#include "data/image/image_schema.h"
#include "data/io/file_name.h"
#include "tools/console/words.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

typedef struct images {
    const char *const *path; /* borrowed; of files and folders */
    size_t next, count;
    tally_image_list folder; /* the current one */
    size_t next_file;
    tally_name_list other_files, unread; /* in the folders */
    bool has_archive;
    tally_image_decoder reader;
    tally_image_schema schema;
    tally_real value[256];
    uint8_t *pixels; /* owned; of the current batch */
    size_t rows, capacity;
    predict_id_column id;
} images;

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const images *p = ((const predict_input *)s->inner)->inner;
    const tally_image_format *format = &p->reader.to.format;

    (void)split;
    for (size_t i = 0; i < n; i++, x += s->features) {
        const uint8_t *pixels = p->pixels + rows[i] * tally_image_bytes(format);

        if (format->deep)
            tally_image_convert_deep(&p->schema, pixels, s->features, x);
        else
            tally_image_convert(p->value, p->schema.mean, pixels, s->features, x);
        label[i] = 0; /* unused */
    }
    return TALLY_OK;
}

static const tally_source_ops batch_source = {
    .about = {.name = "pictures", .brief = "image files", .paper = ""},
    .fetch = fetch,
};

static void begin_batch(predict_input *r)
{
    images *p = r->inner;

    p->rows = 0;
}

/* ---- files ---- */

static bool is_folder(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 && S_ISDIR(facts.st_mode);
}

/* path <- the next file; *in_folder: it is in a folder, which may hold other files too. */
static tally_status find_next(images *p, char path[4096], bool *in_folder, bool *found)
{
    static const tally_image_layout no_splits;

    while (p->next_file == p->folder.count && p->next < p->count) {
        const char *name = p->path[p->next++];

        *in_folder = is_folder(name);
        snprintf(path, 4096, "%s", name);
        *found = true;
        if (!*in_folder) return TALLY_OK;
        tally_image_list_close(&p->folder);
        p->next_file = 0;
        TALLY_TRY(tally_image_list_read(&p->folder, name, &no_splits));
        tally_name_list_join(&p->unread, &p->folder.skipped);
    }
    *in_folder = *found = p->next_file < p->folder.count;
    if (*found)
        snprintf(path, 4096, "%s/%s", p->folder.root,
                 tally_image_list_name(&p->folder, p->next_file++));
    return TALLY_OK;
}

static void skip_file(predict_input *r, const char *path)
{
    char line[4096 + 512];

    snprintf(line, sizeof line, "%s: %s", path, tally_error_sentence());
    cli_say(stderr, "tally: warning: skipped: ", line);
    r->skipped++;
}

static void describe_omissions(predict_input *r)
{
    enum { SHOWN = 2 };

    const images *p = r->inner;
    const size_t others = p->other_files.count;
    char names[TALLY_NAME_LIST_TEXT_MAX];
    size_t used = 0;

    if (others)
        tally_text_append(r->omissions, sizeof r->omissions, &used, "; %zu file%s: %s",
                          others, others == 1 ? " is no image" : "s are no images",
                          tally_name_list_print(&p->other_files, SHOWN, names));
    if (p->unread.count)
        tally_text_append(r->omissions, sizeof r->omissions, &used, "; not read: %s",
                          tally_name_list_print(&p->unread, SHOWN, names));
}

static tally_status next(predict_input *r, bool *found)
{
    images *p = r->inner;
    const size_t bytes = tally_image_bytes(&p->reader.to.format);
    char path[4096];
    bool in_folder, foreign;

    for (;;) {
        TALLY_TRY(find_next(p, path, &in_folder, found));
        if (!*found) break;
        TALLY_TRY(tally_array_reserve(&p->pixels, &p->capacity, p->rows + 1, bytes));
        tally_status status =
            tally_image_decode(&p->reader, path, p->pixels + p->rows * bytes, &foreign);
        if (status && status != TALLY_FORMAT) return status;
        if (!status) {
            p->rows++;
            predict_id_column_set(&p->id, path);
            return TALLY_OK;
        }
        p->has_archive |= foreign && tally_name_is_compressed(path);
        if (in_folder && foreign)
            tally_name_list_add(&p->other_files, path, NULL);
        else
            skip_file(r, path);
        tally_error_clear();
    }
    describe_omissions(r);
    if (r->count) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "the input has no readable image%s%s",
                      p->has_archive ? "; unpack archives first" : "", r->omissions);
}

/* ---- opening ---- */

static tally_status open(predict_input *r, const predict_request *a)
{
    images *p = r->inner;

    if (a->read || a->option_count)
        return TALLY_FAIL(OPTION, "image files are read as in training; remove %s%s",
                          a->read ? "--read" : "--data.",
                          a->read ? "" : a->options->key);
    TALLY_TRY(tally_image_schema_parse(&p->schema, a->schema_text));
    if (p->schema.white > 0) { /* white is 255 in these files */
        p->schema.from *= 255 / p->schema.white;
        p->schema.by *= 255 / p->schema.white;
    }
    tally_image_schema_values(&p->schema, p->value);
    p->path = a->files;
    p->count = a->count;
    tally_image_format *form = &p->reader.to.format;
    memcpy(form->shape, p->schema.shape, sizeof form->shape);
    form->stretch = p->schema.fit == TALLY_FIT_STRETCH;
    form->resizing = p->schema.resizing;
    form->deep = p->schema.bits == 16;
    r->source = (tally_source){.ops = &batch_source,
                               .features = tally_image_values(form),
                               .classes = p->schema.classes,
                               .train_count = PREDICT_BATCH,
                               .inner = r};
    memcpy(r->source.shape, form->shape, sizeof form->shape);
    r->split = TALLY_TRAIN;
    return predict_id_column_open(&p->id, r, a->schema, "picture");
}

static void close(predict_input *r)
{
    images *p = r->inner;

    tally_image_list_close(&p->folder);
    tally_image_decoder_close(&p->reader);
    tally_image_schema_close(&p->schema);
    free(p->pixels);
}

const predict_reader predict_images = {.size = sizeof(images),
                                       .open = open,
                                       .begin_batch = begin_batch,
                                       .next = next,
                                       .close = close};
