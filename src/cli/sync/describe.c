/* describe.c — tells the user which files are copied, and which are not. */

#include "cli/sync/job.h"
#include "tools/console/words.h"

#include <string.h>

enum { MAX_DRY_RUN_LINES = 50, MAX_NAMES = 12 };

static const char *const reasons[] = {
    [EXCLUDED_BY_GIT] = "ignored by git",
    [EXCLUDED_CREDENTIAL] = "credentials",
    [EXCLUDED_UNREADABLE] = "unreadable",
};

uint64_t sync_count_bytes(const sync_job *job, const sync_host *host)
{
    uint64_t bytes = manifest_bytes(&job->installation.files.manifest) +
                     manifest_bytes(&job->inputs.files.manifest);

    EACH_ENTRY(e, &job->inputs.files.manifest)
    {
        if (host && e->type == SYNC_FILE && sync_is_omitted(job, host, e))
            bytes -= e->bytes;
    }
    return bytes;
}

static const char *shorten(const sync_job *job, const char *path)
{
    const size_t n = strlen(job->directory);

    return path_is_within(path, job->directory) && path[n] == '/' ? path + n + 1 : path;
}

void sync_report_exclusions(const sync_job *job)
{
    const size_t max_names = job->plan->request->sync_list ? SIZE_MAX : MAX_NAMES;

    for (int reason = EXCLUDED_BY_GIT; reason <= EXCLUDED_UNREADABLE; reason++) {
        TALLY_SCOPED_STRBUF names = {0};
        SCOPED_COMMAND paths = {0};
        char start[64];

        file_set_list_excluded(&job->inputs.files, "/", (sync_exclusion)reason, &paths);
        for (size_t i = 0; i < paths.count && i < max_names; i++) {
            tally_strbuf_add_text(&names, i ? ", " : "");
            tally_strbuf_add_text(&names, shorten(job, paths.words[i]));
        }
        if (paths.count > max_names)
            tally_strbuf_add_text(&names, " and more, which --sync-list names");
        if (reason != EXCLUDED_UNREADABLE)
            tally_strbuf_add_text(&names, "; to copy one, add --sync-include PATH");
        snprintf(start, sizeof start,
                 "tally launch: not copied (%s): ", reasons[reason]);
        if (paths.count) cli_say(stderr, start, tally_strbuf_text(&names).at);
    }
}

/* Returns how many there are. */
static size_t print_files(const sync_job *job, size_t max_lines)
{
    char size[CLI_QUANTITY_MOST], column[2 * CLI_QUANTITY_MOST];
    size_t count = 0;

    EACH_ENTRY(e, &job->inputs.files.manifest)
    {
        if (e->type == SYNC_FOLDER || count++ >= max_lines) continue;
        snprintf(column, sizeof column, "%11s  ",
                 e->type == SYNC_LINK ? "link"
                                      : cli_words_bytes((double)e->bytes, size));
        cli_say(stdout, column, e->path);
    }
    return count;
}

void sync_list(const sync_job *job)
{
    print_files(job, SIZE_MAX);
}

void sync_describe(const sync_job *job)
{
    char size[CLI_QUANTITY_MOST];

    printf("sync         up to %s for each host: Tally%s\n",
           cli_words_bytes((double)sync_count_bytes(job, NULL), size),
           *job->installation.mpi_prefix ? " and its MPI" : "");
    const size_t count = print_files(job, MAX_DRY_RUN_LINES);

    if (count > MAX_DRY_RUN_LINES)
        printf("             and %zu more, which --sync-list prints\n",
               count - MAX_DRY_RUN_LINES);
}
