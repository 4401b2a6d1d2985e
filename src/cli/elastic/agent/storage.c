/* storage.c — an agent's access to the run folder.
 *
 * A thread writes, so that a stalled file system does not stop the heartbeats. */

#include "cli/elastic/agent/storage.h"

#include "base/allocation.h"
#include "base/mirror.h"
#include "base/system/directory.h"
#include "cli/elastic/channel.h"
#include "cli/elastic/history.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/rewind/rewind.h"
#include "run/resume/first_start.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MAX_FILE_BYTES = 64 << 20 };

/* NULL if there is no such file, or *status is a failure afterwards. */
static json_t *read_text(const char *folder, const char *name, tally_status *status)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    bool exists = false;
    size_t n = 0;

    if (!*folder || *status) return NULL;
    *status = tally_path(path, "%s/%s", folder, name);
    if (!*status) *status = tally_file_look(path, &exists, NULL);
    if (exists) *status = tally_file_read(path, MAX_FILE_BYTES, &text, &n);
    return text ? json_stringn(text, n) : NULL;
}

static json_t *read_history(const char *folder, tally_status *status)
{
    json_auto_t *text = read_text(folder, "elastic.json", status);

    return text ? json_loads(json_string_value(text), 0, NULL) : NULL;
}

/* The agents of hosts that share the folder write at the same time. */
static tally_status write_text(const char *folder, const char *name, const char *text)
{
    char path[TALLY_PATH_MOST], fresh[TALLY_PATH_MOST], unique[17];

    random_name(unique);
    TALLY_TRY(tally_directory_make(folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    TALLY_TRY(tally_path(fresh, "%s.%s", path, unique));
    FILE *file = fopen(fresh, "we");
    bool written = file && fputs(text, file) >= 0;

    if (file) written &= fclose(file) == 0;
    if (written && rename(fresh, path) == 0) return TALLY_OK;
    const int error = errno;

    unlink(fresh);
    return TALLY_FAIL(FILE, "cannot write %s: %s", path, strerror(error));
}

tally_status storage_make_private(const agent_storage *s)
{
    struct stat info;

    TALLY_TRY(tally_directory_make(s->folder));
    if (lstat(s->folder, &info) == 0 && S_ISDIR(info.st_mode) &&
        info.st_uid == geteuid() && chmod(s->folder, S_IRWXU) == 0)
        return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot make %s a private folder; give --output",
                      s->folder);
}

/* The names of the files there that only some ranks read; NULL if there is no such checkpoint. */
static json_t *list_parts(const char *checkpoint)
{
    TALLY_SCOPED_MANIFEST m = {0};

    if (!*checkpoint || tally_manifest_read(&m, checkpoint)) return NULL;
    json_t *names = json_array();

    for (const tally_listed *file = m.files; file < m.files + m.count; file++)
        if (file->readers && tally_exists_in(checkpoint, file->name))
            json_array_append_new(names, json_string(file->name));
    return names;
}

/* Adds which run it is, and how often that has gone back.  Without an intact manifest, the newest
 * checkpoint tells. */
static void identify_run(const json_t *manifest, const char *newest, json_t *hello)
{
    TALLY_SCOPED_MANIFEST m = {0};
    json_auto_t *description =
        manifest ? json_loads(json_string_value(manifest), 0, NULL) : NULL;

    if (!description && *newest && !tally_manifest_read(&m, newest))
        description = json_incref(m.run);
    if (!description) return;
    const size_t rewinds = rewind_count(json_object_get(description, REWIND_KEY));

    json_object_set_new(hello, "run",
                        json_string(tally_json_text_at(description, "run")));
    json_object_set_new(hello, "rewinds", json_integer((json_int_t)rewinds));
}

tally_status storage_describe(const agent_storage *s, const json_t *request,
                              json_t *hello)
{
    char newest[TALLY_PATH_MOST] = "", named[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;
    json_auto_t *manifest = read_text(s->folder, "manifest.json", &status);
    const bool resumes = json_is_true(json_object_get(request, "resumes"));
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count = 0;
    bool is_damaged = false;

    if (*s->folder && !status)
        status = tally_checkpoint_list(s->folder, &steps, &count);
    if (count && !status)
        status = tally_checkpoint_path(newest, s->folder, steps[0], "");
    if (*s->folder && !status && !manifest)
        status = first_start_find_part(s->folder, &is_damaged);
    const char *checkpoint = tally_json_text_at(request, "checkpoint");
    json_auto_t *fields = json_pack(
        "{s:b, s:b, s:I, s:o*, s:o*, s:o*, s:O*}", "holds", manifest || count,
        "damaged", is_damaged, "step", (json_int_t)(count ? steps[0] : 0), "parts",
        list_parts(newest), "named_parts",
        list_parts(tally_mirror_path(checkpoint, named)), "history",
        read_history(s->folder, &status), "manifest", resumes ? manifest : NULL);

    if (resumes) identify_run(manifest, newest, hello);
    json_object_update(hello, fields);
    return status;
}

/* Moves another run with the same options to OUT/superseded-TERM. */
static tally_status supersede(const char *folder, int64_t term)
{
    static const char *const names[] = {
        "checkpoints",   "best",         "model",      "probes",
        "metrics.jsonl", "verdict.json", "shards.csv", "reference.safetensors",
        "tensorboard",   "manifest.json"};
    char aside[TALLY_PATH_MOST], from[TALLY_PATH_MOST], to[TALLY_PATH_MOST];
    bool exists;

    TALLY_TRY(tally_path(aside, "%s/superseded-%" PRId64, folder, term));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TALLY_TRY(tally_path(from, "%s/%s", folder, names[i]));
        TALLY_TRY(tally_path(to, "%s/%s", aside, names[i]));
        TALLY_TRY(tally_file_look(from, &exists, NULL));
        if (!exists) continue;
        TALLY_TRY(tally_directory_make(aside));
        if (rename(from, to) != 0 && errno != ENOENT)
            return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", from, to,
                              strerror(errno));
    }
    return TALLY_OK;
}

