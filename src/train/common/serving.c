/* serving.c — a parameter server answers its workers while its run waits for a disk or another server. */

#include "train/common/serving.h"

#include "tally/collective.h"

#include "base/status.h"
#include "base/system/thread.h"

#include <stdatomic.h>

double serving_for(const trainer_serving *s, double seconds)
{
    return s && s->serve ? s->serve(s->context, seconds) : seconds;
}

tally_status serving_agree(const trainer_serving *s, tally_comm *servers,
                           tally_status status)
{
    if (s && s->barrier) {
        tally_error error;

        tally_error_save(&error);
        TALLY_TRY(s->barrier(s->context));
        tally_error_restore(&error);
    }
    return tally_agree(servers, status);
}

typedef struct background_call {
    tally_status (*work)(void *context);
    void *context;
    tally_status status;
    tally_error error;
    atomic_bool is_done;
} background_call;

static void *run_call(void *context)
{
    background_call *call = context;

    call->status = call->work(call->context);
    tally_error_save(&call->error);
    call->is_done = true;
    return NULL;
}

/* A simulated rank is not charged for waiting for a disk. */
tally_status serving_call(const trainer_serving *s, const tally_comm *c,
                          tally_status (*work)(void *context), void *context)
{
    static const double poll_seconds = 2e-4;
    background_call call = {.work = work, .context = context};
    pthread_t thread;

    if (!s || !s->serve || c->ops->spend ||
        tally_thread_start(&thread, NULL, run_call, &call))
        return work(context);
    while (!call.is_done)
        if (serving_for(s, poll_seconds) > 0) break;
    pthread_join(thread, NULL);
    if (call.status) tally_error_restore(&call.error);
    return call.status;
}
