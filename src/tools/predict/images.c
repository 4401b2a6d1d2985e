/* images.c — image files, a batch at a time; a folder stands for the files in it,
 * and a shard for its samples.
 *
 *     tally predict runs/a 1.jpg holiday         picture,predicted,probability
 *                                                1.jpg,cat,0.98
 *
 * Each image is resized and normalized as in training.  A file that cannot be decoded is
 * skipped with a warning. */

#include "base/allocation.h"
#include "base/file.h"
#include "base/system/directory.h"
#include "base/text.h"
#include "data/image/decode/decode.h"
#include "data/image/folder/list.h"
#include "data/image/image_schema.h"
#include "data/image/shards/probe.h"
#include "data/image/shards/reader.h"
#include "data/io/file_name.h"
#include "tools/console/words.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PART_FILES = 256 };

typedef struct part {
    size_t first, end; /* in the input's files */
    bool in_folder;    /* which may hold other files too */
    bool is_shard;
} part;

typedef struct images {
    part *part; /* owned */
    size_t part_capacity;
    part rest; /* of the current part */
    tally_shard_reader shard;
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

static tally_status add_part(predict_input *r, part next)
{
    images *p = r->inner;

    TALLY_TRY(tally_array_reserve(&p->part, &p->part_capacity, r->parts + 1,
                                  sizeof *p->part));
    p->part[r->parts++] = next;
    return TALLY_OK;
}

static tally_status add_shards(predict_input *r, const char *path,
                               const char *extensions)
{
    size_t i = r->files.count;

    TALLY_TRY(predict_input_list(r, path, extensions));
    for (; i < r->files.count; i++)
        TALLY_TRY(add_part(r, (part){i, i + 1, .is_shard = true}));
    return TALLY_OK;
}

static tally_status add_file(predict_input *r, const char *path, bool in_folder)
{
    images *p = r->inner;
    const part *last = r->parts ? &p->part[r->parts - 1] : NULL;

    if (!last || last->is_shard || last->in_folder != in_folder ||
        last->end - last->first == PART_FILES)
        TALLY_TRY(add_part(r, (part){r->files.count, r->files.count, in_folder}));
    r->has_small_parts = true;
    p->part[r->parts - 1].end++;
    return tally_file_list_add(&r->files, path);
}

static tally_status add_path(predict_input *r, const char *name,
                             tally_name_list *unread)
{
    static const tally_image_layout no_splits = {.encoding.any_bytes = true};
    __attribute__((cleanup(tally_image_list_close))) tally_image_list folder = {0};
    char path[TALLY_PATH_MOST];
    const char *shards = tally_image_shards_probe(name, false);

    if (shards) return add_shards(r, name, shards);
    if (!tally_is_directory(name)) return add_file(r, name, false);
    TALLY_TRY(tally_image_list_read(&folder, name, &no_splits));
    tally_name_list_join(unread, &folder.skipped);
    for (size_t i = 0; i < folder.count; i++) {
        TALLY_TRY(
            tally_path(path, "%s/%s", folder.root, tally_image_list_name(&folder, i)));
        TALLY_TRY(add_file(r, path, true));
    }
    return TALLY_OK;
}

static tally_status open_part(predict_input *r, size_t number)
{
    images *p = r->inner;

    p->rest = p->part[number];
    return p->rest.is_shard
               ? tally_shard_reader_open(&p->shard, r->files.path[p->rest.first], 0, 0)
               : TALLY_OK;
}

static tally_status list_parts(predict_input *r, const predict_request *a)
{
    tally_name_list unread = {0};
    char names[TALLY_NAME_LIST_TEXT_MAX];

    r->parts = 0;
    for (size_t i = 0; i < a->count; i++)
        TALLY_TRY(add_path(r, a->files[i], &unread));
    if (unread.count)
        tally_text_append(r->omissions, sizeof r->omissions,
                          &(size_t){strlen(r->omissions)}, "; not read: %s",
                          tally_name_list_print(&unread, 2, names));
    return r->parts ? open_part(r, 0) : TALLY_OK;
}

static void skip_file(predict_input *r, const char *path)
{
    char line[4096 + 512];

    snprintf(line, sizeof line, "%s: %s", path, tally_error_sentence());
    if (!r->is_silent) cli_say(stderr, "tally: warning: skipped: ", line);
    r->counts.skipped++;
}

static tally_status next_of_shard(predict_input *r, uint8_t *pixels, bool *found)
{
    images *p = r->inner;
    tally_shard_reader *s = &p->shard;
    char name[TALLY_PATH_MOST];

    for (;; skip_file(r, name)) {
        TALLY_TRY(tally_shard_reader_next(s, found));
        if (!*found) return TALLY_OK;
        TALLY_TRY(tally_path(name, "%s:%s", s->path, s->name));
        predict_id_column_set(&p->id, name);
        const tally_status status =
            s->image.n
                ? tally_image_decode_bytes(&p->reader, s->image.at, s->image.n, pixels)
                : TALLY_FAIL(FORMAT, "it has no image");

        if (status != TALLY_FORMAT) return status;
    }
}

static tally_status next_file(predict_input *r, uint8_t *pixels, bool *found)
{
    images *p = r->inner;
    bool foreign;

    for (*found = true; p->rest.first < p->rest.end; tally_error_clear()) {
        const char *path = r->files.path[p->rest.first++];
        const tally_status status =
            tally_image_decode(&p->reader, path, pixels, &foreign);

        predict_id_column_set(&p->id, path);
        if (status != TALLY_FORMAT) return status;
        r->counts.archives += foreign && tally_name_is_compressed(path);
        if (p->rest.in_folder && foreign)
            tally_name_list_add(&r->counts.other_files, path, NULL);
        else
            skip_file(r, path);
    }
    *found = false;
    return TALLY_OK;
}

static tally_status next(predict_input *r, bool *found)
{
    images *p = r->inner;
    const size_t bytes = tally_image_bytes(&p->reader.to.format);

    TALLY_TRY(tally_array_reserve(&p->pixels, &p->capacity, p->rows + 1, bytes));
    TALLY_TRY((p->rest.is_shard ? next_of_shard
                                : next_file)(r, p->pixels + p->rows * bytes, found));
    p->rows += *found;
    return TALLY_OK;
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
    if (p->schema.white < 0)
        return TALLY_FAIL(
            OPTION,
            "%s was trained on arrays with negative values, which image files lack; give a .npy file",
            a->run);
    if (p->schema.white > 0) { /* white is 255 in these files */
        p->schema.from *= 255 / p->schema.white;
        p->schema.by *= 255 / p->schema.white;
    }
    tally_image_schema_values(&p->schema, p->value);
    TALLY_TRY(list_parts(r, a));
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

    free(p->part);
    tally_shard_reader_close(&p->shard);
    tally_image_decoder_close(&p->reader);
    tally_image_schema_close(&p->schema);
    free(p->pixels);
}

const predict_reader predict_images = {.size = sizeof(images),
                                       .open = open,
                                       .open_part = open_part,
                                       .begin_batch = begin_batch,
                                       .next = next,
                                       .close = close};
