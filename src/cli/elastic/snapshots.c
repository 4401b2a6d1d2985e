/* snapshots.c — makes a job of `tally train --snapshot-every` elastic.
 *
 * Mistakes in the arguments are left to the later checks.  If the option is set where this host cannot
 * read it, the ranks refuse it (run/elastic/support.h). */

#include "cli/elastic/snapshots.h"

#include "cli/elastic/history.h"
#include "cli/elastic/roles.h"
#include "cli/launch/training.h"
#include "data/json.h"
#include "plan/request/settings.h"
#include "run/checkpoint/rewind/resume_point.h"
#include "run/checkpoint/schedule/automatic_folder.h"
#include "run/elastic/support.h"
#include "run/resume/first_start.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool has_option(const launch_request *r, const char *names)
{
    for (size_t i = r->train_index; i < r->program.count; i++)
        if (word_is_option(r->program.words[i], names)) return true;
    return false;
}

/* A run file that is a pipe can be read only once. */
static bool names_pipe(const launch_request *r)
{
    struct stat info;

    for (size_t i = r->train_index; i < r->program.count; i++)
        if (stat(r->program.words[i], &info) == 0 && !S_ISREG(info.st_mode) &&
            !S_ISDIR(info.st_mode))
            return true;
    return false;
}

static bool is_stored(const char *resume, const settings *request)
{
    json_auto_t *description = NULL;
    resume_point point;
    bool is_pending;

    if (resume_point_find(&point, resume, request, true) ||
        resume_point_read(&point, &description, &is_pending))
        return false;
    const char *steps =
        tally_json_text_at(json_object_get(description, "options"), "guard");

    return steps && strtoull(steps, NULL, 10) > 0;
}

/* The agent of each host creates the folder, and may remove it, so no other job may have its name. */
static tally_status add_temporary_output(launch_request *r)
{
    char path[TALLY_PATH_MOST], suffix[17];

    TALLY_TRY(automatic_folder_make("run", path));
    rmdir(path);
    random_name(suffix);
    command_add(&r->program, "--output");
    command_add(&r->program, "%s-%.8s", path, suffix);
    r->has_temporary_output = true;
    return tally_arena_check(&r->program.memory, "the command");
}

tally_status snapshots_apply(launch_request *r)
{
    const bool has_flag = has_option(r, "snapshot[-_]every guard");

    /* Reading the arguments starts their plug-ins, which a plain launch leaves to the ranks. */
    if (!r->train_index || getenv(ELASTIC_LAUNCH) ||
        (!has_flag && has_option(r, "plugin")))
        return TALLY_OK;
    char nothing[] = "";
    cli_run_file unread = {.bytes = nothing};
    SCOPED_SETTINGS request = {0};
    training_flags flags;

    if (training_read(r, names_pipe(r) ? &unread : NULL, &flags, &request))
        r->has_snapshots = has_flag;
    else if (tally_settings_given(&request, "guard"))
        r->has_snapshots = elastic_asks_for_snapshots(&request);
    else
        r->has_snapshots = flags.resume && is_stored(flags.resume, &request);
    tally_error_clear();
    r->has_snapshots &= !flags.help;
    if (!r->has_snapshots) return TALLY_OK;
    r->elastic = true;
    r->survive = false; /* the supervisor continues the job instead */
    if (flags.dry || flags.resume || first_start_output(&request)) return TALLY_OK;
    return add_temporary_output(r);
}
