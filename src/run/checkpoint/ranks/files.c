/* files.c — which private file of a checkpoint each rank reads, and which of its arrays. */

#include "run/checkpoint/ranks/files.h"

#include "base/allocation.h"
#include "base/text.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/nodes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A shared slot is in a rank's file if it cannot be cut into pipeline stages. */
static tally_fallback fallback_of(const tally_arrays *own, size_t i)
{
    const tally_fallback declared = own->own[i].part->fallback;
    const tally_sharing sharing = own->own[i].slot->sharing;

    if (declared == TALLY_FALLBACK_RECOMPUTE || sharing == TALLY_PRIVATE)
        return declared;
    return sharing == TALLY_SHARED ? TALLY_FALLBACK_COPY : TALLY_FALLBACK_NONE;
}

static const char *find_fallback(const tally_arrays *own, tally_fallback fallback)
{
    for (size_t i = 0; i < own->count; i++)
        if (fallback_of(own, i) == fallback) return own->at[i].name;
    return NULL;
}

const char *rank_files_required(const tally_arrays *own)
{
    return find_fallback(own, TALLY_FALLBACK_NONE);
}

/* ---- the files ---- */

typedef struct census {
    split_folder folder;
    int32_t *exists;  /* for each file of the manifest: some disk has it */
    ptrdiff_t *state; /* for each rank of the checkpoint: its file, or SPLIT_NO_FILE */
    tally_arrays own;
} census;

static bool is_state(const tally_listed *file)
{
    return strncmp(file->name, "rank-", 5) == 0;
}

static tally_status look(census *v, tally_arena *arena, const tally_checkpoint *what,
                         const tally_folder *f)
{
    const tally_manifest *m = v->folder.manifest;
    char path[TALLY_PATH_MOST];

    v->exists = tally_arena_allocate(arena, m->count, sizeof *v->exists);
    v->state = tally_arena_allocate(arena, m->ranks, sizeof *v->state);
    TALLY_TRY(tally_arena_check(arena, "the files of %s", v->folder.path));
    for (size_t r = 0; r < m->ranks; r++)
        v->state[r] = SPLIT_NO_FILE;
    for (size_t i = 0; i < m->count; i++) {
        const tally_listed *file = &m->files[i];
        const uint64_t position = is_state(file)
                                      ? strtoull(file->name + strlen("rank-"), NULL, 10)
                                      : m->ranks;
        bool there = false;

        if (position < m->ranks) v->state[position] = (ptrdiff_t)i;
        if (tally_listed_is_private(file) && tally_folder_is_keeper(f))
            TALLY_TRY(split_file_look(v->folder, file, path, &there));
        v->exists[i] = there;
    }
    return tally_arrays_open(&v->own, what, TALLY_ARRAYS_OF_RANK);
}

