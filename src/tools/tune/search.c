/* search.c — runs a hyperparameter search on one rank and prints the result.
 *
 * The ranks are split into groups that each train one trial at a time (trial.c).  Rank 0
 * also runs the scheduler (scheduler.c).  No database or server is needed. */

#include "base/status.h"
#include "base/text.h"
#include "comm/comm.h"
#include "data/messages/advice.h"
#include "parallel/plugin/plugins.h"
#include "run/health/identity.h"
#include "tools/console/json.h"
#include "tools/console/words.h"
#include "tools/tune/tune.h"

#include <string.h>

/* ---- the result ---- */

static tally_status print_json(const tune_scheduler *scheduler, const tally_trial *best,
                               const char *command, double seconds)
{
    const tune_plan *plan = scheduler->plan;
    json_t *values = json_object();
    char text[TALLY_CHOSEN_MOST];
    size_t number = (size_t)(best - scheduler->search.trials) + 1;

    for (size_t d = 0; d < plan->range_count; d++) {
        tally_range_print(&plan->ranges[d], best->at[d], text);
        json_object_set_new(values, plan->ranges[d].name, json_string(text));
    }
    return cli_json_print(json_pack(
        "{s:I s:I s:o s:o s:o s:o s:s s:b}", "trials", (json_int_t)scheduler->ended,
        "best", (json_int_t)number, "values", values, "validate_loss",
        cli_json_number(best->loss), "validate_accuracy",
        cli_json_number(best->accuracy), "seconds", cli_json_number(seconds), "command",
        command, "at_edge", tune_settings_check_edges(plan, best->at, NULL)));
}

static tally_status fail_all(const tally_search *s)
{
    const char *why = "";

    for (size_t i = 0; i < s->count; i++)
        if (s->trials[i].why[0]) why = s->trials[i].why;
    return TALLY_FAIL(DIVERGED, "all %zu trial%s failed; the last error: %s", s->count,
                      tally_text_plural(s->count), why);
}

static tally_status print_result(const tune_job *j, const tune_group *g, double seconds)
{
    const tally_search *s = &g->scheduler->search;
    const tally_trial *best = tally_search_best(s);
    TALLY_SCOPED_STRBUF command = {0};

    if (!best) return fail_all(s);
    if (!j->plan.quiet) tune_settings_check_edges(&j->plan, best->at, "this search");
    TALLY_TRY(tune_page_write(&j->plan, s, g->validate, j->plan.quiet ? NULL : stderr));
    if (!j->plan.quiet)
        fprintf(
            stderr,
            "%zu trial%s in %s%s; the best is trial %zu, with validation loss %.4g:\n",
            s->count, tally_text_plural(s->count), CLI_SECONDS(seconds),
            g->all->ops->spend ? " (simulated)" : "", (size_t)(best - s->trials) + 1,
            best->loss);
    tune_settings_command(&j->plan, best->at, g->validate, &command);
    TALLY_TRY(tally_strbuf_status(&command));
    if (j->json) return print_json(g->scheduler, best, command.at, seconds);
    puts(command.at);
    return TALLY_OK;
}

/* The error of a search that a signal stopped on any rank. */
static tally_status stopped(const tune_job *j, const tune_group *g)
{
    char what[128];

    snprintf(what, sizeof what, "stopped by a signal after %zu of %llu trial%s",
             g->scheduler->ended, (unsigned long long)j->plan.trials,
             tally_text_plural(j->plan.trials));
    if (j->plan.out)
        return TALLY_FAIL(STOPPED, "%s; resume with tally tune --resume %s", what,
                          TALLY_QUOTED(j->plan.out));
    return TALLY_FAIL(STOPPED, "%s; nothing was saved because there is no --output",
                      what);
}

/* ---- on each rank ---- */

/* An error of rank 0 concerns the whole search, so its message does not name that rank. */
static tally_status agree(tally_comm *all, tally_status mine)
{
    if (mine && all->rank == 0) (void)tally_error_adopt(mine, tally_error_sentence());
    return tally_agree(all, mine);
}

static tally_status prepare(tune_group *g)
{
    __attribute__((cleanup(tally_search_close)))
    tally_search s = {.ranges = g->plan->ranges, .range_count = g->plan->range_count};

    TALLY_TRY(tally_search_open(&s, g->plan->search));
    return tune_group_prepare(g, &s);
}

static tally_status search(const tune_job *j, tune_group *g)
{
    tally_status status = TALLY_OK;

    TALLY_TRY(agree(g->all, g->scheduler ? tune_scheduler_open(g->scheduler, g->all,
                                                               g->plan, g->validate)
                                         : TALLY_OK));
    if (g->scheduler) g->scheduler->opens_folder = true;
    double begin = tally_now(g->all);
    tally_stop_on_signals();
    TALLY_TRY(tune_group_work(g));
    if (g->scheduler)
        status = g->scheduler->stopped ? stopped(j, g)
                                       : print_result(j, g, tally_now(g->all) - begin);
    return agree(g->all, status);
}

static tally_status tune(const tune_job *j, tune_group *g)
{
    tally_comm *all = g->all;
    int together = (int)j->plan.together;

    TALLY_TRY(cli_meet(all, j->asked));
    if (plugins_at(0)) TALLY_TRY(tally_identity_check_program(all));
    if (j->plan.together > (uint64_t)all->size || all->size % together != 0)
        return agree(
            all, TALLY_FAIL(OPTION,
                            "%d ranks cannot be divided into groups of --together %llu",
                            all->size, (unsigned long long)j->plan.together));
    TALLY_TRY(tally_comm_split(all, all->rank / together, all->rank, &g->comm));
    TALLY_TRY(agree(all, prepare(g)));
    return search(j, g);
}

tally_status tune_search_run(tally_comm *c, void *context)
{
    tune_job own = *(const tune_job *)context, *j = &own;
    tune_scheduler scheduler = {0};
    tune_group g = {
        .plan = &j->plan, .all = c, .scheduler = c->rank == 0 ? &scheduler : NULL};
    tally_status status = tune(j, &g);
    bool together = !status || tally_error_agreed();

    status = cli_failure_on_rank(j->failure, c, status);
    tune_scheduler_close(&scheduler);
    if (g.comm && together) tally_comm_close(g.comm);
    return status;
}

/* ---- for other commands ---- */

tally_status tune_search_best(tune_plan *plan, tally_comm *c, tally_trial *best)
{
    __attribute__((cleanup(tune_scheduler_close))) tune_scheduler scheduler = {0};
    tune_scheduler *d = c->rank == 0 ? &scheduler : NULL;
    tune_group g = {plan, c, c, d};

    TALLY_TRY(prepare(&g));
    TALLY_TRY(agree(c, d ? tune_scheduler_open(d, c, plan, g.validate) : TALLY_OK));
    TALLY_TRY(tune_group_work(&g));
    const tally_trial *found = d ? tally_search_best(&d->search) : NULL;

    TALLY_TRY(agree(c, d && !found ? fail_all(&d->search) : TALLY_OK));
    if (found) *best = *found;
    return comm_broadcast(c, 0, best, sizeof *best);
}
