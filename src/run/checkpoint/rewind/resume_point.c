/* resume_point.c — what --resume and --output ask for: which checkpoint continues in which folder. */

#include "run/checkpoint/rewind/resume_point.h"

#include "base/allocation.h"
#include "base/mirror.h"
#include "base/system/directory.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "plan/request/settings.h"
#include "plan/resume/resume.h"
#include "plan/resume/stored_paths.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/rewind/rewind.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>

static size_t length_without_slashes(const char *path)
{
    size_t n = strlen(path);

    while (n > 1 && path[n - 1] == '/')
        n--;
    return n;
}

/* A job script may stage its inputs in another folder each time. */
static uint64_t hash_command(const settings *s, const char *checkpoint)
{
    uint64_t hash = XXH3_64bits(checkpoint, length_without_slashes(checkpoint));

    if (s->resume.command_hash) return s->resume.command_hash;
    for (size_t i = 0; i < s->count; i++) {
        const setting *x = &s->at[i];
        TALLY_SCOPED_STRBUF value = {0};

        if (tally_config_field_is_of(x->name, PLACEMENT_OPTIONS)) continue;
        hash = XXH3_64bits_withSeed(x->name, strlen(x->name), hash);
        stored_paths_omit(x->name, x->value, &value);
        hash = XXH3_64bits_withSeed(tally_strbuf_text(&value).at, value.n, hash);
    }
    return hash ? hash : 1;
}

static bool is_same_folder(const char *a, const char *b, tally_status *status)
{
    const size_t n = length_without_slashes(a);
    struct stat x, y;

    if (stat(a, &x) == 0 && stat(b, &y) == 0)
        return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
    if (errno != ENOENT && errno != ENOTDIR)
        *status =
            TALLY_FAIL(FILE, "cannot compare %s with %s: %s", a, b, strerror(errno));
    return n == length_without_slashes(b) && strncmp(a, b, n) == 0;
}

/* A run without a checkpoint leaves its own path, for which check_checkpoint has a message. */
static tally_status find_newest(char *checkpoint, const char *run)
{
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count;

    TALLY_TRY(tally_checkpoint_list(run, &steps, &count));
    return count ? tally_checkpoint_path(checkpoint, run, steps[0], "") : TALLY_OK;
}

