/* first_start.c — whether `--output RUN --resume RUN` starts its run, because there is none yet.
 *
 * A run writes its manifest before its metrics and checkpoints.  Any of these is therefore resumed,
 * or refused as damaged.  What precedes the manifest, such as the lock, is no run yet. */

#include "run/resume/first_start.h"

#include "tally/collective.h"

#include "base/file.h"
#include "base/mirror.h"
#include "base/system/directory.h"
#include "comm/collective/butterfly/merge.h"
#include "plan/request/settings.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MAX_LINKS = 40 }; /* as in Linux */

/* As realpath, but the end of the path, or of a link's target, may be missing. */
static bool resolve(const char *path, char real[TALLY_PATH_MOST], int links)
{
    char head[TALLY_PATH_MOST], tail[TALLY_PATH_MOST], parent[TALLY_PATH_MOST];

    if (realpath(path, real)) return true;
    if (errno != ENOENT || links > MAX_LINKS || tally_path(head, "%s", path) ||
        tally_path(tail, "%s", path))
        return false;
    const char *folder = dirname(head), *name = basename(tail);

    if (strcmp(folder, path) == 0 || !resolve(folder, parent, links)) return false;
    if (strcmp(name, ".") == 0) return !tally_path(real, "%s", parent);
    if (tally_path(real, "%s/%s", parent[1] ? parent : "", name)) return false;
    const ssize_t n = readlink(real, tail, sizeof tail - 1);

    if (n <= 0) return true;
    tail[n] = '\0';
    return !tally_path(head, "%s/%s", *tail == '/' ? "" : parent, tail) &&
           resolve(head, real, links + 1);
}

static bool is_same_path(const char *a, const char *b)
{
    char x[TALLY_PATH_MOST], y[TALLY_PATH_MOST];

    if (strcmp(a, b) == 0 || tally_is_same_file(a, b)) return true;
    return resolve(a, x, 0) && resolve(b, y, 0) && strcmp(x, y) == 0;
}

static tally_status note_entry(const void *found, const char *folder, const char *name)
{
    (void)folder;
    (void)name;
    **(bool *const *)found = true;
    return TALLY_OK;
}

/* A listing also shows a link whose target is missing. */
tally_status first_start_find_part(const char *folder, bool *found)
{
    static const char *const parts[][2] = {
        {"",             "manifest.json"   },
        {"",             "metrics.jsonl"   },
        {"",             "abandoned-[0-9]*"},
        {"/checkpoints", "step-[0-9]*"     },
        {"/best",        "score.json"      }
    };
    char path[TALLY_PATH_MOST];

    *found = false;
    for (size_t i = 0; !*found && i < sizeof parts / sizeof *parts; i++) {
        bool is_folder;

        TALLY_TRY(tally_path(path, "%s%s/", folder, parts[i][0]));
        TALLY_TRY(tally_file_look(path, &is_folder, NULL));
        if (is_folder)
            TALLY_TRY(tally_directory_visit(path, parts[i][1], note_entry, &found));
    }
    return TALLY_OK;
}

tally_status first_start_find_any_part(tally_comm *c, const char *folder, bool *found)
{
    TALLY_TRY(tally_agree(c, first_start_find_part(folder, found)));
    uint64_t any = *found;

    TALLY_TRY(tally_merge_max(c, &any));
    *found = any;
    return TALLY_OK;
}

const char *first_start_output(settings *s)
{
    const setting *given = tally_settings_winner(s, "out");
    char buffer[TALLY_PATH_MOST];

    if (!given || !*given->value) return NULL;
    const char *path = tally_mirror_path(given->value, buffer);

    return path == buffer ? tally_settings_keep(s, buffer) : given->value;
}

tally_status first_start_auto_resume(settings *request, const char *folder,
                                     bool resumes, const char **resume)
{
    if (!folder || *resume) return TALLY_OK;
    if (!*folder) return TALLY_FAIL(OPTION, "--auto-resume needs the name of a folder");
    if (!first_start_output(request))
        TALLY_TRY(tally_settings_set(request, "out", tally_mirror_original(folder)));
    request->resume.is_auto_resumed = true;
    if (resumes) *resume = first_start_output(request);
    return TALLY_OK;
}

/* Otherwise a mistyped folder would get a new run on the default data. */
static bool names_problem(const settings *s)
{
    const setting *named = tally_settings_winner(s, "trainer");
    const tally_trainer_ops *trainer =
        named ? (const void *)tally_spec_member(&tally_trainer_family, named->value)
              : NULL;

    return s->resume.is_auto_resumed || s->job.own_objective ||
           tally_settings_given(s, "data") || tally_settings_given(s, "task") ||
           (trainer && trainer->objective);
}

bool first_start_is_allowed(settings *request, const char *resume)
{
    const char *out = resume ? first_start_output(request) : NULL;

    return out && is_same_path(out, resume) && names_problem(request);
}

tally_status first_start_decide(settings *request, const char **resume)
{
    bool found = false;

    if (!first_start_is_allowed(request, *resume)) return TALLY_OK;
    TALLY_TRY(first_start_find_part(*resume, &found));
    if (!found) *resume = NULL;
    return TALLY_OK;
}

tally_status first_start_agree(tally_comm *c, const char *folder, bool starts)
{
    uint64_t resuming = starts ? 0 : (uint64_t)(c->size - c->rank);

    TALLY_TRY(tally_merge_max(c, &resuming));
    if (!starts || !resuming) return tally_agree(c, TALLY_OK);
    return tally_agree(
        c, TALLY_FAIL(FILE,
                      "%s holds no run on this host, but does on that of rank %d: copy "
                      "it to this one, or choose another folder",
                      folder, c->size - (int)resuming));
}
