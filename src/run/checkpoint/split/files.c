/* files.c — the files of a checkpoint that several ranks read, on one disk or several.
 *
 * On hosts without a shared file system, each has the files that its own ranks wrote.  That
 * is enough to resume with the same split and placement.  Otherwise the missing files are sent
 * to the hosts that need them. */

#include "run/checkpoint/split/files.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "base/status.h"
#include "base/system/directory.h"
#include "comm/collective/blocking.h"
#include "comm/collective/reduce.h"
#include "comm/tags.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { BLOCK_BYTES = 1 << 20 };

/* status: the failure of a file that is there but not as written. */
static tally_status damaged(const tally_listed *listed, tally_status status)
{
    if (strncmp(listed->name, "rank-", 5) != 0) return status;
    return tally_error_set_cause(status, TALLY_CAUSE_DAMAGED_RANK_FILE);
}

tally_status split_file_look(split_folder s, const tally_listed *listed, char *path,
                             bool *there)
{
    uint64_t bytes = 0;

    TALLY_TRY(tally_path(path, "%s/%s", s.path, listed->name));
    TALLY_TRY(tally_file_look(path, there, &bytes));
    if (!*there || bytes == listed->stamp.bytes) return TALLY_OK;
    return damaged(listed,
                   TALLY_FAIL(CORRUPT,
                              "%s has %" PRIu64 " bytes, %" PRIu64 " were written",
                              path, bytes, listed->stamp.bytes));
}

/* ---- checksums ---- */

static tally_status fail_missing(split_folder s, size_t i)
{
    const char *name = s.manifest->files[i].name;
    const tally_checkpoint_file kind = tally_checkpoint_file_of(name);

    if (kind == TALLY_FILE_OF_PIECES)
        return TALLY_FAIL(
            CORRUPT,
            "%s/%s is missing, and no other file has this part of the optimizer state: copy it from the host that wrote it, or start a new run from the weights with --init-from",
            s.path, name);
    if (kind == TALLY_FILE_OF_WEIGHTS && s.manifest->stages > 1)
        return TALLY_FAIL(
            CORRUPT,
            "%s/%s is missing, and no other file has the weights of this pipeline stage: if hosts have their own disks, copy the files of all into one folder (tally launch --elastic keeps a second copy)",
            s.path, name);
    return TALLY_FAIL(CORRUPT, "%s/%s is missing", s.path, name);
}

static tally_status hash_file(FILE *file, const char *path, uint64_t *hash)
{
    TALLY_SCOPED_ARENA arena = {0};
    char *block = tally_arena_adopt(&arena, malloc(BLOCK_BYTES));
    XXH3_state_t *state = block ? XXH3_createState() : NULL;

    if (!state) return TALLY_FAIL(MEMORY, "no memory to read %s", path);
    XXH3_64bits_reset(state);
    while (!feof(file) && !ferror(file))
        XXH3_64bits_update(state, block, fread(block, 1, BLOCK_BYTES, file));
    *hash = XXH3_64bits_digest(state);
    XXH3_freeState(state);
    return ferror(file) ? TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno))
                        : TALLY_OK;
}

tally_status split_file_verify(split_folder s, size_t i)
{
    char path[TALLY_PATH_MOST];
    uint64_t hash = 0;
    bool there = false;

    TALLY_TRY(split_file_look(s, &s.manifest->files[i], path, &there));
    if (!there) return fail_missing(s, i);
    FILE *file = fopen(path, "rbe");
    if (!file) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    tally_status status = hash_file(file, path, &hash);
    fclose(file);
    if (status || hash == s.manifest->files[i].stamp.xxh3) return status;
    return damaged(
        &s.manifest->files[i],
        TALLY_FAIL(CORRUPT, "%s is corrupt: its checksum does not match", path));
}

/* ---- who sees what ---- */

typedef struct survey {
    bool *sees;      /* for each file, whether this rank does */
    int32_t *holder; /* for each file, a rank that sees it; -1: none */
    int *of_rank;    /* a number from each rank */
} survey;

