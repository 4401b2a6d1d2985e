/* images.c — files with a picture each, some at a time; a folder stands for the files in
 * it.
 *
 *     tally predict runs/a 1.jpg holiday         picture,predicted,probability
 *                                                1.jpg,cat,0.98
 *
 * Each becomes what the training pictures were.  A file without a picture is named and left
 * out. */

#include "data/image/decode/decode.h"
#include "data/image/folder.h"
#include "data/image/image_schema.h"
#include "tools/console/words.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

typedef struct pictures {
    const char *const *path; /* borrowed; of files and folders */
    size_t next, count;
    tally_image_list folder; /* the one at hand */
    size_t next_file;
    tally_image_decoder reader;
    tally_image_schema schema;
    tally_real value[256];
    uint8_t *pixels; /* owned; of the rows at hand */
    size_t rows, room;
    predict_single single;
} pictures;

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const pictures *p = ((const predict_rows *)s->inner)->inner;

    (void)split;
    for (size_t i = 0; i < n; i++, x += s->features) {
        tally_image_convert(p->value, p->schema.mean, p->pixels + rows[i] * s->features,
                            s->features, x);
        label[i] = 0; /* nobody asks */
    }
    return TALLY_OK;
}

static const tally_source_ops pictures_at_hand = {
    .about = {.name = "pictures", .brief = "pictures in files", .paper = ""},
    .fetch = fetch,
};

static void turn(predict_rows *r)
{
    pictures *p = r->inner;

    p->rows = 0;
}

/* ---- files ---- */

static bool is_folder(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 && S_ISDIR(facts.st_mode);
}

/* path <- the next file; *inside: of a folder, which may hold anything. */
static tally_status find_next(pictures *p, char path[4096], bool *inside, bool *found)
{
    while (p->next_file == p->folder.count && p->next < p->count) {
        const char *name = p->path[p->next++];

        *inside = is_folder(name);
        snprintf(path, 4096, "%s", name);
        *found = true;
        if (!*inside) return TALLY_OK;
        tally_image_list_close(&p->folder);
        p->next_file = 0;
        TALLY_TRY(tally_image_list_read(&p->folder, name));
    }
    *inside = *found = p->next_file < p->folder.count;
    if (*found)
        snprintf(path, 4096, "%s/%s", p->folder.root,
                 tally_image_list_name(&p->folder, p->next_file++));
    return TALLY_OK;
}

static tally_status reserve(pictures *p, size_t bytes)
{
    if (p->rows < p->room) return TALLY_OK;
    size_t room = 2 * p->room + 16;
    uint8_t *grown = realloc(p->pixels, room * bytes);
    if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu pictures", room);
    p->pixels = grown;
    p->room = room;
    return TALLY_OK;
}

static void leave_out(predict_rows *r, const char *path)
{
    char line[4096 + 512];

    snprintf(line, sizeof line, "%s: %s", path, tally_error_sentence());
    cli_say(stderr, "tally: warning: left out: ", line);
    r->left_out++;
}

static tally_status next(predict_rows *r, bool *found)
{
    pictures *p = r->inner;
    const size_t bytes = r->source.features;
    char path[4096];
    bool inside, foreign;

    for (;;) {
        TALLY_TRY(find_next(p, path, &inside, found));
        if (!*found) break;
        TALLY_TRY(reserve(p, bytes));
        tally_status status =
            tally_image_decode(&p->reader, path, p->pixels + p->rows * bytes, &foreign);
        if (status && status != TALLY_FORMAT) return status;
        if (!status) {
            p->rows++;
            predict_single_set(&p->single, path);
            return TALLY_OK;
        }
        if (!inside || !foreign) leave_out(r, path);
        tally_error_clear();
    }
    return r->count
               ? TALLY_OK
               : TALLY_FAIL(FORMAT, "there is no picture to be answered, neither PNG "
                                    "nor JPEG");
}

/* ---- opening ---- */

static tally_status open(predict_rows *r, const predict_asked *a)
{
    pictures *p = r->inner;

    TALLY_TRY(tally_image_schema_parse(&p->schema, a->schema));
    if (p->schema.white > 0) { /* here it is 255 */
        p->schema.from *= 255 / p->schema.white;
        p->schema.by *= 255 / p->schema.white;
    }
    tally_image_schema_values(&p->schema, p->value);
    p->path = a->files;
    p->count = a->count;
    tally_image_format *form = &p->reader.to.format;
    memcpy(form->shape, p->schema.shape, sizeof form->shape);
    form->stretch = p->schema.fit == TALLY_FIT_STRETCH;
    r->source = (tally_source){.ops = &pictures_at_hand,
                               .features = tally_image_bytes(form),
                               .classes = p->schema.classes,
                               .train_count = PREDICT_ROWS,
                               .inner = r};
    memcpy(r->source.shape, form->shape, sizeof form->shape);
    r->split = TALLY_TRAIN;
    return predict_single_open(&p->single, r, a->schema, "picture");
}

static void close(predict_rows *r)
{
    pictures *p = r->inner;

    tally_image_list_close(&p->folder);
    tally_image_decoder_close(&p->reader);
    tally_image_schema_close(&p->schema);
    free(p->pixels);
}

const predict_kind predict_pictures = {
    .size = sizeof(pictures), .open = open, .turn = turn, .next = next, .close = close};
