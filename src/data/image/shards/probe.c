/* probe.c — whether a file or folder holds shards of images.
 *
 * The first samples decide.  A table needs Python, so its answer is cached. */

#include "data/image/shards/probe.h"

#include "base/scalar.h"
#include "data/blocks/group.h"
#include "data/blocks/store.h"
#include "data/image/decode/decode.h"
#include "data/image/shards/reader.h"
#include "data/io/file_name.h"
#include "data/rows/listing.h"

#include <sys/stat.h>

enum { SAMPLES = 16, FILES = 2 /* Spark's first part may be empty */ };

static const char tars[] = ".tar .tgz", tables[] = ".parquet .pq .arrow";

typedef enum finding { NO_IMAGES, IMAGES, LABELED_IMAGES } finding;

/* One reader, and so one Python process, serves all files of a folder. */
typedef struct probe {
    tally_shard_reader *reader;
    const char *path;
} probe;

/* A tar file of images alone is a packed folder. */
static tally_status examine(void *context, tally_strbuf *out)
{
    const probe *p = context;
    tally_shard_reader *r = p->reader;
    const tally_status status = tally_shard_reader_open(r, p->path, 0, 0);
    bool more = !status;
    uint8_t found = status && r->images ? IMAGES : NO_IMAGES;

    if (status != TALLY_FORMAT) TALLY_TRY(status);
    for (int i = 0; i < SAMPLES && more && !found; i++) {
        if (tally_shard_reader_next(r, &more)) {
            found = r->image.n ? IMAGES : NO_IMAGES;
            break;
        }
        if (more && (r->is_tar ? r->members > 1 && r->image.n
                               : !r->image.n ||
                                     tally_image_is_encoded(r->image.at, r->image.n)))
            found = r->is_tar || r->labels ? LABELED_IMAGES : IMAGES;
    }
    for (size_t k = 0; found && k < r->arrow.columns; k++)
        if (r->arrow.column[k].class_names) found = LABELED_IMAGES;
    tally_strbuf_add(out, &found, 1);
    return TALLY_OK;
}

static bool is_shard(tally_shard_reader *r, const char *path, bool needs_labels)
{
    const bool is_tar = tally_name_is_of(path, tars);
    TALLY_SCOPED_STRBUF answer = {0};
    tally_unit f;

    if (tally_unit_of_file(&f, path) || !f.bytes) return false;
    const tally_data_group *group = tally_group_set(NULL);
    const tally_status status =
        tally_group_once("image probe 1", TALLY_PER_HOST, is_tar ? 0 : f.stamp, examine,
                         &(probe){r, path}, &answer);

    tally_group_set(group);
    return !status &&
           *tally_strbuf_text(&answer).at >= (needs_labels ? LABELED_IMAGES : IMAGES);
}

static bool has_shards(const char *path, const char *extensions, bool needs_labels)
{
    TALLY_SCOPED_LISTING l = {extensions, .is_probe = true};
    TALLY_SCOPED_SHARD_READER r = {.merges_keys = true}; /* decoding checks the keys */
    struct stat info;

    if (stat(path, &info) != 0 || !S_ISDIR(info.st_mode))
        return tally_name_is_of(path, extensions) && is_shard(&r, path, needs_labels);
    if (tally_listing_read(&l, path) || l.has_image || !l.shards.count) return false;
    for (size_t i = 0; i < tally_min(l.shards.count - 1, FILES); i++)
        if (is_shard(&r, l.shards.path[i], needs_labels)) return true;
    /* The first ones may be a test set without labels. */
    return is_shard(&r, l.shards.path[l.shards.count - 1], needs_labels);
}

/* img2dataset writes a table of metadata beside each tar file. */
const char *tally_image_shards_probe(const char *path, bool needs_labels)
{
    const char *found = has_shards(path, tars, false)            ? tars
                        : has_shards(path, tables, needs_labels) ? tables
                                                                 : NULL;

    tally_error_clear();
    return found;
}