/* Usually each file is on its reader's disk, and no table of all files has to be reduced. */
static tally_status unite(census *v, tally_comm *c)
{
    const tally_manifest *m = v->folder.manifest;
    char path[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;
    uint64_t misses = 0;

    for (size_t i = 0; i < m->count && !misses; i++) {
        const tally_listed *file = &m->files[i];
        bool there = v->exists[i];

        if (!tally_listed_is_private(file) ||
            file->first_reader % (uint64_t)c->size != (uint64_t)c->rank)
            continue;
        if (!there) status = split_file_look(v->folder, file, path, &there);
        misses = status || !there;
    }
    if (status) tally_error_clear(); /* what the keepers have seen counts */
    TALLY_TRY(tally_all_reduce_once(c, &misses, 1, TALLY_INT64, TALLY_LARGEST));
    if (misses)
        return tally_all_reduce_once(c, v->exists, m->count, TALLY_INT32,
                                     TALLY_LARGEST);
    for (size_t i = 0; i < m->count; i++)
        v->exists[i] = tally_listed_is_private(&m->files[i]);
    return TALLY_OK;
}

static bool exists(const census *v, ptrdiff_t i)
{
    return i != SPLIT_NO_FILE && v->exists[i];
}

/* Other ranks do not need the files of buffers, since the weights have their mean. */
static void count_lost(rank_files *r, const census *v, bool reshards)
{
    const tally_manifest *m = v->folder.manifest;

    r->is_partial = r->has_other_ranks && !reshards;
    for (size_t i = 0; i < m->count; i++) {
        const tally_listed *file = &m->files[i];

        r->state_files += is_state(file);
        if (!tally_listed_is_private(file) || v->exists[i] ||
            (r->has_other_ranks && !is_state(file)))
            continue;
        if (r->lost++ == 0) memcpy(r->first_lost, file->name, sizeof r->first_lost);
        r->is_partial |= is_state(file);
    }
}

static tally_status assign_same_ranks(rank_files *r, const census *v, size_t rank)
{
    const tally_manifest *m = v->folder.manifest;
    const size_t replicas = m->ranks / (m->stages ? m->stages : 1);
    const char *required = rank_files_required(&v->own);
    char name[32];

    tally_numbered_name(name, sizeof name, "buffers", (int)rank);
    const tally_listed *buffers = tally_manifest_find(m, name);

    r->lacks_buffers = buffers && !exists(v, buffers - m->files);
    if (buffers && !r->lacks_buffers) r->buffers = buffers - m->files;
    r->state = v->state[rank];
    r->is_own = r->state == SPLIT_NO_FILE || exists(v, r->state);
    if (r->is_own) return TALLY_OK;
    if (required)
        return TALLY_FAIL(
            CORRUPT,
            "%s/%s is missing, and its %s cannot be reset: copy it from the host that wrote it, or start a new run from the weights with --init-from",
            v->folder.path, m->files[r->state].name, required);
    for (size_t k = 1; k < replicas && !exists(v, r->state); k++)
        r->state = v->state[rank / replicas * replicas + (rank + k) % replicas];
    if (!exists(v, r->state)) r->state = SPLIT_NO_FILE;
    return TALLY_OK;
}

static void assign_other_ranks(rank_files *r, census *v, size_t rank)
{
    size_t count = 0;

    for (size_t k = 0; k < v->folder.manifest->ranks; k++)
        if (exists(v, v->state[k])) v->state[count++] = v->state[k];
    if (count) r->state = v->state[rank % count];
    r->is_own = rank < count;
}

static tally_status assign(rank_files *r, census *v, const tally_checkpoint *what,
                           size_t rank)
{
    count_lost(r, v, what->reshards);
    if (!r->has_other_ranks) {
        TALLY_TRY(assign_same_ranks(r, v, rank));
        if (r->is_own) return TALLY_OK;
    } else if (v->folder.manifest->stages <= 1 && what->stages <= 1 &&
               !what->reshards) {
        assign_other_ranks(r, v, rank);
    }
    if (!find_fallback(&v->own, TALLY_FALLBACK_COPY) &&
        !(r->is_own && find_fallback(&v->own, TALLY_FALLBACK_RESET)))
        r->state = SPLIT_NO_FILE;
    return TALLY_OK;
}

tally_status rank_files_assign(rank_files *r, split_folder s, bool same_split,
                               const tally_checkpoint *what, const tally_folder *f)
{
    const json_int_t stored =
        json_integer_value(json_object_get(s.manifest->run, "ranks"));
    TALLY_SCOPED_ARENA arena = {0};
    census v = {s};
    tally_comm *c = f->comm;

    *r = (rank_files){.state = SPLIT_NO_FILE, .buffers = SPLIT_NO_FILE};
    r->stored_ranks =
        what->job_ranks && stored > 0 ? (uint64_t)stored : s.manifest->ranks;
    r->job_ranks = what->job_ranks && stored > 0 ? what->job_ranks : (uint64_t)c->size;
    r->has_other_ranks = !same_split || r->stored_ranks != r->job_ranks;
    tally_status status = tally_agree(c, look(&v, &arena, what, f));

    if (!status) status = unite(&v, c);
    if (!status)
        status = tally_agree(
            c, assign(r, &v, what,
                      (size_t)tally_nodes_position(what->rank_order, c->rank)));
    tally_arrays_close(&v.own);
    return status;
}

tally_status rank_files_fetch(split_folder s, const tally_folder *f, ptrdiff_t i)
{
    char path[TALLY_PATH_MOST];
    bool there = true, any;

    TALLY_TRY(tally_agree(
        f->comm, i == SPLIT_NO_FILE
                     ? TALLY_OK
                     : split_file_look(s, &s.manifest->files[i], path, &there)));
    return split_files_fetch(s, f, there ? SPLIT_NO_FILE : i, &any);
}

/* ---- the arrays ---- */

typedef enum outcome { RESET, COPIED, RECOMPUTED, KEPT } outcome;

static outcome outcome_of(const rank_files *r, const tally_safetensors *file,
                          const tally_arrays *own, size_t i)
{
    const tally_array *stored =
        file ? tally_safetensors_find(file, own->at[i].name) : NULL;
    const tally_fallback fallback = fallback_of(own, i);

    if (fallback == TALLY_FALLBACK_RECOMPUTE) return RECOMPUTED;
    if (fallback == TALLY_FALLBACK_RESET_ALL || !stored ||
        stored->bytes != own->at[i].bytes ||
        strcmp(stored->dtype, own->at[i].dtype) != 0)
        return RESET;
    if (r->is_own) return KEPT;
    return fallback == TALLY_FALLBACK_COPY ? COPIED : RESET;
}

void rank_files_clear_recomputed(const tally_checkpoint *what)
{
    for (const tally_part *p = what->parts; p < what->parts + what->part_count; p++)
        for (size_t k = 0;
             p->fallback == TALLY_FALLBACK_RECOMPUTE && k < p->state->count; k++)
            if (p->state->bytes[k]) memset(p->state->at[k], 0, p->state->bytes[k]);
}

/* ---- the report ---- */

/* What a resume did with private state: for each outcome, a list such as "optimizer state (m,
 * v), local weights". */
typedef struct rank_report {
    char list[KEPT + 1][200];
} rank_report;

/* A part's title describes its private state. */
static const char *title_of(const tally_arrays *own, size_t i)
{
    const tally_part *part = own->own[i].part;

    return part->title && own->own[i].slot->sharing != TALLY_SHARED ? part->title
                                                                    : part->name;
}

static void list_arrays(char *text, size_t size, const rank_files *r,
                        const tally_safetensors *file, const tally_arrays *own,
                        outcome wanted)
{
    const bool names_slots = wanted != RECOMPUTED;
    const char *last = NULL;
    size_t used = 0;

    for (size_t i = 0; i < own->count; i++) {
        const char *title = title_of(own, i);

        if (outcome_of(r, file, own, i) != wanted) continue;
        if (title != last && last)
            tally_text_append(text, size, &used, "%s", names_slots ? "), " : ", ");
        if (title != last) tally_text_append(text, size, &used, "%s", title);
        if (names_slots)
            tally_text_append(text, size, &used, "%s%s", title == last ? ", " : " (",
                              own->own[i].slot->name);
        last = title;
    }
    if (last && names_slots) tally_text_append(text, size, &used, ")");
}

/* Appends the ranks that have the list of rank `first`, as "ranks 1, 4-7", and clears it there. */
static void append_ranks(char *text, size_t size, size_t *used, rank_report *all,
                         int ranks, int first, outcome o)
{
    const rank_report wanted = all[first];
    const char *separator = "";
    int count = 0;

    for (int r = first; r < ranks; r++)
        count += strcmp(all[r].list[o], wanted.list[o]) == 0;
    const bool is_all = count == ranks && ranks > 1;

    tally_text_append(text, size, used, "%s",
                      is_all      ? "all ranks"
                      : count > 1 ? "ranks "
                                  : "rank ");
    for (int r = first, end; r < ranks; r = end + 1) {
        for (end = r; end < ranks && strcmp(all[end].list[o], wanted.list[o]) == 0;
             end++)
            all[end].list[o][0] = '\0';
        if (end == r || is_all) continue;
        tally_text_append(text, size, used, "%s%d", separator, r);
        if (end > r + 1) tally_text_append(text, size, used, "-%d", end - 1);
        separator = ", ";
    }
}

static void append_cause(char *text, size_t size, size_t *used, const rank_files *r)
{
    if (r->stored_ranks != r->job_ranks)
        tally_text_append(
            text, size, used, "was written by %" PRIu64 " rank%s, not %" PRIu64,
            r->stored_ranks, tally_text_plural(r->stored_ranks), r->job_ranks);
    else if (r->has_other_ranks)
        tally_text_append(text, size, used, "has other roles or stages for its ranks");
    if (r->lost)
        tally_text_append(text, size, used, "%slacks %s",
                          r->has_other_ranks ? ", and " : "", r->first_lost);
    if (r->lost > 1)
        tally_text_append(text, size, used, " and %" PRIu64 " more file%s of ranks",
                          r->lost - 1, tally_text_plural(r->lost - 1));
}

static void write_report(char *text, size_t size, const rank_files *r, rank_report *all,
                         int ranks)
{
    static const char *const verbs[] = {[RESET] = "reset on",
                                        [COPIED] = "copied from another rank to",
                                        [RECOMPUTED] =
                                            "recomputed from the weights on"};
    size_t used = 0;

    tally_text_append(text, size, &used, "the checkpoint ");
    append_cause(text, size, &used, r);
    const size_t cause = used;

    for (outcome o = RESET; o < KEPT; o++)
        for (int rank = 0; rank < ranks; rank++) {
            const rank_report own = all[rank];

            if (!own.list[o][0]) continue;
            tally_text_append(text, size, &used, "; %s ", verbs[o]);
            append_ranks(text, size, &used, all, ranks, rank, o);
            tally_text_append(text, size, &used, ": %s", own.list[o]);
        }
    if (used > cause) return;
    const uint64_t kept = all[0].list[KEPT][0] ? (uint64_t)ranks : 0;

    if (r->state_files <= kept)
        text[0] = '\0';
    else
        tally_text_append(
            text, size, &used,
            "; dropped with %" PRIu64 " rank%s: %s; nothing else is reset",
            r->state_files - kept, tally_text_plural(r->state_files - kept),
            kept ? all[0].list[KEPT] : "private state that this run does not have");
}

tally_status rank_files_select(const rank_files *r, const tally_safetensors *file,
                               tally_arrays *own, tally_comm *c,
                               tally_recovered *result)
{
    TALLY_SCOPED rank_report *all = NULL;
    rank_report mine = {0};

    *result = (tally_recovered){r->has_other_ranks, r->is_partial, file != NULL};
    if (!r->is_partial && !r->lost) return TALLY_OK;
    for (outcome o = RESET; r->is_partial && o <= KEPT; o++)
        list_arrays(mine.list[o], sizeof mine.list[o], r, file, own, o);
    size_t used = strlen(mine.list[RESET]);

    if (r->lacks_buffers)
        tally_text_append(mine.list[RESET], sizeof mine.list[RESET], &used,
                          "%sbuffers (to the mean of all ranks)", used ? ", " : "");
    for (size_t i = 0; r->is_partial && i < own->count; i++) {
        const outcome o = outcome_of(r, file, own, i);

        if (o != KEPT && o != COPIED) own->to[i] = NULL;
    }
    TALLY_TRY(tally_gather_to_root(c, &mine, sizeof mine, &all));
    if (c->rank == 0)
        write_report(result->report, sizeof result->report, r, all, c->size);
    return TALLY_OK;
}
