/* shards.c — decodes shards of images into the block store.
 *
 * A unit of the plan is a tar file or some row groups, and one of the store is one or several of those.
 * Its summary has the label of each image, from which the same list is made as for a folder. */

#include "data/image/shards/shards.h"

#include "base/file.h"
#include "base/text.h"
#include "data/image/shards/probe.h"
#include "data/image/shards/reader.h"
#include "data/rows/files.h"
#include "data/units/grouping.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { ESTIMATE_BYTES = 1 << 20 };

typedef struct shard_unit {
    uint64_t stamp, bytes, first_group, groups;
    uint32_t path; /* offset in the paths, which follow the units */
    uint32_t split;
} shard_unit;

typedef struct shard_plan {
    tally_name_list left_out;
    char partitions[3][sizeof((tally_file_list *)0)->partitions];
    uint64_t images; /* estimated */
    uint64_t units;
    shard_unit unit[];
} shard_plan;

static const char *path_of(const shard_plan *p, size_t unit)
{
    return (const char *)(p->unit + p->units) + p->unit[unit].path;
}

/* ---- the plan ---- */

typedef struct planner {
    const char *path;
    const tally_folder_rules *rules;
    tally_example_files files;
    uint64_t bytes; /* of all files */
    double images, images_per_byte;
} planner;

static tally_status estimate_tar(planner *p, tally_shard_reader *r,
                                 const tally_unit *file)
{
    bool found = true;
    double count = 0;

    TALLY_TRY(tally_shard_reader_open(r, file->path, 0, 0));
    do {
        TALLY_TRY(tally_shard_reader_next(r, &found));
        count += found;
    } while (found && tally_archive_position(&r->tar) < ESTIMATE_BYTES);
    p->images_per_byte =
        count / (double)(1 + (found ? tally_archive_position(&r->tar) : file->bytes));
    return TALLY_OK;
}

static tally_status refuse_columns(const tally_shard_reader *r)
{
    char text[TALLY_NAME_LIST_TEXT_MAX];
    tally_name_list names = {0};

    for (size_t k = 0; k < r->arrow.columns; k++)
        tally_name_list_add(&names, r->arrow.column[k].name, NULL);
    return TALLY_FAIL(
        OPTION,
        "%s has images, but no column %s; name one of %s with --label or --target",
        r->path, r->label_name ? r->label_name : "label",
        tally_name_list_print(&names, TALLY_NAMES_KEPT, text));
}

static tally_status add_units(planner *p, tally_shard_reader *r, const char *path,
                              shard_unit u, tally_strbuf *out)
{
    tally_unit file;

    TALLY_TRY(tally_unit_of_file(&file, path));
    u.stamp = file.stamp;
    if (!tally_file_is_arrow(path)) {
        if (!(p->images_per_byte > 0)) TALLY_TRY(estimate_tar(p, r, &file));
        u.bytes = file.bytes;
        p->images += p->images_per_byte * (double)file.bytes;
        tally_strbuf_add(out, &u, sizeof u);
        return TALLY_OK;
    }
    TALLY_TRY(tally_shard_reader_open(r, path, 0, 0));
    if (!r->labels && u.split == TALLY_TRAIN && !p->rules->unlabelled)
        return refuse_columns(r);
    TALLY_TRY(tally_arrow_list_groups(&r->arrow));
    for (size_t g = 0; g < r->arrow.groups; g++) {
        p->images += (double)r->arrow.group[g].rows;
        u.bytes += r->arrow.group[g].bytes;
        u.groups++;
        if (u.bytes < tally_unit_bytes(p->bytes) && g + 1 < r->arrow.groups) continue;
        tally_strbuf_add(out, &u, sizeof u);
        u.first_group = g + 1;
        u.groups = u.bytes = 0;
    }
    return TALLY_OK;
}

static tally_status make_plan(void *context, tally_strbuf *out)
{
    planner *p = context;
    TALLY_SCOPED_SHARD_READER r = {.label_name = p->rules->column};
    TALLY_SCOPED_STRBUF paths = {0};
    shard_plan head = {.left_out = p->files.left_out};

    tally_strbuf_extend(out, sizeof head);
    for (uint32_t split = 0; split < 3; split++) {
        const tally_file_list *l = &p->files.of[split];

        r.partitions =
            memcpy(head.partitions[split], l->partitions, sizeof l->partitions);
        for (size_t i = 0; i < l->count; i++) {
            TALLY_TRY(add_units(p, &r, l->path[i],
                                (shard_unit){.path = (uint32_t)paths.n, .split = split},
                                out));
            tally_strbuf_add(&paths, l->path[i], strlen(l->path[i]) + 1);
        }
    }
    TALLY_TRY(tally_strbuf_status(out));
    head.images = (uint64_t)p->images;
    head.units = (out->n - sizeof head) / sizeof(shard_unit);
    memcpy(out->at, &head, sizeof head);
    tally_strbuf_add(out, paths.at, paths.n);
    return tally_strbuf_status(&paths);
}

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return XXH3_64bits_withSeed(text, text ? strlen(text) : 0, seed);
}

