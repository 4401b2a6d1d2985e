/* cycles_state.c — what the choice among cycles means for saving and resuming a run. */

#include "run/training/cycles_state.h"

#include "model/weights/weight_files.h"
#include "run/checkpoint/checkpoint.h"
#include "run/plan/request.h"

#include <string.h>

/* A length that a later command gives is kept, also by the commands after that one. */
void cycles_resume(tally_run *run)
{
    if (!state_of(run)->count) return;
    if (get(run, LIMIT) != limit_of(run) || request_overrides(run->config, "epochs") ||
        request_overrides(run->config, "steps"))
        set(run, LIMIT, 0);
    else if (get(run, LAST_STEP))
        run->steps = get(run, LAST_STEP);
    if (get(run, LAST_STEP) == run->step && get(run, BEST_STEP) < run->step)
        run_internals_of(run)->chosen.end_step = run->step;
}

/* 0 if the file has no such slot. */
static uint64_t stored_step(const tally_weight_files *state, const char *slot)
{
    const tally_array *a = tally_safetensors_find(&state->files[0].tensors, slot);
    double step = 0;

    if (a && a->bytes == sizeof step) memcpy(&step, a->data, sizeof step);
    return step > 0 && step < 0x1p53 ? (uint64_t)step : 0;
}

/* The weights can be used without the state, so a missing one is no error. */
uint64_t cycles_step_of_weights(const char *checkpoint, uint64_t step)
{
    __attribute__((cleanup(tally_weight_files_close))) tally_weight_files state = {0};
    char path[TALLY_PATH_MOST];

    if (tally_path(path, "%s/%s", checkpoint, tally_state_name) ||
        tally_weight_files_read(&state, path)) {
        tally_error_clear();
        return step;
    }
    return stored_step(&state, "cycles.last_step") == step
               ? stored_step(&state, "cycles.best_step")
               : step;
}
