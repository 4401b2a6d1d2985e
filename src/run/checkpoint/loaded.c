/* loaded.c — one checkpoint on its way into a run: read, compared with the run, copied.
 *
 * Where the checkpoint or the run is split, a rank reads only its own files here, and
 * split/reader.c its part of the others.  Values are read straight into the run, so
 * resuming needs no more memory than training. */

#include "run/checkpoint/loaded.h"

#include "base/status.h"
#include "base/system/mapped_files.h"
#include "base/text.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"
#include "data/messages/advice.h"
#include "parallel/plugin/state.h"
#include "run/checkpoint/arrays.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/split/reader.h"
#include "run/checkpoint/split/remote.h"
#include "run/checkpoint/split/reshard.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>

static void close_file(loaded_file *file)
{
    tally_safetensors_close(&file->tensors);
    tally_mapping_remove(file->mapping);
    if (file->stream) fclose(file->stream);
}

void loaded_close(loaded *l)
{
    tally_manifest_close(&l->manifest);
    close_file(&l->weights);
    close_file(&l->state);
    close_file(&l->own);
    close_file(&l->buffers);
    *l = (loaded){0};
}

split_folder loaded_folder(const loaded *l)
{
    return (split_folder){l->folder, &l->manifest};
}

/* A run that goes on may prune the checkpoint at any moment; an open file stays readable. */
static tally_status open_file(const loaded *l, loaded_file *file,
                              const tally_listed *listed, bool verifies)
{
    const size_t i = (size_t)(listed - l->manifest.files);
    bool there;

    TALLY_TRY(split_file_look(loaded_folder(l), listed, file->path, &there));
    file->stream = fopen(file->path, "rbe");
    const tally_status status = !file->stream ? TALLY_FAIL(FILE, "cannot open %s: %s",
                                                           file->path, strerror(errno))
                                : verifies    ? split_file_verify(loaded_folder(l), i)
                                              : TALLY_OK;

    return tally_checkpoint_read_status(status, file->path);
}

/* The whole file may exceed the address space that a rank is allowed. */
static size_t header_bytes(const loaded_file *file)
{
    uint64_t length;

    if (fread(&length, sizeof length, 1, file->stream) != 1 ||
        length > file->size - sizeof length)
        return file->size;
    return sizeof length + (size_t)length;
}

static tally_status read_file(const loaded *l, loaded_file *file, const char *name,
                              bool verifies)
{
    const tally_listed *listed = tally_manifest_find(&l->manifest, name);

    if (!listed)
        return TALLY_FAIL(FORMAT, "the manifest of %s does not list %s", l->folder,
                          name);
    TALLY_TRY(open_file(l, file, listed, verifies));
    file->size = (size_t)listed->stamp.bytes;
    if (file->size == 0) return TALLY_FAIL(FORMAT, "%s is empty", file->path);
    file->mapped = header_bytes(file);
    void *at =
        mmap(NULL, file->mapped, PROT_READ, MAP_PRIVATE, fileno(file->stream), 0);

    if (at == MAP_FAILED) return TALLY_FAIL_ERRNO(errno, "cannot map %s", file->path);
    TALLY_TRY(tally_mapping_add((file_mapping){at, file->mapped, file->path},
                                fileno(file->stream)));
    file->mapping = at;
    return tally_safetensors_parse(&file->tensors, file->path, at, file->size);
}

static bool reads(const tally_comm *group)
{
    return !group || group->rank == 0;
}

/* Not through the mapping, where a disk error would be a signal.  With a group, only its first
 * rank reads; it sends remote arrays at once, also after a failure, and the others in `share`. */
