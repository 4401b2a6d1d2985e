/* record.c — what the launching host knows of a job until all its results are fetched. */

#include "cli/sync/record.h"

#include "cli/elastic/history.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

static const char plain[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

tally_status sync_local_folder(const char *name, char path[TALLY_PATH_MOST])
{
    const char *cache = variable_text("XDG_CACHE_HOME"), *home = getenv("HOME");

    if (!cache && !home)
        return TALLY_FAIL(OPTION, "--sync needs HOME or XDG_CACHE_HOME");
    TALLY_TRY(tally_path(path, "%s%s/tally/sync/%s", cache ? cache : home,
                         cache ? "" : "/.cache", name));
    TALLY_TRY(tally_directory_make(path));
    chmod(path, S_IRWXU);
    return TALLY_OK;
}

/* Several people may log in to the same account of a host. */
const char *sync_cache_name(char name[96])
{
    char own[65] = "";

    gethostname(own, sizeof own - 1);
    snprintf(name, 96, "%.*s-%u", (int)strspn(own, plain), own, (unsigned)geteuid());
    return name;
}

const char *sync_key(const char *path, bool trains, char key[17])
{
    snprintf(key, 17, "%016" PRIx64,
             (uint64_t)XXH3_64bits_withSeed(path, strlen(path), trains));
    return key;
}

tally_status sync_results_path(const char *directory, char path[TALLY_PATH_MOST])
{
    char folder[TALLY_PATH_MOST], key[17];

    TALLY_TRY(sync_local_folder("results", folder));
    return tally_path(path, "%s/%s", folder, sync_key(directory, false, key));
}

static tally_status check_name(const char *name)
{
    if (*name && *name != '.' && !name[strspn(name, plain)] && strlen(name) < 48)
        return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s is not the name of a job", name);
}

tally_status sync_lock_key(int *lock, const char *key)
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(check_name(key));
    TALLY_TRY(sync_local_folder("jobs", folder));
    return disk_lock(lock, folder, key, false);
}

static tally_status locate(sync_record *r, const char *id)
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(check_name(id));
    snprintf(r->id, sizeof r->id, "%s", id);
    TALLY_TRY(sync_local_folder("launches", folder));
    return tally_path(r->path, "%s/%s", folder, id);
}

tally_status record_reload(sync_record *r)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/record", r->path));
    return fields_read(&r->fields, path);
}

static tally_status append(const sync_record *r, const tally_strbuf *lines)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_strbuf_status(lines));
    TALLY_TRY(tally_path(path, "%s/record", r->path));
    SCOPED_DESCRIPTOR file =
        open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    return file >= 0 && write(file, lines->at, lines->n) == (ssize_t)lines->n
               ? TALLY_OK
               : disk_failure("write", path);
}

tally_status record_create(sync_record *r, const char *id, const char *key,
                           const char *directory, const char *folder, const char *sent)
{
    TALLY_SCOPED_STRBUF lines = {0};
    const time_t now = time(NULL);
    const char *shell = getenv(SYNC_REMOTE_SHELL);
    char name[96], random[17];
    const size_t n = strftime(name, sizeof name, "%Y%m%d-%H%M%S",
                              localtime_r(&now, &(struct tm){0}));

    random_name(random);
    snprintf(name + n, sizeof name - n, "-%.8s", random + 8);
    TALLY_TRY(locate(r, id ? id : name));
    TALLY_TRY(tally_directory_make(r->path));
    TALLY_TRY(disk_lock(&r->lock, r->path, "lock", false));
    if (disk_has(r->path, "record")) return record_reload(r);
    fields_print(&lines, "cache", sync_cache_name(name));
    fields_print(&lines, "key", key);
    fields_print(&lines, "directory", directory);
    fields_print(&lines, "folder", folder);
    fields_print(&lines, "shell", shell ? shell : "");
    fields_print(&lines, "sent", sent);
    fields_print(&lines, "run", sent);
    TALLY_TRY(append(r, &lines));
    return record_reload(r);
}

tally_status record_open(sync_record *r, const char *id)
{
    TALLY_TRY(locate(r, id));
    TALLY_TRY(record_reload(r));
    return disk_lock(&r->lock, r->path, "lock", false);
}

tally_status record_list(disk_listing *ids)
{
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(sync_local_folder("launches", folder));
    return disk_list(ids, folder);
}

tally_status record_add(const sync_record *r, const char *name, const char *value)
{
    TALLY_SCOPED_STRBUF line = {0};

    fields_print(&line, name, value);
    return append(r, &line);
}

const char *record_run_field(const sync_record *r, const char *kind, const char *folder,
                             char name[RUN_FIELD_BYTES])
{
    return run_field(kind, folder, record_text(r, "folder"), name);
}

tally_status record_add_run(const sync_record *r, const char *kind, const char *folder)
{
    char name[RUN_FIELD_BYTES], text[RUN_STATE_BYTES];
    run_state state;

    TALLY_TRY(run_state_read(&state, folder));
    return record_add(r, record_run_field(r, kind, folder, name),
                      run_state_print(state, text));
}

/* hosts/ names all hosts with a cache, for --sync-cache. */
tally_status record_add_host(const sync_record *r, const char *name)
{
    SCOPED_DESCRIPTOR file = -1;
    char folder[TALLY_PATH_MOST];

    TALLY_TRY(sync_local_folder("hosts", folder));
    const tally_status status =
        strchr(name, '/') ? TALLY_OK : disk_lock(&file, folder, name, false);

    if (status != TALLY_BUSY) TALLY_TRY(status); /* the file only has to exist */
    return record_add(r, "host", name);
}

tally_status record_remove_host(const sync_record *r, const char *name)
{
    char value[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(value, "-%s", name));
    return record_add(r, "host", value);
}

const char *record_text(const sync_record *r, const char *name)
{
    return fields_last(r->fields, name);
}

bool record_precedes(const sync_record *r, const char *path)
{
    char lock[TALLY_PATH_MOST];
    struct stat start, info;

    if (tally_path(lock, "%s/lock", r->path) || stat(lock, &start) != 0 ||
        lstat(path, &info) != 0)
        return false;
    return info.st_ctime != start.st_mtime
               ? info.st_ctime > start.st_mtime
               : info.st_ctim.tv_nsec > start.st_mtim.tv_nsec;
}

void record_unfetched_hosts(const sync_record *r, command_line *hosts)
{
    json_auto_t *removed = json_object();
    const char *name;

    for (size_t i = 0; (name = fields_at(r->fields, "host", i)); i++)
        json_object_set_new_nocheck(removed, name + (*name == '-'),
                                    json_boolean(*name == '-'));
    for (size_t i = 0; (name = fields_at(r->fields, "host", i)); i++)
        if (*name != '-' && !json_is_true(json_object_get(removed, name)) &&
            !command_has_word(hosts, name))
            command_add(hosts, "%s", name);
}

void record_close(sync_record *r)
{
    SCOPED_COMMAND hosts = {0};

    if (r->lock >= 0 && disk_has(r->path, "record") && !record_reload(r)) {
        record_unfetched_hosts(r, &hosts);
        if (!hosts.count && !hosts.memory.failed) disk_remove(r->path);
    }
    disk_close(&r->lock);
    json_decref(r->fields);
    r->fields = NULL;
}
