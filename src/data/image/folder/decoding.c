/* decoding.c — decodes the files of a folder into the block store.
 *
 * A group has about 256 files that are consecutive by name, or fewer large ones.  The hash of a
 * name decides where it ends (content-defined chunking), and its key hashes names, sizes and
 * times, so a new image invalidates only a group or two.  Groups are cut into units. */

#include "data/image/folder/decoding.h"

#include "base/scalar.h"

#include <string.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    GROUP_FILES = 256, /* on average */
    GROUP_FILES_MAX = 4 * GROUP_FILES,
    GROUP_KILOBYTES_MAX = 16 << 10, /* a few photographs: about 0.2 s of decoding */
    UNIT_FILES_MIN = 16,
    UNITS_WANTED = 128
};

typedef struct decoding {
    const tally_image_cache *cache;
    const tally_image_list *list;
    const tally_span *unit; /* the files of each */
} decoding;

static tally_status decode_file(const tally_image_list *l, size_t i,
                                tally_image_writer *w)
{
    char path[TALLY_PATH_MOST];
    bool unsupported;

    TALLY_TRY(tally_path(path, "%s/%s", l->root, tally_image_list_name(l, i)));
    const tally_status status = tally_image_decode(
        &w->decoder, path, tally_image_writer_pixels(w), &unsupported);

    if (status && status != TALLY_FORMAT) return status;
    const tally_image_state state = !status       ? TALLY_IMAGE_GOOD
                                    : unsupported ? TALLY_IMAGE_UNSUPPORTED
                                                  : TALLY_IMAGE_DAMAGED;

    return tally_image_writer_add_decoded(
        w, state, state == TALLY_IMAGE_DAMAGED ? tally_error_sentence() : NULL);
}

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *out)
{
    const decoding *d = context;
    const tally_span files = d->unit[unit];
    TALLY_SCOPED_IMAGE_WRITER w = {0};

    (void)workspace;
    TALLY_TRY(tally_image_writer_open(&w, d->cache, out));
    for (size_t i = 0; i < files.count; i++)
        TALLY_TRY(decode_file(d->list, files.first + i, &w));
    return tally_image_writer_finish(&w);
}

static bool find_file(void *context, size_t unit, size_t i, char *path)
{
    const decoding *d = context;
    const tally_span files = d->unit[unit];

    return i < files.count &&
           !tally_path(path, "%s/%s", d->list->root,
                       tally_image_list_name(d->list, files.first + i));
}

static void add_group(const tally_image_list *l, tally_span group, uint64_t key,
                      tally_strbuf *units, tally_strbuf *files)
{
    size_t each = UNIT_FILES_MIN;

    while (2 * each <= l->count / UNITS_WANTED)
        each *= 2;
    for (size_t at = 0; at < group.count; at += each) {
        const tally_span f = {group.first + at, tally_min(each, group.count - at)};
        tally_unit u = {.offset = at, .stamp = key};

        for (size_t i = 0; i < f.count; i++)
            u.bytes += ((uint64_t)l->file[f.first + i].kilobytes + 1) << 10;
        tally_strbuf_add(units, &u, sizeof u);
        tally_strbuf_add(files, &f, sizeof f);
    }
}

tally_status tally_image_folder_decode(tally_image_cache *c, const tally_image_list *l)
{
    const uint64_t seed = tally_image_format_hash(&c->format, geteuid());
    decoding *d = tally_arena_allocate(&c->arena, 1, sizeof *d);
    TALLY_SCOPED_STRBUF units = {0};
    tally_strbuf files = {0};
    uint64_t key = seed;

    for (size_t i = 0, first = 0, kilobytes = 0; i < l->count; i++) {
        const char *name = tally_image_list_name(l, i);
        const uint64_t hash = XXH3_64bits(name, strlen(name));

        key = XXH3_64bits_withSeed(&l->file[i].stamp, sizeof l->file[i].stamp,
                                   key ^ hash);
        kilobytes += l->file[i].kilobytes;
        if (hash % GROUP_FILES && i + 1 - first < GROUP_FILES_MAX &&
            kilobytes < GROUP_KILOBYTES_MAX && i + 1 < l->count)
            continue;
        add_group(l, (tally_span){first, i + 1 - first}, key, &units, &files);
        first = i + 1;
        kilobytes = 0;
        key = seed;
    }
    if (files.at) tally_arena_adopt(&c->arena, files.at);
    TALLY_TRY(tally_arena_check(&c->arena, "a list of images"));
    TALLY_TRY(tally_strbuf_status(&units));
    TALLY_TRY(tally_strbuf_status(&files));
    *d = (decoding){c, l, files.at};
    return tally_image_cache_open(
        c, l->count,
        (tally_store_input){.units = units.at,
                            .count = units.n / sizeof(tally_unit),
                            .build = build,
                            .file = find_file,
                            .context = d});
}