static tally_status refuse_file(const char *path)
{
    const char *slash = strrchr(path, '/');
    char folder[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;

    TALLY_TRY(tally_path(folder, "%.*s", slash ? (int)(slash - path) : 1,
                         slash ? path : "."));
    if (location_is_checkpoint(folder, &status) || location_is_run(folder, &status))
        return TALLY_FAIL(
            FILE, "cannot resume the file %s: name its folder, as in --resume %s", path,
            TALLY_QUOTED(folder));
    return TALLY_FAIL(
        FILE,
        "cannot resume the file %s: name a run folder or a checkpoint, or start "
        "a new run from its weights with --init-from",
        path);
}

tally_status resume_point_find(resume_point *p, const char *resume, const settings *s,
                               bool may_fork)
{
    const setting *given = tally_settings_winner(s, "out");
    char name[TALLY_PATH_MOST], buffer[TALLY_PATH_MOST];
    const char *out =
        given && *given->value ? tally_mirror_path(given->value, buffer) : NULL;

    *p = (resume_point){0};
    if (tally_description_is_embedded(resume)) return refuse_file(resume);
    tally_status status = TALLY_OK;
    const bool is_in_run = location_find_run(resume, p->folder, name, &status),
               is_checkpoint = is_in_run || location_is_checkpoint(resume, &status),
               stays =
                   !out || is_same_folder(out, is_in_run ? p->folder : resume, &status);

    TALLY_TRY(status);
    if (is_in_run && stays) {
        p->command = hash_command(s, name);
        return tally_path(p->checkpoint, "%s/%s", p->folder, name);
    }
    if (!is_checkpoint && (stays || !may_fork))
        return tally_path(p->folder, "%s", resume);
    if (!out)
        return TALLY_FAIL(
            OPTION,
            "%s is a checkpoint outside a run's checkpoints/: add --output DIR "
            "to continue it in a new run folder",
            resume);
    p->changes_folder = true;
    p->command = hash_command(s, tally_mirror_original(resume));
    TALLY_TRY(tally_path(p->folder, "%s", out));
    TALLY_TRY(tally_path(p->checkpoint, "%s", resume));
    return is_checkpoint ? TALLY_OK : find_newest(p->checkpoint, resume);
}

tally_status resume_point_mark(const resume_point *p, settings *request)
{
    request->resume.command_hash = p->command;
    return tally_settings_set(request, "out", tally_mirror_original(p->folder));
}

static bool is_synced_train(void)
{
    const char *value = getenv(TALLY_SYNC_RANK);

    return value && strcmp(value, "train") == 0;
}

/* --sync goes back before it starts tally train, which may get other arguments. */
bool resume_point_is_pending(const resume_point *p, const json_t *current)
{
    const json_t *record = json_object_get(current, REWIND_KEY);

    if (record && is_synced_train()) return false;
    return p->command && !rewind_is_repeated(record, p->command, p->changes_folder);
}

static tally_status check_checkpoint(const resume_point *p)
{
    tally_status status = TALLY_OK;
    bool exists;

    if (location_is_checkpoint(p->checkpoint, &status) || status) return status;
    TALLY_TRY(tally_file_look(p->checkpoint, &exists, NULL));
    if (location_is_run(p->checkpoint, &status))
        return TALLY_FAIL(FILE, "cannot resume %s in %s: it holds no checkpoint yet",
                          p->checkpoint, p->folder);
    return TALLY_FAIL(FILE, "cannot resume %s: %s", p->checkpoint,
                      exists ? "it has no manifest.json of a run or a checkpoint"
                             : "there is no such folder");
}

static tally_status fail_occupied(const resume_point *p)
{
    return TALLY_FAIL(BUSY,
                      "%s already holds a run: continue it with --resume %s, or choose "
                      "another --output",
                      p->folder, TALLY_QUOTED(p->folder));
}

tally_status resume_point_describe(const resume_point *p, const json_t *current,
                                   json_t **description)
{
    json_auto_t *found = NULL;
    json_t *record,
        *keep = json_object_get(json_object_get(current, "options"), "keep");

    if (p->changes_folder && current) return fail_occupied(p);
    TALLY_TRY(check_checkpoint(p));
    TALLY_TRY(tally_description_read(&found, p->checkpoint));
    TALLY_TRY(rewind_record(&record, json_object_get(current, REWIND_KEY),
                            p->checkpoint, p->command));
    json_object_set_new(found, REWIND_KEY, record);
    /* The folder remembers its commands, but this one is new: it names the checkpoint. */
    json_object_set_new(found, "commands",
                        json_string(tally_json_text_at(current, "commands")));
    json_object_set_new(found, "awaits_command", json_true());
    /* An earlier, lower --keep would delete checkpoints that the user has since asked to keep. */
    if (keep) json_object_set(json_object_get(found, "options"), "keep", keep);
    *description = json_incref(found);
    return TALLY_OK;
}

tally_status resume_point_read(const resume_point *p, json_t **description,
                               bool *is_pending)
{
    json_auto_t *current = NULL;
    bool has_metrics;

    *is_pending = false;
    if (p->command) {
        TALLY_TRY(location_check_folder(p->folder));
        TALLY_TRY(tally_description_find(&current, p->folder));
        *is_pending = resume_point_is_pending(p, current);
    }
    if (!*is_pending) return tally_description_read(description, p->folder);
    TALLY_TRY(tally_directory_has(p->folder, "metrics.jsonl", &has_metrics));
    if (p->changes_folder && has_metrics) return fail_occupied(p);
    return resume_point_describe(p, current, description);
}

tally_status resume_point_apply(const resume_point *p)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    json_auto_t *description = NULL;
    bool is_pending;

    TALLY_TRY(resume_point_read(p, &description, &is_pending));
    const json_t *record = json_object_get(description, REWIND_KEY);

    if (!record) return TALLY_OK;
    TALLY_TRY(tally_directory_make(p->folder));
    TALLY_TRY(tally_lock_take(&lock, p->folder, TALLY_LOCK_TIMEOUT));
    if (is_pending) TALLY_TRY(tally_checked_json_write(description, p->folder));
    return rewind_apply(p->folder, record, is_pending);
}