static tally_status store(const char *folder, const json_t *message)
{
    const json_t *given = json_object_get(message, "history");
    const bool resumes = json_is_true(json_object_get(message, "resumes"));
    tally_status status = TALLY_OK;
    json_auto_t *stored = read_history(folder, &status);
    TALLY_SCOPED char *text =
        json_dumps(given, JSON_INDENT(1) | JSON_REAL_PRECISION(14));

    TALLY_TRY(status);
    if (message_number(stored, "term") > message_number(given, "term"))
        return TALLY_FAIL(BUSY, "a later tally launch --elastic has taken over %s",
                          folder);
    if (!text) return TALLY_FAIL(MEMORY, "no memory for the history of %s", folder);
    if (stored && !resumes &&
        strcmp(tally_json_text_at(stored, "id"), tally_json_text_at(given, "id")) != 0)
        TALLY_TRY(supersede(folder, message_number(stored, "term")));
    return write_text(folder, "elastic.json", text);
}

/* ---- the thread ---- */

static void *store_current(void *storage)
{
    agent_storage *s = storage;

    s->status = store(s->folder, s->current);
    tally_error_save(&s->error);
    s->is_done = true;
    return NULL;
}

void storage_queue(agent_storage *s, const json_t *message)
{
    if (!*s->folder) return;
    json_auto_t *copy = json_deep_copy(message);

    if (!s->queued) s->queued = json_object();
    json_object_update(s->queued, copy);
}

tally_status storage_advance(agent_storage *s)
{
    if (s->current && s->is_done) {
        pthread_join(s->thread, NULL);
        json_decref(s->current);
        s->current = NULL;
        tally_error_restore(&s->error);
        TALLY_TRY(s->status);
    }
    if (s->current || !s->queued) return TALLY_OK;
    s->current = s->queued;
    s->queued = NULL;
    s->is_done = false;
    if (pthread_create(&s->thread, NULL, store_current, s) == 0) return TALLY_OK;
    json_decref(s->current);
    s->current = NULL;
    return TALLY_FAIL(MEMORY, "cannot start a thread to write into %s", s->folder);
}

bool storage_is_idle(const agent_storage *s)
{
    return !s->current && !s->queued;
}

void storage_close(agent_storage *s)
{
    while (!storage_is_idle(s) && storage_advance(s) == TALLY_OK)
        poll(NULL, 0, 1);
    json_decref(s->queued);
}
