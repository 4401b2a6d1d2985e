/* checkpoint.h — what saving and loading share: the open folder, the names in it, and a
 * checkpoint's manifest. */

#ifndef TALLY_RUN_CHECKPOINT_H
#define TALLY_RUN_CHECKPOINT_H

#include "base/file.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/lock.h"

#include <jansson.h>

/* The first pinned checkpoints are those of an elastic job.  The best is pinned until it is in OUT/best. */
enum { TALLY_PINNED_HEALTHY = 2, TALLY_PINNED_BEST, TALLY_PINNED_COUNT };

/* In a description: the steps whose checkpoints are never pruned. */
#define TALLY_KEPT_STEPS_KEY "kept_steps"

/* In the record "best" of a checkpoint's description: the run's model is OUT/best. */
#define TALLY_BEST_IS_MODEL_KEY "is_model"

static inline bool tally_best_is_model(const json_t *description)
{
    return json_is_true(
        json_object_get(json_object_get(description, "best"), TALLY_BEST_IS_MODEL_KEY));
}

/* An empty file in a checkpoint: this disk has missed the job that wrote it. */
#define TALLY_RECEIVED_NAME "received"

typedef struct tally_validated {
    uint64_t step; /* 0: there is none */
    double loss;
} tally_validated;

struct tally_folder {
    tally_comm *comm; /* borrowed */
    char path[TALLY_PATH_MOST];
    int keeper;          /* the lowest rank that sees the same folder */
    tally_lock *lock;    /* a keeper's */
    bool read_only;      /* opened by tally_folder_inspect */
    uint64_t saved;      /* the step that was saved last; 0: none yet */
    double save_seconds; /* that it took */
    double saved_at;     /* when it ended, by tally_now */
    uint64_t
        extra_step; /* saved only for OUT/best, and removed by the next save; or 0 */
    tally_validated best; /* the model for OUT/best */
    /* That model was validated with another loss function, so its accuracy decides. */
    bool best_has_other_loss;
    double best_accuracy;
    uint64_t stopped_step; /* at which the run has stopped early, or 0 */
    uint64_t loaded_step;
    json_t *loaded; /* the description in that checkpoint; owned; may be NULL */
    uint64_t pinned
        [TALLY_PINNED_COUNT]; /* steps whose checkpoints are not pruned; 0: none */
    uint64_t run;        /* which run it holds, the same on all ranks; 0: not known */
    uint64_t job;        /* see lineage.h */
    json_t *resumes;     /* likewise; owned; NULL: it held no run */
    json_t *description; /* what checkpoints say of it; owned; NULL: nothing */
    json_t *
        rewind; /* the record of rewind/rewind.h; owned; NULL: the run never went back */
    const char *source; /* the checkpoint to load; borrowed; NULL: the newest */
};

bool tally_folder_is_keeper(const tally_folder *folder);

/* tally_space_reclaim for an agreed status.  Collective. */
bool tally_folder_reclaim(tally_comm *c, const char *path, tally_status status,
                          int *level);

/* Calls rewind_apply with folder->rewind on every disk.  Collective. */
tally_status tally_folder_rewind(tally_folder *folder, bool is_new);

/* A file of a checkpoint, as its manifest knows it. */
typedef struct tally_listed {
    char name[32];
    tally_stamp stamp;
    uint64_t first_reader, readers; /* the ranks that load it; no readers: all */
} tally_listed;

typedef struct tally_manifest {
    uint64_t step, ranks;
    uint64_t stages; /* of a run that is split, in format 2; else 0 */
    uint64_t layout_hash, data_hash;
    char real[8]; /* dtype of tally_real */
    size_t count;
    tally_listed *files; /* owned */
    json_t *run; /* the run's description (run/checkpoint/description.h); owned; NULL */
    uint64_t xxh3; /* of the manifest itself; parse sets it */
} tally_manifest;

extern const char *const tally_weights_name, *const tally_state_name;

/* "shard-00003.safetensors" for "shard" and 3. */
void tally_numbered_name(char *to, size_t most, const char *stem, int number);

/* What a file of a checkpoint holds, by its name. */
typedef enum tally_checkpoint_file {
    TALLY_FILE_OF_WEIGHTS,
    TALLY_FILE_OF_STATE,
    TALLY_FILE_OF_PIECES,
    TALLY_FILE_OF_RANK
} tally_checkpoint_file;

tally_checkpoint_file tally_checkpoint_file_of(const char *name);

static inline bool tally_listed_is_private(const tally_listed *file)
{
    return tally_checkpoint_file_of(file->name) == TALLY_FILE_OF_RANK;
}

/* *is <- whether path is the folder of one checkpoint, and not that of a run. */
tally_status tally_checkpoint_is_at(const char *path, bool *is);

/* *hash <- that of the layout; with stages, one of the layouts of all ranks.  Collective
 * with stages. */
tally_status tally_checkpoint_split_hash(const tally_checkpoint *what, tally_comm *c,
                                         uint64_t *hash);

/* OUT/checkpoints/step-000000001234 followed by `end`. */
tally_status tally_checkpoint_path(char *to, const char *out, uint64_t step,
                                   const char *end);

/* The steps of OUT/checkpoints, newest first; owned by the caller.  None: count 0. */
tally_status tally_checkpoint_list(const char *out, uint64_t **steps, size_t *count);

/* If OUT/best is the run's model, path <- that folder and *step <- its step; else *step <- 0. */
tally_status tally_checkpoint_find_best(const char *out, char path[TALLY_PATH_MOST],
                                        uint64_t *step);

/* Removes what interrupted saves and failed removals have left.  Local. */
void tally_folder_remove_partial(const tally_folder *f);

/* The text of a manifest; its last line is a checksum of all bytes before it. */
tally_status tally_manifest_print(const tally_manifest *m, char **text);
/* TALLY_CORRUPT when the checksum does not hold, TALLY_FORMAT for what it cannot be. */
tally_status tally_manifest_parse(tally_manifest *m, const char *path, const char *text,
                                  size_t n);
/* For a file that a checkpoint must have: the status of reading it, or TALLY_CORRUPT if it is missing. */
tally_status tally_checkpoint_read_status(tally_status status, const char *path);
/* tally_file_read, with that status. */
tally_status tally_checkpoint_read(const char *path, size_t most, char **bytes,
                                   size_t *n);

/* That of a checkpoint folder.  TALLY_CORRUPT also when there is none. */
tally_status tally_manifest_read(tally_manifest *m, const char *folder);
void tally_manifest_close(tally_manifest *m);

/* A local variable that is closed on every return; it starts as {0}. */
#define TALLY_SCOPED_MANIFEST                                                          \
    __attribute__((cleanup(tally_manifest_close))) tally_manifest

/* NULL when the checkpoint has no such file. */
const tally_listed *tally_manifest_find(const tally_manifest *m, const char *name);

#endif
