/* scaled_plan.c — prints the plan of a small job as if it had other facts.
 *
 *     scaled_plan rows=1e6,hosts=64[,held_out=H,weights=W,fan_in=F,width=D] OPTION VALUE ...
 *
 * The output has the form of a dry run's. */

#include "plan/plan.h"
#include "run/config/config.h"
#include "run/dry_run.h"
#include "run/internals.h"
#include "run/plan/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct job {
    const char *facts;
    settings request;
} job;

static double fact(const job *j, const char *name, double otherwise)
{
    const char *at = strstr(j->facts, name);

    return at ? strtod(at + strlen(name), NULL) : otherwise;
}

static plan_facts scale(const job *j, plan_facts facts)
{
    const double rows = fact(j, "rows=", facts.rows);

    facts.held_out = fact(j, "held_out=", 0);
    facts.rows = rows;
    facts.max_micro_batch = 0; /* it follows the memory of this host */
    facts.ranks = facts.hosts = facts.workers = (int)fact(j, "hosts=", 1);
    facts.model.weights = fact(j, "weights=", facts.model.weights);
    facts.model.fan_in = fact(j, "fan_in=", facts.model.fan_in);
    facts.model.width = fact(j, "width=", facts.model.width);
    return facts;
}

static tally_status print_plan(tally_comm *c, void *context)
{
    const job *j = context;
    tally_run run = {0};
    SCOPED_SETTINGS plan = {0};

    TALLY_TRY(request_hand_over(&j->request, &run, NULL));
    TALLY_TRY(tally_dry_run_open_data(&run, c));
    const plan_facts facts = scale(j, run_internals_of(&run)->facts);

    TALLY_TRY(plan_compute(run.config, &facts, NULL, &plan));
    json_auto_t *options = tally_config_json(plan.resolved);

    for (void *at = json_object_iter(options); at;
         at = json_object_iter_next(options, at))
        if (json_is_string(json_object_iter_value(at)))
            printf("%s = %s\n", json_object_iter_key(at),
                   json_string_value(json_object_iter_value(at)));

    tally_run_close(&run);
    return TALLY_OK;
}

int main(int argc, char **argv)
{
    job j = {.facts = argc > 1 ? argv[1] : ""};
    tally_status status = TALLY_OK;

    for (int i = 2; !status && i + 1 < argc; i += 2)
        status = tally_settings_set(&j.request, argv[i] + strlen("--"), argv[i + 1]);
    if (!status) status = request_prepare(&j.request);
    if (!status) status = tally_launch("self", print_plan, &j);
    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    tally_settings_close(&j.request);
    return (int)status;
}
