/* driver.h — what the files of the stand-in driver share.  All is used under one lock. */

#ifndef TEST_STAND_IN_DRIVER_H
#define TEST_STAND_IN_DRIVER_H

#include "device/stand_in/stand_in.h"

struct CUctx_st {
    int gpu;
};

extern stand_in_state state;

extern struct settings {
    int gpus, version, architecture;
    bool any_address;
    const char *skipped_kernel;
} settings;

typedef enum call_needs {
    NEEDS_NOTHING = 0,
    NEEDS_INIT = 1,
    NEEDS_CONTEXT = 2,
    RELEASES = 4 /* it takes effect even if it is made to fail */
} call_needs;

typedef struct call {
    cuda_result result;
    bool goes_on;
} call;

call begin_call(const char *name, int needs);
void end_call(call *c);

/* Takes the lock until the function returns.  A call that RELEASES returns this_call.result. */
#define BEGIN(needs)                                                                   \
    [[gnu::cleanup(end_call)]] call this_call = begin_call(__func__, needs);           \
    if (!this_call.goes_on) return this_call.result

/* Prints and counts a broken rule, and returns `result`. */
cuda_result violation(const char *name, cuda_result result, const char *rule);

#define REQUIRE(condition, result)                                                     \
    if (!(condition)) return violation(__func__, result, #condition)

/* ---- driver.c ---- */

/* Of this thread; NULL if it has none. */
cuda_context current_context(void);

/* ---- memory.c ---- */

/* Whether the range lies in one allocation that the GPU can use. */
bool is_gpu_range(int gpu, const void *at, size_t bytes);

/* ---- work.c ---- */

void run_all_work(void);
void unload_modules(cuda_context context);
bool is_any_stream_capturing(void);

#endif
