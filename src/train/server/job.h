/* job.h — what the servers and workers of a run share.  server.c takes it from the run;
 * all pointers are borrowed. */

#ifndef TALLY_TRAIN_SERVER_JOB_H
#define TALLY_TRAIN_SERVER_JOB_H

#include "tally/run.h"

#include "parallel/plugin/state.h"
#include "train/common/learner/learner.h"

typedef struct server_job {
    const struct tally_server *options;
    const struct tally_consistency_ops *consistency;
    const void *consistency_options;
    tally_comm *comm;
    int servers, workers; /* the first and the last ranks of comm; they may overlap */
    tally_objective *f;
    tally_learner *learner;
    const tally_sampler *sampler; /* NULL: f reads no data */
    const tally_schedule *schedule;
    const tally_observer *observer;
    const tally_span *plan; /* the gradient buckets */
    size_t plan_count;
    const char *codec, *aggregate; /* specs */
    uint64_t seed, steps;
    uint64_t first_step;  /* steps before the start or resume */
    uint64_t first_batch; /* batches that this rank has computed by then */
    bool is_resumed, saves_codec_state;
    const void *plugin_owner; /* of the records of store/plugins.c; NULL: none */
    plugin_result worker_plugin_state;  /* from the checkpoint */
    uint64_t checkpoint_every;          /* steps; 0: the run cannot be saved */
    struct tally_folder *const *folder; /* on a server, *folder is set once it is */
    double patience;                    /* --stall-timeout */
    int in_flight;           /* the most batches that a worker may hold at once */
    bool overlaps_on_demand; /* only those that wait for other hosts take several */
    /* Optional, for a rank that only works: called after each push. */
    tally_status (*after_push)(void *context);
    void *context;
} server_job;

#endif