static tally_status fill(const tally_arrays *a, const loaded_file *file,
                         tally_comm *group)
{
    tally_status status = TALLY_OK;

    for (size_t i = 0; i < a->count; i++) {
        const tally_array *found =
            tally_safetensors_find(&file->tensors, a->at[i].name);
        const bool is_remote = a->remote.ops && !a->at[i].data;

        if (!found || !a->at[i].bytes || !((a->to[i] && reads(group)) || is_remote))
            continue;
        const off_t offset = (const char *)found->data - (const char *)file->mapping;
        bool is_read = fseeko(file->stream, offset, SEEK_SET) == 0;

        if (is_remote)
            TALLY_TRY(remote_array_load(a, i, file->stream, group, &is_read));
        if (!status && !(is_read && (is_remote || fread(a->to[i], a->at[i].bytes, 1,
                                                        file->stream) == 1)))
            status =
                TALLY_FAIL(FILE, "cannot read %s: %s", file->path,
                           feof(file->stream) ? "it was truncated" : strerror(errno));
    }
    return status;
}

static tally_status share(const tally_arrays *a, tally_comm *group)
{
    for (size_t i = 0; group && i < a->count; i++) {
        const tally_part *part = a->own[i].part;

        if (a->to[i] && !(part && part->shard))
            TALLY_TRY(comm_broadcast(group, 0, a->to[i], a->at[i].bytes));
    }
    return TALLY_OK;
}

static void compare_splits(loaded *l, const load_request *q)
{
    const tally_manifest *m = &l->manifest;
    bool staged = m->stages > 1 || q->what->stages > 1 || q->what->stage_net;

    l->in_parts =
        staged || (q->comm && (m->stages || tally_checkpoint_is_split(q->what)));
    l->same_split = q->comm && m->ranks == (uint64_t)q->comm->size &&
                    (!staged || m->layout_hash == q->split_hash);
}

tally_status loaded_read(loaded *l, const char *folder, const load_request *q)
{
    TALLY_TRY(tally_path(l->folder, "%s", folder));
    TALLY_TRY(tally_manifest_read(&l->manifest, folder));
    compare_splits(l, q);
    if (!l->in_parts)
        TALLY_TRY(read_file(l, &l->weights, tally_weights_name, reads(q->group)));
    if (!q->comm || l->in_parts) return TALLY_OK;
    return read_file(l, &l->state, tally_state_name, reads(q->group));
}

static tally_status read_private_file(loaded *l, loaded_file *file, ptrdiff_t i,
                                      const tally_folder *f)
{
    TALLY_TRY(rank_files_fetch(loaded_folder(l), f, i));
    return tally_agree(f->comm,
                       i == SPLIT_NO_FILE
                           ? TALLY_OK
                           : read_file(l, file, l->manifest.files[i].name, true));
}

tally_status loaded_read_private(loaded *l, const tally_checkpoint *what,
                                 const tally_folder *f)
{
    TALLY_TRY(rank_files_assign(&l->ranks, loaded_folder(l), l->same_split, what, f));
    TALLY_TRY(read_private_file(l, &l->own, l->ranks.state, f));
    return read_private_file(l, &l->buffers, l->ranks.buffers, f);
}

tally_status loaded_read_step(loaded *l, const char *out, uint64_t step,
                              const load_request *q)
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(tally_checkpoint_path(folder, out, step, ""));
    TALLY_TRY(loaded_read(l, folder, q));
    if (l->manifest.step != step)
        return TALLY_FAIL(CORRUPT, "%s holds step %" PRIu64, folder, l->manifest.step);
    return TALLY_OK;
}

/* ---- does it fit the run? ---- */

static tally_status match_weights(const loaded *l, const tally_checkpoint *what,
                                  const tally_arrays *a)
{
    if (strcmp(l->manifest.real, TALLY_REAL_DTYPE) != 0)
        return TALLY_FAIL(MISMATCH,
                          "%s holds %s values and this build computes in %s: use a "
                          "build of the other precision",
                          l->in_parts ? l->folder : l->weights.path, l->manifest.real,
                          TALLY_REAL_DTYPE);
    if (l->in_parts) return TALLY_OK;
    TALLY_TRY(tally_arrays_match(a, l->weights.path, &l->weights.tensors));
    if (tally_arrays_of_trainer(l->weights.tensors.arrays, l->weights.tensors.count) !=
        tally_arrays_of_trainer(a->at, a->count))
        return TALLY_OK; /* the hashes are of different layouts */
    if (l->manifest.layout_hash != tally_checkpoint_layout_hash(what))
        return TALLY_FAIL(
            MISMATCH,
            "%s has the tensors of this run in a different order or of different "
            "kinds",
            l->weights.path);
    return TALLY_OK;
}

