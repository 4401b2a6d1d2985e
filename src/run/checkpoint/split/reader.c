/* reader.c — reads a checkpoint by names and offsets, where it or the run is split.
 *
 * A rank goes through the headers of the files twice: first to find everything that it
 * needs, then to copy.  The files are mapped, so that it reads nothing else.
 *
 * State is in pieces (pieces.h), or in one array for the whole flat vector.  A tensor has
 * the same offset in that array as in the file of the weights. */

#include "run/checkpoint/split/reader.h"

#include "model/stage/cuts.h"
#include "model/weights/weight_files.h"
#include "run/checkpoint/split/pieces.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RESIDENT_BYTES = 16 << 20 }; /* of a mapped file at most, besides one array */

/* Where an array of the weights is in its file. */
typedef struct position {
    bool found;
    size_t index, first;
} position;

typedef struct reader {
    split_folder from;
    const tally_checkpoint *what;
    tally_arrays weights; /* those of what->layout come first */
    tally_arrays whole;   /* the slots that are not cut */
    tally_arrays cut;     /* the others, for their names */
    state_pieces pieces;
    position *positions; /* owned: one per array of the weights */
    bool copies, only_shard;
    const tally_comm *own; /* if set, only the pieces of its rank are looked at */
    char lacking[PIECE_NAME_MOST]; /* set by find_lacking */

    char path[TALLY_PATH_MOST]; /* of the current file */
    tally_weight_files file;
    size_t resident; /* bytes of it */
    bool is_used;    /* it has weights of this rank */
} reader;

static tally_status open_reader(reader *r, bool weights_only)
{
    TALLY_TRY(tally_arrays_open(&r->weights, r->what, TALLY_ARRAYS_WEIGHTS));
    r->weights.model_only = weights_only;
    r->positions = calloc(r->weights.count + 1, sizeof *r->positions);
    if (!r->positions) return TALLY_FAIL(MEMORY, "no memory to read %s", r->from.path);
    if (weights_only) return TALLY_OK;
    TALLY_TRY(tally_arrays_open(&r->whole, r->what, TALLY_ARRAYS_UNCUT));
    TALLY_TRY(tally_arrays_open(&r->cut, r->what, TALLY_ARRAYS_CUT));
    return state_pieces_open(&r->pieces, r->what);
}

static void close_reader(reader *r)
{
    tally_arrays_close(&r->weights);
    tally_arrays_close(&r->whole);
    tally_arrays_close(&r->cut);
    state_pieces_close(&r->pieces);
    free(r->positions);
}

#define SCOPED_READER __attribute__((cleanup(close_reader))) reader

static void copy(reader *r, void *to, const void *from, size_t bytes)
{
    if (!r->copies || !to || bytes == 0) return;
    memcpy(to, from, bytes);
    r->resident += bytes;
    if (r->resident < RESIDENT_BYTES) return;
    tally_weight_files_release(&r->file);
    r->resident = 0;
}

/* ---- weights ---- */

static tally_status read_weights(reader *r)
{
    const tally_net *stage = r->what->stage_net;
    size_t first = 0;

    for (size_t k = 0; k < r->file.count; k++) {
        const tally_array *a = &r->file.arrays[k];
        size_t i = tally_arrays_index(&r->weights, a->name);

        if (i < r->weights.count) {
            TALLY_TRY(tally_array_match(&r->weights.at[i], r->path, a));
            r->positions[i] = (position){true, k, first};
            r->is_used = true;
            if (!r->only_shard) copy(r, r->weights.to[i], a->data, a->bytes);
        } else if (!stage || !tally_net_is_of_other_stage(stage, a->name)) {
            TALLY_TRY(tally_arrays_check_extra(&r->weights, r->path, a->name));
        }
        first += a->bytes / sizeof(tally_real);
    }
    return TALLY_OK;
}

/* ---- state ---- */

/* Reads what a has of p.  The values of a begin at `offset`, and those of p at `first`, of
 * a tensor or of the flat vector. */
