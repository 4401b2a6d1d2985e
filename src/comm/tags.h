/* tags.h — the tags of all messages of the library: one enumeration per channel.
 *
 *     *_NUMBER    of a collective, which takes the tags TALLY_TAG(channel, 2 number) and the next
 *     *_TAG       of a plain message
 *
 * Add a name without a value among those of its kind, and it cannot collide.  TALLY_USER belongs to
 * programs.  Some files have constants of their own, which are reserved here. */

#ifndef TALLY_COMM_TAGS_H
#define TALLY_COMM_TAGS_H

#include "comm/comm.h"

/* clang-format off */

/* TALLY_CONTROL.  Reserved: numbers 0 to 2 (admm/verdict.c, ledger.c, attack.c), and those from
 * TALLY_OWN_GATHER on (comm.h). */
enum {
    MERGE_MAX_NUMBER = 3, FAREWELL_NUMBER, ARRIVALS_NUMBER, BENCH_NUMBER, OVERLAP_NUMBER,
    STEP_SUMMARY_NUMBER, STEP_TIMES_NUMBER, BALANCER_NUMBER, SCORES_NUMBER, ADMM_TIMES_NUMBER,
    MEAN_WEIGHTS_NUMBER, BATCH_STATISTICS_NUMBER, BATCH_TOTALS_NUMBER, ORACLE_NUMBER, WORK_NUMBER,
    REPLICATION_NUMBER, CLIP_SHARDS_NUMBER, CLIP_STAGES_NUMBER, CALIBRATION_NUMBER,
    CONTROL_NUMBERS_END,
    LINK_PROBE_TAG = TALLY_TAG(TALLY_CONTROL, 2 * CONTROL_NUMBERS_END), SUBSET_TAG, RDMA_PROBE_TAG,
    LOAN_TAG, LOADING_TAG, TEAM_ORDER_TAG, TEAM_OUTCOME_TAG, BENCH_TAG, PREDICT_TAG, TUNE_TAG,
    SHARED_WEIGHTS_TAG, HOST_WEIGHTS_TAG, HOGWILD_YIELD_TAG, HOGWILD_SUMMARY_TAG,
    SERVER_CONTROL_TAG, SERVER_CONTROL_LAST_TAG = SERVER_CONTROL_TAG + 15, /* protocol.h */
    CONTROL_TAGS_END
};

/* TALLY_EXCHANGE.  An exchange may take all numbers for its buckets, so these are for communicators
 * without one.  Reserved: the low numbers (server/protocol.h, admm/pdadmm.c, admm/team.c). */
enum {
    LOCAL_GRADIENT_NUMBER, POLICY_NUMBER = 2040,
    EXCHANGE_NUMBERS_END,
    ACTIVATIONS_TAG = TALLY_TAG(TALLY_EXCHANGE, 2 * EXCHANGE_NUMBERS_END), GRADIENTS_TAG,
    STAGE_REPORT_TAG, PIPELINE_LINK_TAG, PIPELINE_TIED_TAG,
    EXCHANGE_TAGS_END
};

/* TALLY_MIX.  A run has one mix, game or all-reduce of rows, whose buckets count from MIX_NUMBER. */
enum {
    MIX_NUMBER, MIX_TAG = TALLY_TAG(TALLY_MIX, 2 * MIX_NUMBER),
    ROW_UPDATE_TAG = TALLY_TAG(TALLY_MIX, 4080), ROW_UPDATE_LAST_TAG = ROW_UPDATE_TAG + 7,
    MIX_TAGS_END
};

/* TALLY_STATE.  Reserved: tags 0 to 101 (timeline.c, admm/stage.c, store/snapshot.c, restore.c).  A
 * transfer of files is acknowledged with the next tag. */
enum {
    SPLIT_FILE_TAG = TALLY_TAG(TALLY_STATE, 102), TEAM_VALUES_TAG, PLUGIN_RESTORE_TAG,
    DISK_COPY_TAG, DISK_COPY_REPLY_TAG, DISK_RESTORE_TAG, DISK_RESTORE_REPLY_TAG, ADMM_WEIGHTS_TAG,
    STAGE_VALUES_TAG, STAGE_LABELS_TAG, EVALUATION_LINK_TAG, EVALUATION_TIED_TAG,
    ROW_QUERY_TAG, ROW_QUERY_LAST_TAG = ROW_QUERY_TAG + 7, DISK_TASK_TAG,
    STATE_TAGS_END
};

/* The calls that communicate on behalf of a program have a channel after the public ones.  Their
 * traffic counts as that of TALLY_USER. */
#define CALL_CHANNEL TALLY_CHANNELS
enum {
    ALL_REDUCE_NUMBER, SIGNATURE_NUMBER,
    CALL_NUMBERS_END,
    GROUP_HEADER_TAG = TALLY_TAG(CALL_CHANNEL, 2 * CALL_NUMBERS_END), GROUP_PAYLOAD_TAG,
    CALL_TAGS_END
};

/* clang-format on */

static_assert(CONTROL_TAGS_END <= 2 * TALLY_OWN_GATHER &&
                  EXCHANGE_TAGS_END <= TALLY_TAG(TALLY_MIX, 0) &&
                  MIX_TAGS_END <= TALLY_TAG(TALLY_STATE, 0) &&
                  STATE_TAGS_END <= TALLY_TAG(TALLY_USER, 0),
              "a channel has no tag left");

static inline bool channel_is_of_program(tally_channel channel)
{
    return channel == TALLY_USER;
}

/* The channel in whose traffic a tag counts. */
static inline tally_channel tag_channel(int tag)
{
    return tag < TALLY_TAG(CALL_CHANNEL, 0) ? (tally_channel)(tag / TALLY_TAG(1, 0))
                                            : TALLY_USER;
}

#endif