/* A manifest.json or a checkpoint that was put there from elsewhere. */
static tally_status match_run(const loaded *l, const tally_folder *f)
{
    uint64_t run = tally_description_run(l->manifest.run);

    if (run == 0 || run == f->run) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "the checkpoint of step %" PRIu64
        " belongs to a different run than %s/manifest.json: restore the matching "
        "manifest, or start a new run from its weights with --init-from %s --output "
        "DIR",
        l->manifest.step, f->path, TALLY_QUOTED(f->path));
}

static tally_status match_ranks(const loaded *l, const tally_checkpoint *what,
                                const tally_arrays *own, int size)
{
    const uint64_t ranks = l->manifest.ranks;
    const char *required = rank_files_required(own);

    if (what->keeps_ranks && ranks != (uint64_t)size)
        return TALLY_FAIL(MISMATCH,
                          "the checkpoint was written by %" PRIu64
                          " rank%s and this run has %d, but its trainer needs the "
                          "same number: resume with %" PRIu64 " rank%s",
                          ranks, tally_text_plural(ranks), size, ranks,
                          tally_text_plural(ranks));
    if (!required || !l->ranks.is_partial) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "the checkpoint holds per-rank %s, which cannot be reset: resume with %" PRIu64
        " rank%s%s",
        required, ranks, tally_text_plural(ranks),
        l->manifest.stages > 1 ? " and the same pipeline stages" : "");
}

static tally_status match_own(const loaded *l, const tally_arrays *own, int rank)
{
    char name[80];

    if (l->own.stream) return tally_arrays_match(own, l->own.path, &l->own.tensors);
    snprintf(name, sizeof name, "rank %d's checkpoint of step %" PRIu64, rank,
             l->manifest.step);
    for (size_t i = 0; i < own->count; i++)
        if (!tally_arrays_may_lack(own, own->at[i].name))
            return tally_array_refuse_missing(name, own->at[i].name);
    return TALLY_OK;
}

/* The arrays of a run, and whether a checkpoint fits them. */
typedef struct target {
    tally_arrays weights, state, own, buffers;
} target;

static void close_target(target *t)
{
    tally_arrays_close(&t->weights);
    tally_arrays_close(&t->state);
    tally_arrays_close(&t->own);
    tally_arrays_close(&t->buffers);
}

/* A rank without its file gets one word, so that the state is reported as reset. */
static tally_status size_plugin_state(const loaded *l, const tally_checkpoint *what)
{
    const rank_files *r = &l->ranks;
    const tally_array *stored = tally_safetensors_find(&l->own.tensors, PLUGIN_ARRAY);
    const bool is_lost =
        r->state_files && !l->own.stream && (r->has_other_ranks || !r->is_own);
    const size_t bytes = stored ? stored->bytes : is_lost ? sizeof(uint64_t) : 0;

    for (size_t i = 0; i < what->part_count; i++)
        if (!what->parts[i].is_reset)
            TALLY_TRY(plugin_state_resize(what->parts[i].state, bytes));
    return TALLY_OK;
}