static tally_status list_and_plan(void *context, tally_strbuf *out)
{
    planner *p = context;
    const char *extensions = tally_image_shards_probe(p->path, false);
    uint64_t key = hash_text(p->rules->column, p->rules->unlabelled);

    if (!extensions) return TALLY_OK;
    if (strcmp(p->rules->labels, "auto") != 0)
        return TALLY_FAIL(OPTION,
                          "the shards of %s hold their labels; remove --data.labels",
                          p->path);
    TALLY_TRY(
        tally_parts_find(&p->files, (const char *[]){p->path, NULL, NULL}, extensions));
    for (size_t split = 0; split < 3; split++)
        for (size_t i = 0; i < p->files.of[split].count; i++) {
            tally_unit file;

            TALLY_TRY(tally_unit_of_file(&file, p->files.of[split].path[i]));
            key = hash_text(file.path, key + file.stamp + split);
            p->bytes += file.bytes;
        }
    key = XXH3_64bits_withSeed(&p->files.left_out, sizeof p->files.left_out,
                               key + tally_unit_bytes(p->bytes));
    return tally_group_once("image shards 1", TALLY_PER_HOST, key, make_plan, p, out);
}

tally_status tally_image_shards_find(tally_strbuf *plan, const char *path,
                                     const tally_folder_rules *rules)
{
    planner p = {path, rules};
    const tally_status status =
        tally_group_once("image shards", TALLY_PER_HOST, 0, list_and_plan, &p, plan);

    tally_example_files_close(&p.files);
    return status;
}

/* ---- decoding ---- */

typedef struct decoding {
    const tally_image_cache *cache;
    const shard_plan *plan;
    const char *label_name;
    tally_span *shards; /* for each unit of the store, those of the plan */
} decoding;

/* In a unit of several shards, the error message of an image is followed by the number of its shard. */
static tally_status decode_sample(const tally_shard_reader *r, tally_image_writer *w,
                                  tally_span shards, uint64_t i)
{
    const tally_status status =
        r->image.n ? tally_image_decode_bytes(&w->decoder, r->image.at, r->image.n,
                                              tally_image_writer_pixels(w))
                   : TALLY_FAIL(FORMAT, "no image is embedded");
    char why[160];

    if (!status)
        return tally_image_writer_add_decoded(w, TALLY_IMAGE_GOOD, r->label.at);
    if (status != TALLY_FORMAT) return status;
    snprintf(why, sizeof why, "%.60s: %.90s", r->name, tally_error_sentence());
    TALLY_TRY(tally_image_writer_add_decoded(w, TALLY_IMAGE_DAMAGED, why));
    if (shards.count > 1) tally_strbuf_add(&w->text, &i, sizeof i);
    return TALLY_OK;
}

static tally_status build(void *context, size_t unit, void *workspace,
                          tally_unit_writer *out)
{
    const decoding *d = context;
    const tally_span shards = d->shards[unit];
    TALLY_SCOPED_IMAGE_WRITER w = {0};

    tally_shard_reader *r = workspace;

    r->label_name = d->label_name;
    TALLY_TRY(tally_image_writer_open(&w, d->cache, out));
    for (uint64_t i = 0; i < shards.count; i++) {
        const shard_unit *u = &d->plan->unit[shards.first + i];

        r->partitions = d->plan->partitions[u->split];
        TALLY_TRY(tally_shard_reader_open(r, path_of(d->plan, shards.first + i),
                                          u->first_group, u->groups));
        for (bool found = true; found;) {
            TALLY_TRY(tally_shard_reader_next(r, &found));
            if (found) TALLY_TRY(decode_sample(r, &w, shards, i));
        }
    }
    return tally_image_writer_finish(&w);
}

static bool find_file(void *context, size_t unit, size_t i, char *path)
{
    const decoding *d = context;

    return i < d->shards[unit].count &&
           !tally_path(path, "%s", path_of(d->plan, d->shards[unit].first + i));
}

static void close_workspace(void *reader)
{
    tally_shard_reader_close(reader);
}

/* ---- the list ---- */

static tally_status set_class(tally_image_list *l, tally_image_file *f,
                              const char *label, bool has_targets)
{
    if (!has_targets) return tally_image_list_class(l, label, &f->class);
    if (tally_text_real(label, &f->target) && isfinite(f->target))
        return tally_image_list_class(l, TALLY_TARGET_CLASS, &f->class);
    return TALLY_FAIL(
        FORMAT, "%s has the target '%.40s', expected a number; for classes use --label",
        l->root, label);
}

static uint32_t add_name(tally_image_list *l, const char *path)
{
    const char *name = basename(path);
    const uint32_t offset = (uint32_t)l->names.n;

    tally_strbuf_add(&l->names, name, strlen(name) + 1);
    return offset;
}

