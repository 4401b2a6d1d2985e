/* hub.c — models by their name on the Hugging Face Hub, in the Hub's standard cache.
 *
 *     CACHE/models--OWNER--NAME/refs/main               a commit
 *     CACHE/models--OWNER--NAME/snapshots/COMMIT/       the files
 *
 * A model that is known to be complete there (snapshot.c) needs neither Python nor the network.
 * Otherwise the Hub's client downloads what is missing (data/python/hub.py), under a lock for
 * which the other ranks of the host wait. */

#include "model/pretrained/hub/hub.h"

#include "base/aliases.h"
#include "base/allocation.h"
#include "base/mirror.h"
#include "base/system/directory.h"
#include "base/system/lock_file.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/python/python.h"
#include "data/text/tokens.h"
#include "model/pretrained/hub/snapshot.h"
#include "model/pretrained/pretrained.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define WORD "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

enum { COMMIT_DIGITS = 40 };

/* ---- names and folders ---- */

/* Replaces $NAME and ${NAME} where they are set, as the Hub's client does. */
static tally_status expand_variables(char to[TALLY_PATH_MOST], const char *path)
{
    size_t used = 0;

    for (const char *p = path; *p;) {
        char name[128];
        int end = 0;
        const bool is_variable = sscanf(p, "${%127[^}]}%n", name, &end) == 1 ||
                                 sscanf(p, "$%127[A-Za-z0-9_]%n", name, &end) == 1;
        const char *value = is_variable && end ? getenv(name) : NULL;

        if (!tally_text_append(to, TALLY_PATH_MOST, &used, "%s",
                               value ? value : (char[]){*p, '\0'}))
            return TALLY_FAIL(FILE, "the path %.64s... is too long", path);
        p += value ? end : 1;
    }
    return TALLY_OK;
}

tally_status tally_hub_cache(char cache[TALLY_PATH_MOST])
{
    static const char *const places[][2] = {
        {"HF_HUB_CACHE",          ""                       },
        {"HUGGINGFACE_HUB_CACHE", ""                       },
        {"HF_HOME",               "/hub"                   },
        {"XDG_CACHE_HOME",        "/huggingface/hub"       },
        {"HOME",                  "/.cache/huggingface/hub"}
    };
    const char *home = getenv("HOME");
    char path[TALLY_PATH_MOST];

    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        const char *value = getenv(places[i][0]);

        if (!value || !*value) continue;
        const bool in_home = home && *value == '~' && (!value[1] || value[1] == '/');

        TALLY_TRY(tally_path(path, "%s%s%s", in_home ? home : "", value + in_home,
                             places[i][1]));
        return expand_variables(cache, path);
    }
    return TALLY_FAIL(FILE, "Hugging Face's cache has no place; set HF_HOME");
}

/* to <- CACHE/[.locks/]models--OWNER--NAME/below */
static tally_status path_in_cache(char to[TALLY_PATH_MOST], const tally_hub_model *m,
                                  const char *locks, const char *below)
{
    char cache[TALLY_PATH_MOST];
    const int owner = (int)strcspn(m->name, "/");

    TALLY_TRY(tally_hub_cache(cache));
    return tally_path(to, "%s/%smodels--%.*s%s%s/%s", cache, locks, owner, m->name,
                      m->name[owner] ? "--" : "",
                      m->name + owner + (m->name[owner] != '\0'), below);
}

static bool is_commit(const char *text)
{
    return strspn(text, "0123456789abcdef") == COMMIT_DIGITS && !text[COMMIT_DIGITS];
}

static bool parse_name(const char *text, tally_hub_model *m)
{
    const size_t owner = strspn(text, WORD);

    if (owner == 0 || *text == '.' || strstr(text, "..")) return false;
    const size_t n =
        text[owner] == '/' ? owner + 1 + strspn(text + owner + 1, WORD) : owner;
    const char *revision = text[n] == '@' ? text + n + 1 : "main";

    if (n == owner + 1 || (text[n] && text[n] != '@') || !*revision ||
        revision[strspn(revision, WORD "/")] || strlen(text) >= TALLY_HUB_NAME_MAX)
        return false;
    snprintf(m->name, sizeof m->name, "%.*s", (int)n, text);
    snprintf(m->revision, sizeof m->revision, "%s", revision);
    return true;
}

bool tally_hub_model_of(const char *dir, tally_hub_model *m)
{
    const char *name = NULL;
    int end = 0;

    for (const char *p = dir; (p = strstr(p, "/models--")); p++)
        name = p;
    if (!name ||
        sscanf(name, "/models--%199[" WORD "]/snapshots/%199[0-9a-f]%n", m->name,
               m->revision, &end) != 2 ||
        name[end + (name[end] == '/')] || !is_commit(m->revision))
        return false;
    char *dashes = strstr(m->name, "--");

    if (dashes) {
        *dashes = '/';
        memmove(dashes + 1, dashes + 2, strlen(dashes + 1));
    }
    return true;
}

