#include "train/other/pipeline/cost.h"

#include "support/expect.h"

enum { STAGES = 4, COUNT = 12 };

/* Equal stages: 1 s forward, 2 s backward. */
static double step_of(bool eager, double message_seconds)
{
    const pipeline_schedule schedule = {
        .stages = STAGES, .micro_batches = COUNT, .eager = eager};
    stage_cost stages[STAGES];
    double seconds;

    for (size_t s = 0; s < STAGES; s++)
        stages[s] = (stage_cost){
            .forward = 1, .backward = 2, .bytes = 1, .link = {0, message_seconds}
        };
    expect_ok(pipeline_step_seconds(&schedule, stages, COUNT, &seconds));
    return seconds;
}

Test(pipeline_step, free_messages_give_the_idle_time_of_the_paper)
{
    cr_assert(epsilon_eq(dbl, step_of(false, 0), 3 * (COUNT + STAGES - 1), 1e-9));
    cr_assert(epsilon_eq(dbl, step_of(true, 0), 3 * (COUNT + STAGES - 1), 1e-9));
}

Test(pipeline_step, the_eager_schedule_waits_only_for_the_first_and_the_last_messages)
{
    const double expected = 3 * (COUNT + STAGES - 1) + 2 * (STAGES - 1) * 0.5;

    cr_assert(epsilon_eq(dbl, step_of(true, 0.5), expected, 1e-9));
    cr_assert(lt(dbl, expected + 1, step_of(false, 0.5)));
}