static tally_status read_overlap(reader *r, state_piece *p, size_t first,
                                 const tally_array *a, size_t offset)
{
    const size_t size = sizeof(tally_real), count = a->bytes / size;
    size_t begin = first > offset ? first : offset, end = first + p->span.count;

    if (strcmp(a->dtype, TALLY_REAL_DTYPE) != 0 || offset > SIZE_MAX - count)
        return TALLY_FAIL(FORMAT, "%s: %s has the wrong type or offset", r->path,
                          a->name);
    if (end > offset + count) end = offset + count;
    if (begin >= end) return TALLY_OK;
    p->found += end - begin;
    if (r->only_shard && p->file != TALLY_IN_SHARD) return TALLY_OK;
    copy(r, p->lent ? NULL : p->at + (begin - first),
         (const char *)a->data + (begin - offset) * size, (end - begin) * size);
    return TALLY_OK;
}

/* A slot for the whole flat vector. */
static tally_status read_flat(reader *r, const tally_array *a)
{
    char prefix[PIECE_NAME_MOST];

    snprintf(prefix, sizeof prefix, "%s/", a->name);
    const tally_span found = state_pieces_find(&r->pieces, prefix, strlen(prefix));

    for (size_t i = found.first; i < found.first + found.count; i++) {
        state_piece *p = &r->pieces.at[i];
        const position *of = &r->positions[p->tensor];
        size_t first = p->per_tensor ? of->index : of->first + p->span.first;

        if (of->found) TALLY_TRY(read_overlap(r, p, first, a, 0));
    }
    return TALLY_OK;
}

static tally_status read_state(reader *r)
{
    for (size_t i = 0; i < r->whole.count; i++) {
        const tally_array *own = &r->whole.at[i];
        const tally_array *a =
            tally_safetensors_find(&r->file.files->tensors, own->name);

        if (!a && (own->bytes == 0 || tally_arrays_may_lack(&r->whole, own->name)))
            continue;
        TALLY_TRY(tally_array_match(own, r->path, a));
        if (a && !r->only_shard) copy(r, r->whole.to[i], a->data, a->bytes);
    }
    for (size_t k = 0; k < r->file.count; k++) {
        const tally_array *a = &r->file.arrays[k];

        if (tally_arrays_index(&r->cut, a->name) < r->cut.count)
            TALLY_TRY(read_flat(r, a));
        else if (a->bytes && tally_arrays_index(&r->whole, a->name) == r->whole.count)
            TALLY_TRY(tally_arrays_check_extra(&r->whole, r->path, a->name));
    }
    return TALLY_OK;
}

static tally_status read_piece(reader *r, const tally_array *a)
{
    const char *sign = strrchr(a->name, '@');
    char slot[PIECE_NAME_MOST];

    if (!sign) return TALLY_FAIL(FORMAT, "%s: %s has no offset", r->path, a->name);
    snprintf(slot, sizeof slot, "%.*s", (int)strcspn(a->name, "/"), a->name);
    if (tally_arrays_index(&r->cut, slot) == r->cut.count)
        return tally_arrays_check_extra(&r->cut, r->path, slot);
    const size_t offset = strtoull(sign + 1, NULL, 10);
    const tally_span found =
        state_pieces_find(&r->pieces, a->name, (size_t)(sign + 1 - a->name));

    for (size_t i = found.first; i < found.first + found.count; i++)
        TALLY_TRY(
            read_overlap(r, &r->pieces.at[i], r->pieces.at[i].span.first, a, offset));
    return TALLY_OK;
}

/* ---- all files ---- */

static tally_status read_file(reader *r, tally_checkpoint_file kind)
{
    tally_status status = tally_weight_files_read(&r->file, r->path);

    r->is_used = false;
    if (!status && kind == TALLY_FILE_OF_WEIGHTS) status = read_weights(r);
    if (!status && kind == TALLY_FILE_OF_STATE) status = read_state(r);
    for (size_t k = 0; !status && kind == TALLY_FILE_OF_PIECES && k < r->file.count;
         k++)
        status = read_piece(r, &r->file.arrays[k]);
    tally_weight_files_close(&r->file);
    return status;
}

/* Reads the files of one kind that this rank sees.  A reader of the weights alone checks those
 * that it uses or cannot make sense of. */
