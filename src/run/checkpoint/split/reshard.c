/* reshard.c — loads per-rank state into ranks that divide it differently.
 *
 *     all ranks        gather the names and lengths of their arrays, which gives the offsets
 *     for each file    read it, or receive it from a rank that can; copy what overlaps */

#include "run/checkpoint/split/reshard.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"

#include <stdio.h>
#include <string.h>

typedef struct array_record {
    char name[2 * TALLY_NAME_MOST];
    uint64_t bytes;
} array_record;

/* The position of an array in its vector, in bytes. */
typedef struct position {
    size_t offset, total;
    size_t read; /* of the vector, in the files so far */
} position;

static bool is_sharded(const tally_arrays *own, size_t i)
{
    return own->own[i].slot->sharing == TALLY_SHARDED;
}

static tally_status locate(tally_comm *c, const tally_nodes *order,
                           const tally_arrays *own, position *positions)
{
    TALLY_SCOPED_ARENA arena = {0};
    TALLY_SCOPED array_record *all = NULL;
    int32_t max_count = (int32_t)own->count;

    TALLY_TRY(tally_all_reduce_once(c, &max_count, 1, TALLY_INT32, TALLY_LARGEST));
    const size_t count = (size_t)max_count;
    array_record *mine = tally_arena_allocate(&arena, count, sizeof *mine);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%zu names", count)));
    for (size_t i = 0; i < own->count; i++) {
        snprintf(mine[i].name, sizeof mine[i].name, "%s", own->at[i].name);
        mine[i].bytes = own->at[i].bytes;
    }
    TALLY_TRY(tally_gather_new(c, mine, count * sizeof *mine, &all));
    for (size_t k = 0; k < count * (size_t)c->size; k++) {
        const int rank = tally_nodes_rank_at(order, (int)(k / count));
        const array_record *record = &all[(size_t)rank * count + k % count];
        const size_t i = tally_arrays_index(own, record->name);

        if (i == own->count || (rank != c->rank && !is_sharded(own, i))) continue;
        if (rank == c->rank) positions[i].offset = positions[i].total;
        positions[i].total += (size_t)record->bytes;
    }
    return TALLY_OK;
}

/* *bytes is allocated also if this rank does not see the file. */
static tally_status read_if_visible(split_folder s, size_t i, char **bytes,
                                    bool *visible)
{
    const tally_listed *file = &s.manifest->files[i];
    char path[TALLY_PATH_MOST];
    size_t size = (size_t)file->stamp.bytes;

    TALLY_TRY(split_file_look(s, file, path, visible));
    if (!*visible) {
        *bytes = tally_allocate(size, 1);
        return *bytes ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %s", path);
    }
    TALLY_TRY(split_file_verify(s, i));
    TALLY_TRY(tally_checkpoint_read(path, size, bytes, &size));
    return size == file->stamp.bytes ? TALLY_OK
                                     : TALLY_FAIL(CORRUPT, "%s was truncated", path);
}

static tally_status read_everywhere(split_folder s, size_t i, tally_comm *c,
                                    char **bytes)
{
    enum { READER, ANY_LACKS };

    const tally_listed *file = &s.manifest->files[i];
    bool visible = false;

    TALLY_TRY(tally_agree(c, read_if_visible(s, i, bytes, &visible)));
    int32_t found[] = {[READER] = visible ? c->rank : -1, [ANY_LACKS] = !visible};

    TALLY_TRY(tally_all_reduce_once(c, found, 2, TALLY_INT32, TALLY_LARGEST));
    if (found[READER] < 0)
        return tally_agree(
            c, TALLY_FAIL(FILE, "%s/%s is missing: copy it to any host of this run",
                          s.path, file->name));
    if (!found[ANY_LACKS]) return TALLY_OK;
    return comm_broadcast(c, found[READER], *bytes, (size_t)file->stamp.bytes);
}

static void copy_overlaps(const tally_safetensors *file, const tally_arrays *own,
                          position *positions)
{
    for (size_t i = 0; i < own->count; i++) {
        const tally_array *stored = tally_safetensors_find(file, own->at[i].name);
        position *p = &positions[i];

        if (!stored || (p->read && !is_sharded(own, i))) continue;
        const size_t first = tally_max(p->offset, p->read);
        const size_t end =
            tally_min(p->offset + own->at[i].bytes, p->read + stored->bytes);

        if (first < end)
            memcpy((char *)own->to[i] + (first - p->offset),
                   (const char *)stored->data + (first - p->read), end - first);
        p->read += stored->bytes;
    }
}

static tally_status load_file(split_folder s, size_t i, tally_comm *c,
                              const tally_arrays *own, position *positions)
{
    const tally_listed *listed = &s.manifest->files[i];
    TALLY_SCOPED char *bytes = NULL;
    TALLY_SCOPED_SAFETENSORS file = {0};

    TALLY_TRY(read_everywhere(s, i, c, &bytes));
    const tally_status status = tally_safetensors_parse(&file, listed->name, bytes,
                                                        (size_t)listed->stamp.bytes);

    if (!status) copy_overlaps(&file, own, positions);
    return tally_agree(c, status);
}

static tally_status check_lengths(split_folder s, const tally_arrays *own,
                                  const position *positions)
{
    for (size_t i = 0; i < own->count; i++)
        if (positions[i].read != positions[i].total)
            return TALLY_FAIL(
                MISMATCH,
                "%s holds %zu bytes of %s, but this run needs %zu: keep its --trainer and --validate",
                s.path, positions[i].read, own->at[i].name, positions[i].total);
    return TALLY_OK;
}

tally_status checkpoint_reshard(split_folder s, tally_comm *c, const tally_nodes *order,
                                const tally_arrays *own)
{
    TALLY_SCOPED_ARENA arena = {0};
    position *positions = tally_arena_allocate(&arena, own->count, sizeof *positions);

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "%zu offsets", own->count)));
    TALLY_TRY(locate(c, order, own, positions));
    for (uint64_t rank = 0; rank < s.manifest->ranks; rank++) {
        char name[32];

        tally_numbered_name(name, sizeof name, "rank", (int)rank);
        const tally_listed *file = tally_manifest_find(s.manifest, name);

        if (file)
            TALLY_TRY(
                load_file(s, (size_t)(file - s.manifest->files), c, own, positions));
    }
    return tally_agree(c, check_lengths(s, own, positions));
}