/* Only the names of damaged images are shown, so the others have that of the unit's first shard. */
static tally_status list_unit(tally_image_list *l, const tally_image_unit *u,
                              const shard_plan *p, tally_span shards,
                              const tally_folder_rules *rules)
{
    const tally_split set = (tally_split)p->unit[shards.first].split;
    const uint32_t offset = add_name(l, path_of(p, shards.first));
    const size_t unlabeled = l->unlabeled;

    TALLY_TRY(tally_array_reserve(&l->file, &l->file_capacity, l->count + u->count,
                                  sizeof *l->file));
    for (size_t k = 0; k < u->count; k++) {
        const char *label = u->text + u->stats[k].text;
        tally_image_file *f = &l->file[l->count++];

        *f = (tally_image_file){
            .name = offset, .class = TALLY_UNLABELED, .set = set, .part = (int16_t)set};
        if (u->stats[k].state == TALLY_IMAGE_DAMAGED && shards.count > 1) {
            uint64_t i;

            memcpy(&i, label + strlen(label) + 1, sizeof i);
            f->name = add_name(l, path_of(p, shards.first + i));
        }
        if (u->stats[k].state != TALLY_IMAGE_GOOD) continue;
        if (!*label && !rules->unlabelled) {
            l->unlabeled++;
            continue;
        }
        l->has[set] = true;
        if (!rules->unlabelled) TALLY_TRY(set_class(l, f, label, rules->has_targets));
    }
    if (l->unlabeled && !unlabeled)
        tally_name_list_add(&l->unlabeled_in, l->root, NULL);
    return tally_strbuf_status(&l->names);
}

static tally_status make_list(tally_image_list *l, const decoding *d, const char *path,
                              const tally_folder_rules *rules)
{
    tally_image_list_close(l);
    *l = (tally_image_list){.root = strdup(path),
                            .encoding = rules->encoding,
                            .class_index = json_object(),
                            .skipped = d->plan->left_out};
    if (!l->root || !l->class_index)
        return TALLY_FAIL(MEMORY, "no memory to list %s", path);
    for (size_t i = 0; i < d->cache->count; i++)
        TALLY_TRY(list_unit(l, &d->cache->unit[i], d->plan, d->shards[i], rules));
    if (l->unlabeled && !l->classes)
        return TALLY_FAIL(
            FORMAT,
            "the images of %s have no label '%s'; name a column, a file extension or a JSON key with --label",
            path, rules->column ? rules->column : "cls");
    return tally_image_list_sort_classes(l, NULL);
}

/* Fills the units of the store and their shards; returns their number. */
static size_t find_units(const shard_plan *p, tally_unit *units, tally_span *shards)
{
    uint64_t total = 0;
    size_t n = 0;

    for (size_t i = 0; i < p->units; i++)
        total += p->unit[i].bytes;
    const size_t unit_bytes = tally_unit_bytes(total);
    const bool groups_files = tally_files_are_grouped(p->units);

    for (size_t i = 0; i < p->units; i++) {
        const shard_unit *u = &p->unit[i];
        const uint64_t stamp = hash_text(p->partitions[u->split], u->stamp);

        if (groups_files && n && u[-1].split == u->split &&
            tally_unit_takes_file(units[n - 1].bytes, u->bytes, unit_bytes)) {
            units[n - 1].bytes += u->bytes;
            units[n - 1].stamp =
                XXH3_64bits_withSeed(&stamp, sizeof stamp, units[n - 1].stamp);
            shards[n - 1].count++;
        } else {
            units[n] = (tally_unit){path_of(p, i), u->first_group, u->bytes, stamp};
            shards[n++] = (tally_span){i, 1};
        }
    }
    return n;
}

tally_status tally_image_shards_decode(tally_image_cache *c, tally_image_list *l,
                                       const tally_strbuf *plan, const char *path,
                                       const tally_folder_rules *rules)
{
    const shard_plan *p = plan->at;
    decoding *d = tally_arena_allocate(&c->arena, 1, sizeof *d);
    tally_unit *units = tally_arena_allocate(&c->arena, p->units + 1, sizeof *units);
    tally_span *shards = tally_arena_allocate(&c->arena, p->units + 1, sizeof *shards);

    TALLY_TRY(tally_arena_check(&c->arena, "a list of shards"));
    *d = (decoding){c, p, rules->column, shards};
    const tally_store_input input = {.settings = hash_text(rules->column, 1),
                                     .units = units,
                                     .count = find_units(p, units, shards),
                                     .build = build,
                                     .workspace_bytes = sizeof(tally_shard_reader),
                                     .close_workspace = close_workspace,
                                     .context = d,
                                     .file = find_file};

    TALLY_TRY(tally_image_cache_open(c, p->images, input));
    return make_list(l, d, path, rules);
}