static tally_status look_at_all(survey *v, tally_arena *arena, split_folder s,
                                const tally_comm *c, bool with_rank_files)
{
    const tally_manifest *m = s.manifest;
    char path[TALLY_PATH_MOST];

    v->sees = tally_arena_allocate(arena, m->count, sizeof *v->sees);
    v->holder = tally_arena_allocate(arena, m->count, sizeof *v->holder);
    v->of_rank = tally_arena_allocate(arena, (size_t)c->size, sizeof *v->of_rank);
    TALLY_TRY(tally_arena_check(arena, "the files of %s", s.path));
    for (size_t i = 0; i < m->count; i++) {
        if (with_rank_files || !tally_listed_is_private(&m->files[i]))
            TALLY_TRY(split_file_look(s, &s.manifest->files[i], path, &v->sees[i]));
        v->holder[i] = v->sees[i] ? c->rank : -1;
    }
    return TALLY_OK;
}

static tally_status open_survey(survey *v, tally_arena *arena, split_folder s,
                                tally_comm *c, bool with_rank_files)
{
    const tally_manifest *m = s.manifest;
    size_t count = 0;

    TALLY_TRY(tally_agree(c, look_at_all(v, arena, s, c, with_rank_files)));
    /* Only the entries of the files that were looked for are sent. */
    for (size_t i = 0; i < m->count; i++)
        if (with_rank_files || !tally_listed_is_private(&m->files[i]))
            v->holder[count++] = v->holder[i];
    TALLY_TRY(tally_all_reduce_once(c, v->holder, count, TALLY_INT32, TALLY_LARGEST));
    for (size_t i = m->count; i-- > 0;)
        v->holder[i] = with_rank_files || !tally_listed_is_private(&m->files[i])
                           ? v->holder[--count]
                           : -1;
    return TALLY_OK;
}

/* v->of_rank: the keepers. */
static tally_status verify_share(const survey *v, split_folder s, const tally_folder *f)
{
    size_t readers = 1, mine = 0, seen = 0;

    for (int r = 0; r < f->comm->size; r++) {
        if (r == f->comm->rank || v->of_rank[r] != f->keeper) continue;
        readers++;
        mine += r < f->comm->rank;
    }
    for (size_t i = 0; i < s.manifest->count; i++) {
        const tally_listed *file = &s.manifest->files[i];
        bool on_every_disk =
            tally_checkpoint_file_of(file->name) == TALLY_FILE_OF_STATE;

        if (tally_listed_is_private(file)) continue;
        if (v->holder[i] < 0 || (on_every_disk && !v->sees[i]))
            return fail_missing(s, i);
        if (v->sees[i] && seen++ % readers == mine) TALLY_TRY(split_file_verify(s, i));
    }
    return TALLY_OK;
}

tally_status split_files_verify(split_folder s, const tally_folder *f)
{
    TALLY_SCOPED_ARENA arena = {0};
    survey v;

    TALLY_TRY(open_survey(&v, &arena, s, f->comm, false));
    TALLY_TRY(comm_gather_all(f->comm, &f->keeper, sizeof f->keeper, v.of_rank));
    return tally_agree(f->comm, verify_share(&v, s, f));
}

/* ---- copies ---- */

/* After a failure of a file, all blocks are still sent and received. */
typedef struct transfer {
    split_folder from;
    tally_comm *comm;
    char *block;
    bool read_only;
    tally_status of_files; /* the first failure */
} transfer;

static tally_status send_file(transfer *t, const tally_listed *listed, int to)
{
    char path[TALLY_PATH_MOST];
    tally_status status = tally_path(path, "%s/%s", t->from.path, listed->name);
    FILE *file = status ? NULL : fopen(path, "rbe");
    bool is_read = file && !t->of_files;

    for (uint64_t left = listed->stamp.bytes, n; !status && left > 0; left -= n) {
        n = tally_min(left, BLOCK_BYTES);
        is_read = is_read && fread(t->block, 1, n, file) == n;
        if (!is_read && !t->of_files)
            t->of_files = TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(errno));
        status = tally_send(t->comm, to, SPLIT_FILE_TAG, t->block, n);
    }
    if (file) fclose(file);
    return status;
}