static tally_status match(target *t, const loaded *l, const tally_checkpoint *what,
                          const tally_folder *f)
{
    const tally_comm *c = f->comm;

    TALLY_TRY(match_run(l, f));
    if (l->in_parts && what->remote.ops)
        return TALLY_FAIL(
            MISMATCH,
            "%s was saved with --zero or --pipeline, and this trainer cannot resume it; start from its weights with --init-from",
            l->folder);
    TALLY_TRY(size_plugin_state(l, what));
    TALLY_TRY(tally_arrays_open(&t->weights, what, TALLY_ARRAYS_WEIGHTS));
    TALLY_TRY(
        tally_arrays_open(&t->state, what, TALLY_ARRAYS_CUT | TALLY_ARRAYS_UNCUT));
    TALLY_TRY(tally_arrays_open(&t->own, what, TALLY_ARRAYS_OF_RANK));
    TALLY_TRY(tally_arrays_open(&t->buffers, what, TALLY_ARRAYS_OPTIONAL));
    TALLY_TRY(match_weights(l, what, &t->weights));
    if (what->data_hash && l->manifest.data_hash &&
        what->data_hash != l->manifest.data_hash)
        return TALLY_FAIL(MISMATCH,
                          "the checkpoint of step %" PRIu64
                          " was trained on different data (hash %016" PRIx64
                          ", this run has %016" PRIx64 ")",
                          l->manifest.step, l->manifest.data_hash, what->data_hash);
    TALLY_TRY(match_ranks(l, what, &t->own, c->size));
    if (!l->in_parts)
        TALLY_TRY(tally_arrays_match(&t->state, l->state.path, &l->state.tensors));
    if (!what->reshards && l->ranks.is_own && !l->ranks.has_other_ranks)
        TALLY_TRY(match_own(l, &t->own, c->rank));
    if (!l->buffers.stream) return TALLY_OK;
    return tally_arrays_match(&t->buffers, l->buffers.path, &l->buffers.tensors);
}

static tally_status fill_target(const target *t, const loaded *l, const load_request *q,
                                bool is_resharded)
{
    TALLY_TRY(tally_agree(q->comm, fill(&t->weights, &l->weights, q->group)));
    TALLY_TRY(tally_agree(q->comm, fill(&t->state, &l->state, q->group)));
    TALLY_TRY(share(&t->weights, q->group));
    TALLY_TRY(share(&t->state, q->group));
    if (!is_resharded) TALLY_TRY(fill(&t->own, &l->own, NULL));
    return fill(&t->buffers, &l->buffers, NULL); /* over those of `weights` */
}

/* *differs <- whether the file of any rank does not fit its arrays. */
static tally_status compare_own(const loaded *l, const tally_arrays *own, tally_comm *c,
                                int32_t *differs)
{
    *differs = match_own(l, own, c->rank) != TALLY_OK;
    tally_error_clear();
    return tally_all_reduce_once(c, differs, 1, TALLY_INT32, TALLY_LARGEST);
}

tally_status loaded_take(const loaded *l, const load_request *q, const tally_folder *f)
{
    tally_checkpoint *what = q->what;
    __attribute__((cleanup(close_target))) target t = {0};

    TALLY_TRY(tally_agree(f->comm, match(&t, l, what, f)));
    if (l->in_parts) TALLY_TRY(split_read(loaded_folder(l), f, what, !reads(q->group)));
    int32_t differs = 0;

    if (what->reshards && !l->ranks.is_partial)
        TALLY_TRY(compare_own(l, &t.own, f->comm, &differs));
    if (differs)
        TALLY_TRY(
            checkpoint_reshard(loaded_folder(l), f->comm, what->rank_order, &t.own));
    TALLY_TRY(rank_files_select(&l->ranks, l->own.stream ? &l->own.tensors : NULL,
                                &t.own, f->comm, &what->recovered));
    TALLY_TRY(tally_agree(f->comm, fill_target(&t, l, q, differs)));
    if (l->ranks.is_partial) rank_files_clear_recomputed(what);
    what->step = l->manifest.step;
    what->ranks = l->manifest.ranks;
    return TALLY_OK;
}

tally_status loaded_take_weights(const loaded *l, tally_checkpoint *what)
{
    TALLY_SCOPED_ARRAYS a = {0};

    TALLY_TRY(tally_arrays_open(&a, what, TALLY_ARRAYS_WEIGHTS));
    a.model_only = true;
    TALLY_TRY(match_weights(l, what, &a));
    if (l->in_parts) TALLY_TRY(split_read_weights(loaded_folder(l), what));
    TALLY_TRY(fill(&a, &l->weights, NULL));
    what->step = l->manifest.step;
    return TALLY_OK;
}
