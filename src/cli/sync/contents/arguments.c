/* arguments.c — finds the paths and patterns in a command's arguments. */

#include "cli/sync/contents/contents.h"
#include "run/checkpoint/rewind/location.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

#define SCOPED_GLOB __attribute__((cleanup(globfree))) glob_t

enum { MAX_DEPTH = 32 }; /* of "**", which may follow a cycle of links */

/* ---- patterns ---- */

tally_status sync_add_matches(sync_inputs *in, const char *pattern,
                              sync_meaning meaning)
{
    SCOPED_GLOB matches = {0};

    if (tally_file_exists(pattern)) return sync_named_add(in, pattern, meaning);
    if (glob(pattern, 0, NULL, &matches) != 0) return TALLY_OK;
    for (size_t i = 0; i < matches.gl_pathc; i++)
        TALLY_TRY(sync_named_add(in, matches.gl_pathv[i], meaning));
    return TALLY_OK;
}

/* The text may be no pattern of files at all, so it does not name credentials.  A folder needs a slash. */
static tally_status add_guessed_matches(sync_inputs *in, const char *pattern)
{
    SCOPED_GLOB matches = {0};
    char real[TALLY_PATH_MOST], target[TALLY_PATH_MOST];
    sync_entry e;

    if (glob(pattern, GLOB_BRACE, NULL, &matches) != 0) return TALLY_OK;
    for (size_t i = 0; i < matches.gl_pathc; i++) {
        if (!realpath(matches.gl_pathv[i], real) || disk_inspect(real, &e, target))
            continue;
        if (e.type == SYNC_FOLDER &&
            (!strchr(pattern, '/') || path_contains_home(real)))
            continue;
        const sync_exclusion reason = exclusion_of(&in->files.rules, &e, SCOPE_VISIBLE);

        if (reason == EXCLUDED_CREDENTIAL && word_matches(pattern, "*/*.*"))
            TALLY_TRY(sync_named_add(in, matches.gl_pathv[i], MEANING_UNKNOWN));
        if (reason == INCLUDED || reason == EXCLUDED_UNREADABLE)
            TALLY_TRY(sync_named_add(in, matches.gl_pathv[i], MEANING_PATH));
    }
    return TALLY_OK;
}

/* As in Python, "**" stands for any number of folders. */
static tally_status add_pattern(sync_inputs *in, const char *pattern)
{
    const char *stars = strstr(pattern, "**/");
    char folders[TALLY_PATH_MOST], expanded[TALLY_PATH_MOST];

    if (!stars) return add_guessed_matches(in, pattern);
    TALLY_TRY(tally_path(folders, "%.*s", (int)(stars - pattern), pattern));
    for (int depth = 0; depth < MAX_DEPTH; depth++) {
        SCOPED_GLOB deeper = {0};

        TALLY_TRY(tally_path(expanded, "%s%s", folders, stars + strlen("**/")));
        TALLY_TRY(add_guessed_matches(in, expanded));
        TALLY_TRY(tally_path(expanded, "%s*/", folders));
        if (glob(expanded, GLOB_BRACE, NULL, &deeper) != 0) break;
        TALLY_TRY(tally_path(folders, "%s", expanded));
    }
    return TALLY_OK;
}

/* ---- paths ---- */

/* To continue from a checkpoint, a program needs its run's metrics.  A repeated command needs the newest
 * checkpoint, and the one that it names may be gone by then. */
static tally_status add_run_of_checkpoint(sync_inputs *in, const char *path)
{
    char run[TALLY_PATH_MOST], name[TALLY_PATH_MOST];

    if (in->is_tally || !location_find_run(path, run, name, &(tally_status){TALLY_OK}))
        return TALLY_OK;
    return sync_named_add(in, run, MEANING_PATH);
}

/* The option or key to which a text belongs. */
typedef struct owner {
    char name[64];
    bool is_first; /* the text is its first value */
} owner;

static tally_status add_if_path(sync_inputs *in, const char *text, size_t n,
                                const owner *o)
{
    char path[TALLY_PATH_MOST];

    if (n >= sizeof path || strspn(text, "/") >= n) return TALLY_OK;
    /* The shell leaves the tilde of --data=~/x to the program. */
    const bool is_in_home =
        n > strlen("~/") && word_matches(text, "~/*") && getenv("HOME");

    TALLY_TRY(tally_path(path, "%s%.*s", is_in_home ? getenv("HOME") : "",
                         (int)n - is_in_home, text + is_in_home));
    if (word_matches(path, "/tmp /tmp/ /proc/* /sys/*") || path_is_device(path))
        return TALLY_OK;
    const sync_meaning meaning = sync_meaning_of(path, o->name, o->is_first);

    if (meaning == MEANING_WORD) return TALLY_OK;
    TALLY_TRY(add_run_of_checkpoint(in, path));
    if (disk_has_type(path, S_IFREG) || disk_has_type(path, S_IFDIR))
        return sync_named_add(in, path, meaning);
    if (word_matches(path, "*[*?]*.* *?/*[*?]* *?/*[[]*] *?/*[[]*]*.* *{*,*}*"))
        return add_pattern(in, path);
    return is_in_home ? TALLY_OK : sync_absent_add(in, path);
}