void tally_hub_remove_cache_path(char *text)
{
    char cache[TALLY_PATH_MOST];
    TALLY_SCOPED char *real =
        tally_hub_cache(cache) == TALLY_OK ? realpath(cache, NULL) : NULL;
    const char *printed = tally_mirror_original(real);
    const size_t n = printed ? strlen(printed) : 0;

    for (char *p = text; printed && (p = strstr(p, printed)); p++)
        if (strncmp(p + n, "/models--", 9) == 0) memmove(p, p + n, strlen(p + n) + 1);
}

/* ---- the cache ---- */

static tally_status find_snapshot(char dir[TALLY_PATH_MOST], const tally_hub_model *m,
                                  const char *commit)
{
    char below[64];

    snprintf(below, sizeof below, "snapshots/%.40s", commit);
    return path_in_cache(dir, m, "", below);
}

static void look_up(const tally_hub_model *m, tally_snapshot *s)
{
    char path[TALLY_PATH_MOST], below[TALLY_HUB_NAME_MAX + 8];
    TALLY_SCOPED char *commit = NULL;
    size_t n;

    snprintf(below, sizeof below, "refs/%s", m->revision);
    const bool is_known =
        is_commit(m->revision) || (path_in_cache(path, m, "", below) == TALLY_OK &&
                                   tally_file_read(path, 256, &commit, &n) == TALLY_OK);

    s->state = TALLY_SNAPSHOT_ABSENT;
    if (is_known && !find_snapshot(s->dir, m, commit ? commit : m->revision))
        tally_snapshot_check(s);
    tally_error_clear();
}

/* ---- downloading ---- */

static tally_status fail_download(const tally_hub_model *m, const char *why)
{
    char cache[TALLY_PATH_MOST], reason[401], fault[160] = "is neither a folder nor";
    tally_snapshot s;

    snprintf(reason, sizeof reason, "%s", why);
    look_up(m, &s);
    if (s.state == TALLY_SNAPSHOT_PARTIAL)
        snprintf(fault, sizeof fault, "lacks %s", s.missing);
    TALLY_TRY(tally_hub_cache(cache));
    return TALLY_FAIL(FILE,
                      "%s %s in Hugging Face's cache %.200s, and cannot be "
                      "downloaded: %s; on a machine with access run hf download %s "
                      "--revision %s --local-dir DIR, and give DIR",
                      m->name, fault, cache, reason, m->name, m->revision);
}

/* Takes the reference to the patterns.  m->revision becomes a commit, and s->dir its folder. */
static tally_status fetch(tally_python *client, tally_hub_model *m, json_t *patterns,
                          tally_snapshot *s)
{
    char cache[TALLY_PATH_MOST] = "";
    json_auto_t *reply = NULL;

    tally_hub_cache(cache);
    if (tally_python_call(client,
                          json_pack("{s:s, s:s, s:s, s:o, s:b}", "name", m->name,
                                    "revision", m->revision, "cache", cache, "files",
                                    patterns, "optional",
                                    s->state == TALLY_SNAPSHOT_USABLE),
                          &reply))
        return fail_download(m, tally_error_sentence());
    if (json_object_get(reply, "refused"))
        return TALLY_FAIL(FILE,
                          "there is no folder %s, and it cannot be downloaded: %s",
                          m->name, tally_json_text_at(reply, "refused"));
    snprintf(m->revision, sizeof m->revision, "%s",
             tally_json_text_at(reply, "commit"));
    return find_snapshot(s->dir, m, m->revision);
}

/* A tokenizer that is only missing may come from --data.tokenizer. */
static tally_status check_supported(const char *dir)
{
    __attribute__((cleanup(tally_tokens_close))) tally_tokens tokens = {0};
    tally_pretrained_config config;

    TALLY_TRY(tally_pretrained_read_config(&config, dir));
    if (tally_tokens_read(&tokens, dir) == TALLY_UNSUPPORTED) return TALLY_UNSUPPORTED;
    tally_error_clear();
    return TALLY_OK;
}

/* A model that Tally cannot run is refused before its weights are fetched. */
static tally_status download(tally_hub_model m, tally_snapshot *s)
{
    __attribute__((cleanup(tally_python_close))) tally_python client = {0};

    if (s->state != TALLY_SNAPSHOT_ABSENT) /* the commit of its weights stays */
        snprintf(m.revision, sizeof m.revision, "%s", basename(s->dir));
    if (tally_python_open(&client, &tally_script_hub, "that"))
        return fail_download(&m, tally_error_sentence());
    TALLY_TRY(fetch(&client, &m, tally_snapshot_small_files(), s));
    if (!tally_snapshot_is_adapter(s->dir)) TALLY_TRY(check_supported(s->dir));
    tally_snapshot_check(s);
    if (s->state != TALLY_SNAPSHOT_ABSENT) return TALLY_OK;
    return fetch(&client, &m, tally_snapshot_weight_files(s->dir), s);
}

