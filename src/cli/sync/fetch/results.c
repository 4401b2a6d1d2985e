/* results.c — the tests and messages that all steps of a merge apply to results. */

#include "base/text.h"
#include "cli/sync/fetch/merge.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { MAX_NAMES = 5 };

void source_check(sync_source *s, tally_status status)
{
    if (status && !s->has_failed)
        sync_say("host %s: %s", s->host, tally_error_sentence());
    s->has_failed |= status != TALLY_OK;
}

bool source_has_changed(const sync_source *s, const sync_entry *e)
{
    return !entry_equals(e, manifest_find(&s->base, e->path));
}

void merge_note(const sync_merge *m, merge_names *names, const char *path)
{
    const char *directory = record_text(m->record, "directory");
    const size_t n = strlen(directory);

    if (path_is_within(path, directory) && path[n] == '/') path += n + 1;
    if (names->count <= MAX_NAMES)
        tally_text_append(names->text, sizeof names->text, &names->used, "%s%s",
                          names->count ? ", " : "",
                          names->count < MAX_NAMES ? path : "and more");
    names->count++;
}

tally_status merge_look(const char *path, bool *exists)
{
    *exists = lstat(path, &(struct stat){0}) == 0;
    return *exists || errno == ENOENT || errno == ENOTDIR || errno == ELOOP
               ? TALLY_OK
               : disk_failure("read", path);
}

bool merge_is_present(const sync_entry *e, const char *path)
{
    char target[TALLY_PATH_MOST];
    sync_entry before, after;

    if (!e) return false;
    if (e->type == SYNC_FOLDER) return disk_has(path, ".");
    return !disk_inspect(path, &before, target) && before.bytes == e->bytes &&
           !disk_hash(path, &before) && entry_equals(e, &before) &&
           !disk_inspect(path, &after, target) && before.stamp == after.stamp;
}