/* The key that ends at this "=". */
static owner key_before(const char *text, const char *equals)
{
    const char *start = equals;
    owner key = {.is_first = true};

    while (start > text && !strchr("=,:[| ", start[-1]))
        start--;
    snprintf(key.name, sizeof key.name, "%.*s", (int)(equals - start), start);
    return key;
}

/* The strings of a list or an object, as in JSON.  Without a slash, one may be any key or value. */
static tally_status add_quoted(sync_inputs *in, const char *text, const owner *o)
{
    if (!text_matches(text, "^([^ =]*=)?[[{]")) return TALLY_OK;
    for (const char *end;
         (text = strpbrk(text, "\"'")) && (end = strchr(text + 1, *text));
         text = end + 1) {
        const size_t n = (size_t)(end - ++text);

        if (memchr(text, '/', n)) TALLY_TRY(add_if_path(in, text, n, o));
    }
    return TALLY_OK;
}

static tally_status add_text(sync_inputs *in, const char *text, owner o)
{
    const bool is_list = !strpbrk(text, "= {") && strchr(text, ',') && *text != '/' &&
                         !tally_file_exists(text);

    TALLY_TRY(add_if_path(in, text, strlen(text), &o));
    TALLY_TRY(add_quoted(in, text, &o));
    if (is_list) TALLY_TRY(add_if_path(in, text, strcspn(text, ","), &o));
    for (const char *at = strchr(text, is_list ? ',' : '='); at;
         at = strpbrk(at, "=,[|")) {
        if (*at == '=') o = key_before(text, at);
        const size_t value = strcspn(++at, ","), element = strcspn(at, ",]|");

        if (memchr(at, '{', value)) TALLY_TRY(add_if_path(in, at, strlen(at), &o));
        TALLY_TRY(add_if_path(in, at, value, &o));
        if (element < value) TALLY_TRY(add_if_path(in, at, element, &o));
    }
    return TALLY_OK;
}

tally_status sync_add_mentioned(sync_inputs *in, const char *text)
{
    return add_text(in, text, (owner){0});
}

/* The program may create what an argument names.  In KEY=/A/B, that is no path unless /A exists. */
static tally_status add_parents_of_argument(sync_inputs *in, const char *word)
{
    const char *equals = *word == '/' ? NULL : strchr(word, '='),
               *value = equals ? equals + 1 : word;
    char path[TALLY_PATH_MOST];

    if (!strchr(value, '/') || path_is_device(value) ||
        strlen(value) >= sizeof path / 2)
        return TALLY_OK;
    const bool is_absolute = *value == '/',
               is_certain =
                   is_absolute ? !equals || *word == '-' : path_is_within(value, "..");
    const size_t n = is_absolute ? 1 + strcspn(value + 1, "/")
                                 : (size_t)(word_basename(value) - value);

    TALLY_TRY(tally_path(path, "%.*s", (int)n, value));
    if (!is_certain && !disk_has_type(path, S_IFDIR)) return TALLY_OK;
    TALLY_TRY(file_set_add_parents(&in->files, value, path));
    if (!tally_file_exists(path)) command_add(&in->outputs, "%s", path);
    return tally_arena_check(&in->outputs.memory, "the list of outputs");
}

/* The options before a script are the interpreter's. */
static owner find_owner(const sync_inputs *in, char *const *word)
{
    char *const *option = word - 1;
    owner o = {0};

    while (option > in->program && **option != '-' && *option != in->script)
        option--;
    if (**option != '-' || strchr(*option, '=')) return o;
    o.is_first = option == word - 1;
    snprintf(o.name, sizeof o.name, "%s", *option);
    return o;
}

/* That of python -m, or of the runner's -m, is a part of the project. */
static bool is_module(const sync_inputs *in, char *const *word)
{
    if (!in->is_python || strcmp(word[-1], "-m") != 0) return false;
    while (--word > in->program)
        if (!word_matches(*word, "-* tally.torch")) return false;
    return true;
}

tally_status sync_add_argument(sync_inputs *in, char *const *word)
{
    if (is_module(in, word)) return TALLY_OK;
    TALLY_TRY(add_parents_of_argument(in, *word));
    return add_text(in, *word, find_owner(in, word));
}