static tally_status read_files(reader *r, tally_checkpoint_file kind)
{
    const tally_manifest *m = r->from.manifest;
    const bool verifies = r->weights.model_only && !r->copies;

    for (size_t i = 0; i < m->count; i++) {
        const tally_listed *file = &m->files[i];
        const bool is_foreign =
            r->own && kind == TALLY_FILE_OF_PIECES &&
            (uint64_t)r->own->rank - file->first_reader >= file->readers;
        bool there = false;

        if (tally_checkpoint_file_of(file->name) == kind && !is_foreign)
            TALLY_TRY(split_file_look(r->from, file, r->path, &there));
        if (!there) continue;
        tally_status status = read_file(r, kind);

        if (verifies && (status || r->is_used))
            TALLY_TRY(split_file_verify(r->from, i));
        TALLY_TRY(status);
    }
    return TALLY_OK;
}

static tally_status read_all(reader *r)
{
    for (size_t i = 0; i < r->pieces.count; i++)
        r->pieces.at[i].found = 0;
    memset(r->positions, 0, r->weights.count * sizeof *r->positions);
    TALLY_TRY(read_files(r, TALLY_FILE_OF_WEIGHTS));
    if (r->weights.model_only) return TALLY_OK;
    TALLY_TRY(read_files(r, TALLY_FILE_OF_STATE));
    return read_files(r, TALLY_FILE_OF_PIECES);
}

/* r->lacking <- the first thing that no file has; false if there is none. */
static bool find_lacking(reader *r)
{
    for (size_t i = 0; i < r->weights.count; i++) {
        snprintf(r->lacking, sizeof r->lacking, "%s", r->weights.at[i].name);
        if (!r->positions[i].found && !tally_arrays_may_lack(&r->weights, r->lacking))
            return true;
    }
    for (size_t i = 0; i < r->pieces.count; i++) {
        const state_piece *p = &r->pieces.at[i];

        snprintf(r->lacking, sizeof r->lacking, "%.*s", (int)p->slot_length, p->name);
        if (p->found < p->span.count &&
            (r->from.manifest->stages || !tally_arrays_may_lack(&r->cut, r->lacking)))
            return true;
    }
    return false;
}

static tally_status check_complete(reader *r)
{
    if (!find_lacking(r)) return TALLY_OK;
    return tally_array_refuse_missing(r->from.path, r->lacking);
}

/* A run that is still training may prune the checkpoint between the two passes. */
static tally_status copy_all(reader *r)
{
    r->copies = true;
    TALLY_TRY(read_all(r));
    if (!find_lacking(r)) return TALLY_OK;
    return TALLY_FAIL(CORRUPT, "%s was removed while it was read", r->from.path);
}

tally_status split_read(split_folder s, const tally_folder *f,
                        const tally_checkpoint *what, bool only_shard)
{
    SCOPED_READER r = {
        .from = s, .what = what, .only_shard = only_shard, .own = f->comm};
    bool fetched;

    TALLY_TRY(tally_agree(f->comm, open_reader(&r, false)));
    TALLY_TRY(tally_agree(f->comm, read_all(&r)));
    if (find_lacking(&r)) r.own = NULL;
    TALLY_TRY(tally_agree(f->comm, r.own ? TALLY_OK : read_all(&r)));
    TALLY_TRY(split_files_fetch(
        s, f, find_lacking(&r) ? SPLIT_COMMON_FILES : SPLIT_NO_FILE, &fetched));
    tally_status status = fetched ? read_all(&r) : TALLY_OK;

    TALLY_TRY(tally_agree(f->comm, status ? status : check_complete(&r)));
    return tally_agree(f->comm, copy_all(&r));
}

tally_status split_read_weights(split_folder s, const tally_checkpoint *what)
{
    SCOPED_READER r = {.from = s, .what = what};

    TALLY_TRY(open_reader(&r, true));
    TALLY_TRY(read_all(&r));
    /* A file that is missing or corrupt is a likelier cause than another model. */
    for (size_t i = 0; i < s.manifest->count && find_lacking(&r); i++)
        if (tally_checkpoint_file_of(s.manifest->files[i].name) ==
            TALLY_FILE_OF_WEIGHTS)
            TALLY_TRY(split_file_verify(s, i));
    TALLY_TRY(check_complete(&r));
    return copy_all(&r);
}
