/* control.h — what a run and its trainer share besides the weights. */

#ifndef TALLY_TRAIN_COMMON_CONTROL_H
#define TALLY_TRAIN_COMMON_CONTROL_H

#include "train/common/serving.h"

/* Why a trainer has ended on all ranks, as with PETSc's KSPConvergedReason. */
typedef enum end_reason {
    END_NONE, /* it still trains, or has an error that other ranks may not know */
    END_FINISHED,
    END_STOPPED, /* by a signal, or by run->enough */
    END_DIVERGED,
    END_FAILED /* by an error that all ranks know, such as a full disk */
} end_reason;

/* Set by a trainer whose ranks count the same steps, for run_usage_settle. */
typedef struct trainer_barrier {
    tally_status (*wait)(void *context);
    void *context;
} trainer_barrier;

/* Set by the run on a rank that holds no weights.  The trainer takes it between gradients, and when
 * the request completes. */
typedef struct trainer_interrupt {
    tally_request *request; /* NULL: none */
    tally_status (*take)(void *context);
    void *context;
} trainer_interrupt;

static inline tally_status trainer_take_interrupt(const trainer_interrupt *i)
{
    return i->request ? i->take(i->context) : TALLY_OK;
}

typedef struct trainer_control {
    end_reason reason;
    trainer_barrier barrier;
    trainer_interrupt interrupt;
    trainer_serving serving;
    struct evaluation_team *evaluation_team; /* borrowed; may be NULL */
    /* The steps after which the run will next save, log and read its clock; 0: none.  They are
     * the same on all ranks that hold weights, which must not have trained past check_step when
     * they report it.  See run/training/intervals.c. */
    uint64_t checkpoint_step, log_step, check_step;
} trainer_control;

#endif
