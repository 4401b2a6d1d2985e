/* git.c — asks git which files of a repository it ignores.
 *
 * Only git knows the user's global rules, and which files are tracked in spite of a rule. */

#include "cli/sync/contents/git.h"

#include "base/file.h"
#include "cli/launch/words.h"

#include <string.h>
#include <sys/stat.h>

enum { GIT_SECONDS = 600 };

/* Prints the names and then git's messages, separated by NUL.  The variables, which a hook sets, would
 * override -C.  Without the ceiling, git would pass from a damaged repository to one above it. */
static const char script[] =
    "unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE GIT_COMMON_DIR; exec 3>&1; "
    "said=$(LC_ALL=C GIT_CEILING_DIRECTORIES=\"${1%/*}\" git -C \"$1\" -c core.fsmonitor= "
    "ls-files -z --others --ignored --exclude-standard --directory 2>&1 >&3); "
    "code=$?; printf '\\0%s' \"$said\"; exit $code";

/* git only warns of a file of rules that it cannot read. */
static const char incomplete[] =
    "^(error|fatal):|unable to access|ignoring excessively large";

bool git_is_repository(const char *folder)
{
    char path[TALLY_PATH_MOST];

    return !tally_path(path, "%s/.git", folder) && lstat(path, &(struct stat){0}) == 0;
}

static tally_status refuse(const char *repository, const char *message)
{
    TALLY_SCOPED_STRBUF line = {0};

    tally_strbuf_add_replacing(&line, tally_passage_of(message), "\n", " ");
    return TALLY_FAIL(
        FILE, "--sync needs git to tell which files of %s are private: %s", repository,
        line.n ? (const char *)line.at : "git has failed without a message");
}

tally_status git_list_ignored(const char *repository, json_t *ignored)
{
    SCOPED_COMMAND c = {0};
    TALLY_SCOPED_STRBUF output = {0};
    char path[TALLY_PATH_MOST];

    command_add_split(&c, "/bin/sh -c");
    command_add(&c, "%s", script);
    command_add(&c, "sh");
    command_add(&c, "%s", repository);
    const tally_status status = command_capture(&c, GIT_SECONDS, &output);
    const char *name = tally_strbuf_text(&output).at,
               *end = memrchr(name, '\0', output.n);

    if (!end) return refuse(repository, "");
    if (status || text_matches(end + 1, incomplete)) return refuse(repository, end + 1);
    for (; name < end; name += strlen(name) + 1) {
        const int length = (int)strlen(name) - word_matches(name, "*/");

        TALLY_TRY(tally_path(path, "%s/%.*s", repository, length, name));
        json_object_set_new_nocheck(ignored, path, json_true());
    }
    return TALLY_OK;
}
