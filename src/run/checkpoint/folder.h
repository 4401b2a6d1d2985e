/* folder.h — the run folder: a lock, a manifest, and checkpoints that survive kill -9.
 *
 *     OUT/lock                     held while a run is using the folder (lock.h)
 *     OUT/manifest.json            resolved options, version, topology (description.h)
 *     OUT/metrics.jsonl            one line per metric; written by metrics.c
 *     OUT/tensorboard/             the same values as events (run/metrics/live.h)
 *     OUT/checkpoints/step-000000001234/
 *         weights.safetensors      the layout's tensors by name
 *         state.safetensors        shared slots, "rule.m"
 *         rank-00003.safetensors   private and sharded slots of rank 3
 *         buffers-00003.safetensors  its optional slots: buffers that are not the mean
 *         manifest.json            step, ranks, hashes of layout and data, a copy of
 *                                  the run's manifest, and the checksum (XXH3) of each
 *                                  file and of itself
 *
 * A run that is split, by --zero or --pipeline, writes format 2 of a checkpoint:
 *
 *         shard-00003.safetensors    rank 3's shard of the optimizer (split/pieces.h)
 *         weights-00001.safetensors  the tensors of stage 1, in place of weights.safetensors
 *         state-00001.safetensors    its shared slots with values per weight, as pieces
 *
 * A checkpoint is written aside as checkpoints/step-X.partial, each file and the folder
 * fsynced; the ranks agree; one rename per file system makes it real.  Nothing assumes
 * that the ranks share a file system: ranks that see the same folder elect a keeper,
 * and every keeper keeps its ranks' part, plus the shared files. */

#ifndef TALLY_RUN_FOLDER_H
#define TALLY_RUN_FOLDER_H

#include "tally/collective.h"

/* What becomes of a part's private slots if a rank has no file of its own in the checkpoint,
 * because that is lost or the run has other ranks.  A slot that is reset keeps its initial value. */
typedef enum tally_fallback {
    TALLY_FALLBACK_RESET,     /* they are reset on that rank */
    TALLY_FALLBACK_COPY,      /* that rank takes those of another, if one has a file */
    TALLY_FALLBACK_RESET_ALL, /* they are reset on all ranks */
    TALLY_FALLBACK_RECOMPUTE, /* all slots of the part, shared ones too, are zeroed on all ranks */
    TALLY_FALLBACK_NONE /* the checkpoint cannot be loaded */
} tally_fallback;

/* One named piece of state: slots become "name.slot". */
typedef struct tally_part {
    const char *name;
    tally_state *state;
    bool lent; /* load: another rank fills its shared slots */
    /* Its slots are private, in a file of their own, and left as they are by a load that
     * finds none or has another number of ranks. */
    bool optional;
    /* Its slots with a value per weight hold only this rank's shard; NULL: all values. */
    const struct bucket_shard *shard;
    tally_fallback fallback;
    const char *title;   /* for messages, such as "optimizer state"; NULL: the name */
    size_t first_vector; /* the slots of the parts before it that may be remote */
    bool is_reset;       /* load: it keeps its initial values, whatever is stored */
} tally_part;

/* Replaces w and the slots without memory (split/remote.h); no ops: there are none. */
typedef struct tally_remote {
    const struct remote_vectors *ops;
    void *context;
} tally_remote;

/* How a load has treated the private state. */
typedef struct tally_recovered {
    bool
        has_other_ranks; /* the run's ranks or stages are not those of the checkpoint */
    bool is_partial;     /* the parts' fallback has applied, on all ranks */
    bool has_file;       /* this rank has read its own file or that of another rank */
    char report[768];    /* on rank 0: what was reset or copied; "": nothing */
} tally_recovered;

struct tally_manifest;

/* What a checkpoint holds, and where load puts it. */
typedef struct tally_checkpoint {
    uint64_t step;
    uint64_t ranks;     /* load: of the run that wrote it; 0: nothing was loaded */
    uint64_t data_hash; /* 0: not checked */
    bool keeps_ranks; /* load: refuse one of another number of ranks, whatever it has */
    bool reshards;    /* load: per-rank state may be divided anew, as in reshard.h */
    uint64_t job_ranks; /* load: with those that hold no weights; 0: not compared */
    tally_recovered recovered; /* load: its result */
    const tally_layout *layout;
    tally_real *w;
    const tally_layout *kept; /* of the objective's buffers; NULL: it has none */
    tally_real *buffers;
    /* Frozen tensors that no pretrained model holds, and the layout without freezing, in
     * which other runs can then read the checkpoint.  NULL: there are none. */
    const tally_layout *frozen, *whole;
    tally_real *frozen_values;
    size_t
        frozen_copies; /* the last so many are loaded, but another stage saves them */
    const tally_part *parts;
    size_t part_count;
    bool lent; /* load: another rank fills w */
    /* With stages > 1, layout, kept and the parts are those of one pipeline stage, whose
     * tensors have the names that they have in the whole model. */
    int stage, stages;
    const struct tally_net *stage_net; /* load: the network, if it is a stage */
    tally_remote remote;
    /* save: what the ranks do while they wait; NULL unless the arrays are copies. */
    const struct trainer_serving *serving;
    /* A private file has the number of its rank's position in this order (comm/nodes.h). */
    const struct tally_nodes *rank_order;
    /* load, optional: sees a checkpoint before its arrays are read, and sets is_reset or refuses it. */
    tally_status (*compare)(void *context, const struct tally_manifest *m);
    void *context;
} tally_checkpoint;