static tally_status publish(tally_file *file, const char *folder,
                            const tally_listed *listed)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_file_finish(file));
    TALLY_TRY(tally_path(path, "%s/%s", folder, listed->name));
    if (file->stamp.xxh3 != listed->stamp.xxh3)
        return TALLY_FAIL(FILE, "the copy of %s from another host is corrupt", path);
    return tally_rename(file->path, path);
}

static tally_status receive_file(transfer *t, const tally_listed *listed, int from)
{
    char partial[TALLY_PATH_MOST];
    tally_file file = {0};
    tally_status status = tally_path(partial, "%s/copy.partial", t->from.path);

    if (t->read_only)
        t->of_files =
            TALLY_FAIL(FILE,
                       "%s/%s is on another host, and a dry run copies no files; make "
                       "the dry run on one host that has all files of the checkpoint",
                       t->from.path, listed->name);
    else if (!status)
        remove(partial);
    if (!status && !t->of_files) t->of_files = tally_file_create(&file, partial);
    for (uint64_t left = listed->stamp.bytes, n; !status && left > 0; left -= n) {
        n = tally_min(left, BLOCK_BYTES);
        status = tally_receive(t->comm, from, SPLIT_FILE_TAG, t->block, n);
        if (!status && !t->of_files) t->of_files = tally_file_write(&file, t->block, n);
    }
    if (!status && !t->of_files) t->of_files = publish(&file, t->from.path, listed);
    tally_file_close(&file);
    if (t->of_files && !t->read_only) remove(partial);
    return status;
}

/* keeper: that of this rank, which then receives file i unless it has it; or -1. */
static tally_status fetch_file(transfer *t, const survey *v, size_t i, int keeper)
{
    const tally_listed *listed = &t->from.manifest->files[i];
    tally_comm *c = t->comm;
    int *receives = v->of_rank;
    const int receiver = v->sees[i] ? -1 : keeper;
    bool verifies = false;

    TALLY_TRY(comm_gather_all(c, &receiver, sizeof receiver, receives));
    /* In place: a keeper is no higher than its ranks. */
    for (int r = 0; r < c->size; r++) {
        const int to = receives[r];

        receives[r] = 0;
        if (to >= 0) receives[to] = 1;
    }
    for (int r = 0; r < c->size; r++)
        verifies |= receives[r] && c->rank == v->holder[i];
    TALLY_TRY(tally_agree(c, verifies ? split_file_verify(t->from, i) : TALLY_OK));
    for (int r = 0; r < c->size; r++) {
        if (!receives[r] || r == v->holder[i]) continue;
        if (c->rank == v->holder[i]) TALLY_TRY(send_file(t, listed, r));
        if (c->rank == r) TALLY_TRY(receive_file(t, listed, v->holder[i]));
    }
    return tally_agree(c, t->of_files);
}

tally_status split_files_fetch(split_folder s, const tally_folder *f, ptrdiff_t wanted,
                               bool *any)
{
    TALLY_SCOPED_ARENA arena = {0};
    int32_t somebody = wanted != SPLIT_NO_FILE;
    survey v;

    TALLY_TRY(tally_all_reduce_once(f->comm, &somebody, 1, TALLY_INT32, TALLY_LARGEST));
    *any = somebody;
    if (!somebody) return TALLY_OK;
    TALLY_TRY(open_survey(&v, &arena, s, f->comm, true));
    transfer t = {s, f->comm, tally_arena_adopt(&arena, calloc(1, BLOCK_BYTES)),
                  f->read_only};

    TALLY_TRY(tally_agree(f->comm, tally_arena_check(&arena, "a copy of %s", s.path)));
    for (size_t i = 0; i < s.manifest->count; i++) {
        const bool wants = wanted == SPLIT_COMMON_FILES
                               ? !tally_listed_is_private(&s.manifest->files[i])
                               : wanted == (ptrdiff_t)i;

        if (v.holder[i] >= 0) TALLY_TRY(fetch_file(&t, &v, i, wants ? f->keeper : -1));
    }
    return TALLY_OK;
}
