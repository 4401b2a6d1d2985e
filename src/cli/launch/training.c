/* training.c — reads and checks the arguments of `tally train` before any host starts. */

#include "cli/launch/training.h"

#include "base/spec/pairs.h"
#include "base/status.h"
#include "comm/network.h"
#include "plan/method/auto_options.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "run/checkpoint/rewind/outputs.h"
#include "run/checkpoint/rewind/resume_point.h"
#include "run/health/reproducibility.h"
#include "run/plan/request.h"
#include "run/resume/first_start.h"
#include "tools/console/network/flags.h"
#include "tools/console/plugin/flag.h"

#include <stdlib.h>
#include <string.h>

tally_status training_read(const launch_request *r, cli_run_file *file,
                           training_flags *flags, settings *request)
{
    cli_network network = {0};
    /* clang-format off */
    const cli_flag table[] = {
        {.name = "resume", .text = &flags->resume},
        {.name = "auto-resume", .text = &flags->auto_resume},
        {.name = "dry-run", .set = &flags->dry},
        {.name = "json"},
        {.name = "quiet", .set = &flags->quiet},
        {.name = "help-all", .set = &flags->help},
        CLI_NETWORK_FLAGS(network),
        CLI_PLUGIN_FLAG,
        CLI_LAST_FLAGS(&flags->help),
    };
    /* clang-format on */
    const cli_grammar grammar = {
        .command = "tally train", .flags = table, .file = true, .contents = file};
    const size_t first = r->train_index + 1;

    *flags = (training_flags){0};
    TALLY_TRY(cli_arguments_read(&grammar, (int)(r->program.count - first),
                                 r->program.words + first, request));
    /* --elastic continues its run without --resume. */
    TALLY_TRY(first_start_auto_resume(request, flags->auto_resume,
                                      !r->elastic || r->has_snapshots, &flags->resume));
    if (!network.hosts && !network.ranks_per_host) return TALLY_OK;
    return TALLY_FAIL_BECAUSE(
        OPTION, USAGE,
        "tally train --%s simulates hosts; for real ones, give --host or --hostfile before train",
        network.hosts ? "hosts" : "ranks-per-host");
}

tally_status training_check_options(const settings *request, bool has_several_ranks)
{
    TALLY_TRY(run_check_reproducible(request));
    return tally_settings_check(request, has_several_ranks ? 2 : 1, false);
}

/* Otherwise the same path may name an unrelated run here. */
static bool uses_local_folder(const launch_plan *p)
{
    for (size_t i = 0; i < p->hosts.list.count; i++)
        if (host_name_is_local(p->hosts.list.hosts[i].name)) return true;
    return p->request->sync;
}

static tally_status prepare_resumed(const char *resume, settings *request,
                                    json_t **description)
{
    resume_point point;
    bool is_pending;

    TALLY_TRY(resume_point_find(&point, resume, request, true));
    TALLY_TRY(resume_point_read(&point, description, &is_pending));
    TALLY_TRY(request_prepare_resumed(request, resume, *description));
    TALLY_TRY(resume_point_mark(&point, request));
    return plan_resolve(request);
}

bool training_resolve(const launch_plan *p, cli_run_file *file, settings *request,
                      json_t **description)
{
    training_flags flags;
    bool is_resolved = !request_option(p->request, "wd wdir") &&
                       !training_read(p->request, file, &flags, request) && !flags.help;

    if (is_resolved && flags.resume)
        is_resolved =
            uses_local_folder(p) && !first_start_decide(request, &flags.resume);
    if (is_resolved && flags.resume)
        is_resolved = !prepare_resumed(flags.resume, request, description);
    else if (is_resolved)
        is_resolved = !request_prepare(request);
    tally_error_clear();
    return is_resolved;
}

/* The link is not measured yet, so it counts as the limit unless it is given as fast.  Options that
 * count or name ranks keep the usual layout, and so does a run that began with it. */
bool training_wants_one_rank_per_host(const launch_plan *p)
{
    const launch_request *r = p->request;
    SCOPED_SETTINGS request = {0};
    json_auto_t *description = NULL;
    tally_link_cost link;

    if (!r->automatic || !r->train_index || p->is_supervised ||
        p->hosts.list.count < 2 ||
        (r->link && !tally_link_cost_parse("", r->link, &link) &&
         8 / link.beta > 24e9) ||
        !training_resolve(p, NULL, &request, &description))
        return false;
    const tally_config *o = request.resolved;
    const char *servers = tally_spec_value(NULL, o->trainer, "servers").at;

    if (description)
        return servers &&
               json_integer_value(json_object_get(description, "ranks_on_node_0")) == 1;
    return auto_is_async(&request) && !(servers && strtol(servers, NULL, 10) > 1) &&
           !o->ranks && !tally_spec_has_key(o->trainer, "replay") &&
           tally_config_is_default("attack", o->attack);
}

/* The ranks would refuse such words too, but mpirun's report would then hide the message.  The run
 * file may be a pipe and plug-ins are processes, so both are left to the ranks.  So is a command
 * with --json, whose caller may read the ranks' message. */
static tally_status check_words(const launch_request *r)
{
    char nothing[] = "";
    cli_run_file unread = {.bytes = nothing};
    training_flags flags;
    SCOPED_SETTINGS request = {0};

    if (r->dry_run) return TALLY_OK;
    for (size_t i = r->train_index; i < r->program.count; i++)
        if (word_matches(r->program.words[i], ": --plugin* --json --help* -h"))
            return TALLY_OK;
    const tally_status status = training_read(r, &unread, &flags, &request);

    /* Other values may name files that only the ranks see, as in a container. */
    if (status && tally_error_cause() == TALLY_CAUSE_USAGE) return status;
    tally_error_clear();
    return TALLY_OK;
}

/* The ranks check their outputs against all other inputs. */
static tally_status protect_host_files(const launch_request *r)
{
    for (size_t i = 1; i < r->program.count; i++) {
        const char *word = r->program.words[i], *output = strrchr(word, '=');

        if (word_matches(r->program.words[i - 1],
                         "-o --out --output --html --trace --*.record"))
            output = word;
        else if (word_matches(word,
                              "--out=* --output=* --html=* --trace=* *[.:,]record=*"))
            output++;
        else
            continue;
        TALLY_TRY(outputs_check_value(output, request_option(r, HOST_FILE_OPTIONS)));
        TALLY_TRY(outputs_check_value(output, r->discovery_script));
    }
    return TALLY_OK;
}

tally_status training_check(const launch_plan *p)
{
    const launch_request *r = p->request;
    SCOPED_SETTINGS request = {0};
    json_auto_t *description = NULL;

    TALLY_TRY(protect_host_files(r));
    if (!r->is_tally || !r->train_index) return TALLY_OK;
    if (!p->has_remote) return check_words(r);
    if (!training_resolve(p, NULL, &request, &description)) return TALLY_OK;
    return training_check_options(&request,
                                  (p->ranks ? p->ranks : p->hosts.list.count) > 1);
}