static inline bool tally_checkpoint_is_split(const tally_checkpoint *what)
{
    for (size_t i = 0; i < what->part_count; i++)
        if (what->parts[i].shard) return true;
    return what->stages > 1;
}

static inline uint64_t tally_checkpoint_layout_hash(const tally_checkpoint *what)
{
    return tally_layout_hash(what->whole ? what->whole : what->layout);
}

typedef struct tally_folder tally_folder;

/* Makes path (mkdir -p), takes the lock, removes what an interrupted save left.  A
 * folder that another process holds: TALLY_BUSY.  Without `resume` a folder that holds
 * a run already: TALLY_BUSY, with what to do.  With it, a folder that holds none:
 * TALLY_FILE. All ranks agree on the outcome.  Collective. */
tally_status tally_folder_open(tally_folder **folder, tally_comm *c, const char *path,
                               bool resume);

/* The same for a folder that may hold a run on some disks and none on others. */
tally_status tally_folder_take(tally_folder **folder, tally_comm *c, const char *path);

/* The checks of open, without a lock or a write; the folder can only be loaded from.  The
 * caller closes it after a failure too.  Collective. */
tally_status tally_folder_inspect(tally_folder **folder, tally_comm *c,
                                  const char *path, bool resume);
void tally_folder_close(tally_folder *folder); /* local; NULL is fine */

const char *tally_folder_path(const tally_folder *folder);

/* Writes OUT/manifest.json on every file system, atomically, and gives a copy to every
 * checkpoint from now on.  text: an object as JSON; that of rank 0 counts.  It gets the
 * name of the run, which stays the same for whoever goes on with it.  Collective. */
tally_status tally_folder_describe(tally_folder *folder, const char *text);

/* Whether OUT is, on every file system, still the folder that was opened: the lock that
 * is held is the one that stands there.  TALLY_FILE when it was moved, deleted or
 * replaced, TALLY_BUSY when another run has taken it over.  Collective. */
tally_status tally_folder_check(const tally_folder *folder);

/* Saves; then removes all but the newest `keep` checkpoints (at least the one just
 * saved).  Those that load has passed over are not removed but renamed, to
 * step-X.unread.  On failure (a full disk) nothing of it stays and the earlier ones are
 * untouched; nothing is written into a folder that is not the one opened.
 * TALLY_MISMATCH when ranks on two file systems hold other weights or other shared
 * state.  Collective. */
tally_status tally_folder_save(tally_folder *folder, const tally_checkpoint *what,
                               uint64_t keep);

/* Loads the newest checkpoint that is whole on every rank; *skipped counts newer ones
 * that were torn or altered (their reasons are in `why`, of `most` bytes, which may be
 * 0).  A folder that holds no checkpoint at all leaves what->ranks at 0, and the rest
 * as it was; one that cannot be listed, holds none that is whole, or holds some on
 * another file system but none on rank 0's, is TALLY_FILE.  One that cannot be read
 * (TALLY_FILE), or is of a newer format (TALLY_FORMAT), may be whole: it is not passed
 * over.
 * A checkpoint that lacks only ranks' private files is loaded as the parts' `fallback` says,
 * unless the one before it is complete; so is one of other ranks (ranks/files.h).
 * Refuses another layout or other data (TALLY_MISMATCH), and another number of ranks
 * when what->keeps_ranks.  Stages and shards of the optimizer may differ from those of the
 * checkpoint.
 * Collective. */
tally_status tally_folder_load(tally_folder *folder, tally_checkpoint *what,
                               uint64_t *skipped, char *why, size_t most);

/* Reads only step, w and buffers of a checkpoint folder, or of a run folder's model: OUT/best under
 * early stopping, and else the newest whole checkpoint.  Newer ones that were passed over are in
 * `why`, as above; "" when there were none.  Local. */
tally_status tally_folder_weights(const char *path, tally_checkpoint *what, char *why,
                                  size_t most);

#endif