/* The variable that forbids the network, or NULL. */
static const char *find_offline(void)
{
    static const char *const variables[] = {"HF_HUB_OFFLINE", "TRANSFORMERS_OFFLINE"};

    for (size_t i = 0; i < 2; i++) {
        const char *value = getenv(variables[i]);

        if (value && (strcmp(value, "1") == 0 || *tally_alias_truth(value) == 't'))
            return variables[i];
    }
    return NULL;
}

/* Whether a file was written after this thread's first call. */
static bool is_recent(const char *path)
{
    static thread_local struct timespec first;
    struct stat file;

    if (!first.tv_sec) timespec_get(&first, TIME_UTC);
    if (stat(path, &file) != 0) return false;
    return file.st_mtim.tv_sec == first.tv_sec ? file.st_mtim.tv_nsec > first.tv_nsec
                                               : file.st_mtim.tv_sec > first.tv_sec;
}

/* Without a lock, as in a read-only cache, the client's own locks and errors remain.  A usable
 * snapshot serves if the Hub is out of reach, and then the ranks do not each wait for it. */
static tally_status download_once(const tally_hub_model *m, tally_snapshot *s)
{
    char path[TALLY_PATH_MOST], asked[TALLY_PATH_MOST];

    TALLY_TRY(path_in_cache(path, m, ".locks/", ""));
    if (tally_directory_make(path)) tally_error_clear();
    TALLY_TRY(path_in_cache(asked, m, ".locks/", "tally.asked"));
    if (is_recent(asked) && s->state == TALLY_SNAPSHOT_USABLE) return TALLY_OK;
    TALLY_TRY(path_in_cache(path, m, ".locks/", "tally.lock"));
    const tally_lock_request request = {path, TALLY_LOCK_TIMEOUT, .waits = true};
    TALLY_SCOPED_LOCK *lock = NULL;

    if (tally_lock_acquire(&lock, &request, &(tally_lock_owner){0}))
        tally_error_clear();
    look_up(m, s);
    if (s->state == TALLY_SNAPSHOT_COMPLETE) return TALLY_OK;
    if (s->state != TALLY_SNAPSHOT_USABLE) return download(*m, s);
    if (is_recent(asked)) return TALLY_OK;
    if (download(*m, s)) {
        char why[512];

        snprintf(why, sizeof why, "%s", tally_error_sentence());
        look_up(m, s); /* the listing may have arrived */
        if (s->state != TALLY_SNAPSHOT_USABLE) return TALLY_FAIL(FILE, "%s", why);
    }
    if (tally_file_replace(asked, "", 0)) tally_error_clear();
    return TALLY_OK;
}

/* The ranks of `tally launch --sync` use the snapshot that their launcher has checked. */
static tally_status complete(const tally_hub_model *m, tally_snapshot *s)
{
    const char *offline = find_offline();
    char why[64];

    if (s->state == TALLY_SNAPSHOT_COMPLETE ||
        (s->state == TALLY_SNAPSHOT_USABLE && (offline || getenv(TALLY_SYNC_RANK))))
        return TALLY_OK;
    if (!offline) return download_once(m, s);
    snprintf(why, sizeof why, "%s is set", offline);
    return fail_download(m, why);
}

/* A mistyped path, such as that of a run, is not sent to the Hub. */
static bool is_meant_as_path(const tally_hub_model *m)
{
    char owner[TALLY_HUB_NAME_MAX];

    snprintf(owner, sizeof owner, "%.*s", (int)strcspn(m->name, "/"), m->name);
    return !strchr(m->name, '/') || tally_file_exists(owner) ||
           strcmp(owner, "runs") == 0 ||
           tally_name_ends_in(m->name, tally_model_extensions) ||
           tally_name_ends_in(m->name, ".json .txt .ini .model");
}

tally_status tally_hub_find(const char *path, char dir[TALLY_PATH_MOST])
{
    char mirrored[TALLY_PATH_MOST];
    tally_hub_model m;
    tally_snapshot s = {0};

    path = tally_mirror_path(path, mirrored);
    const bool exists = access(path, F_OK) == 0;
    const bool is_snapshot = tally_hub_model_of(path, &m);
    const bool is_name = !exists && !is_snapshot && parse_name(path, &m);

    if (is_snapshot || is_name) look_up(&m, &s);
    if (exists) {
        /* A model with random weights needs none. */
        const bool stays = s.state == TALLY_SNAPSHOT_ABSENT && find_offline();

        if (is_snapshot && !stays && tally_is_same_file(path, s.dir))
            TALLY_TRY(complete(&m, &s));
    } else if (is_snapshot || s.state != TALLY_SNAPSHOT_ABSENT ||
               (is_name && !is_meant_as_path(&m))) {
        TALLY_TRY(complete(&m, &s));
        path = s.dir;
    }
    return tally_path(dir, "%s", path);
}
