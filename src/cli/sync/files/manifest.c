/* manifest.c — a list of files, folders and links.  Its text has a line for each:
 *
 *     TYPE MODE BYTES SECONDS NANOSECONDS STAMP READ_ONLY HASH PATH TARGET
 *
 * Numbers are hexadecimal, and the last two fields are escaped.  JSON cannot hold all file names. */

#include "cli/sync/files/manifest.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool path_is_within(const char *path, const char *folder)
{
    const size_t n = strcmp(folder, "/") == 0 ? 0 : strlen(folder);

    return *folder && strncmp(path, folder, n) == 0 && (!path[n] || path[n] == '/');
}

bool path_is_device(const char *path)
{
    return path_is_within(path, "/dev") && !path_is_within(path, "/dev/shm");
}

bool path_to_parent(char *path)
{
    char *slash = strrchr(path, '/');

    if (!slash || !path[1]) return false;
    slash[slash == path] = '\0';
    return true;
}

bool entry_is_placeholder(const sync_entry *e)
{
    return strcmp(e->hash, SYNC_PLACEHOLDER) == 0;
}

bool entry_equals(const sync_entry *a, const sync_entry *b)
{
    return a && b && a->type == b->type && strcmp(a->hash, b->hash) == 0 &&
           strcmp(a->target, b->target) == 0;
}

bool entry_is_unchanged(const sync_entry *e, const sync_manifest *m)
{
    const sync_entry *before = manifest_find(m, e->path);

    return entry_equals(e, before) && (e->type != SYNC_FILE || e->mode == before->mode);
}

sync_entry *manifest_find(const sync_manifest *m, const char *path)
{
    const json_t *number = json_object_get(m->index, path);

    return number ? &m->at[json_integer_value(number)] : NULL;
}

tally_status manifest_put(sync_manifest *m, const sync_entry *e)
{
    sync_entry copy = *e, *place = manifest_find(m, e->path);

    copy.path = place ? place->path : tally_arena_adopt(&m->names, strdup(e->path));
    copy.target = *e->target ? tally_arena_adopt(&m->names, strdup(e->target)) : "";
    TALLY_TRY(tally_arena_check(&m->names, "the list of files"));
    if (!place) {
        TALLY_TRY(tally_array_reserve(&m->at, &m->capacity, m->count + 1, sizeof copy));
        if (!m->index) m->index = json_object();
        if (json_object_set_new_nocheck(m->index, copy.path,
                                        json_integer((json_int_t)m->count)))
            return TALLY_FAIL(MEMORY, "no memory for the list of files");
        place = &m->at[m->count++];
    }
    *place = copy;
    return TALLY_OK;
}

uint64_t manifest_bytes(const sync_manifest *m)
{
    uint64_t bytes = 0;

    EACH_ENTRY(e, m) bytes += e->bytes;
    return bytes;
}

void manifest_close(sync_manifest *m)
{
    free(m->at);
    json_decref(m->index);
    tally_arena_free(&m->names);
    *m = (sync_manifest){0};
}

/* ---- text ---- */

void sync_escape(tally_strbuf *to, const char *text)
{
    char code[8];

    for (const unsigned char *c = (const unsigned char *)text; *c; c++)
        if (*c <= ' ' || strchr("\\'!", *c))
            tally_strbuf_add(to, code,
                             (size_t)snprintf(code, sizeof code, "\\0%03o", *c));
        else
            tally_strbuf_add(to, c, 1);
}

char *sync_unescape(char *text)
{
    char *to = text;

    for (const char *c = text; *c; to++)
        if (c[0] == '\\' && c[1] == '0' && strspn(c + 2, "01234567") >= 3) {
            *to = (char)(64 * (c[2] - '0') + 8 * (c[3] - '0') + c[4] - '0');
            c += 5;
        } else {
            *to = *c++;
        }
    *to = '\0';
    return text;
}

void manifest_print_entry(const sync_entry *e, tally_strbuf *text)
{
    char start[160];

    snprintf(start, sizeof start,
             "%c %x %" PRIx64 " %" PRIx64 " %" PRIx64 " %" PRIx64 " %d %s ",
             (char)e->type, e->mode, e->bytes, e->seconds, e->nanoseconds, e->stamp,
             e->is_read_only, e->hash);
    tally_strbuf_add_text(text, start);
    sync_escape(text, e->path);
    tally_strbuf_add_text(text, " ");
    sync_escape(text, e->target);
    tally_strbuf_add_text(text, "\n");
}

static bool is_normalized(const char *path)
{
    if (*path != '/' || strlen(path) >= TALLY_PATH_MOST) return false;
    for (size_t n; *path++; path += n) {
        n = strcspn(path, "/");
        if (n <= 2 && strspn(path, ".") == n) return false;
    }
    return true;
}

static bool parse_entry(char *line, sync_entry *e)
{
    enum {
        TYPE,
        MODE,
        BYTES,
        SECONDS,
        NANOSECONDS,
        STAMP,
        READ_ONLY,
        HASH,
        PATH,
        TARGET,
        FIELDS
    };

    char *field[FIELDS];
    uint64_t number[HASH];

    for (int i = 0; i < FIELDS; i++) {
        field[i] = strsep(&line, " ");
        if (!field[i]) return false;
        if (i > TYPE && i < PATH && field[i][strspn(field[i], "0123456789abcdef")])
            return false;
        if (i < HASH) number[i] = strtoull(field[i], NULL, 16);
    }
    if (line || strlen(field[TYPE]) != 1 || !strchr("fdl", *field[TYPE])) return false;
    *e = (sync_entry){.path = sync_unescape(field[PATH]),
                      .target = sync_unescape(field[TARGET]),
                      .type = (sync_type)*field[TYPE],
                      .mode = number[MODE] & 0777,
                      .bytes = number[BYTES],
                      .seconds = number[SECONDS],
                      .nanoseconds = number[NANOSECONDS],
                      .stamp = number[STAMP],
                      .is_read_only = number[READ_ONLY] != 0};
    snprintf(e->hash, sizeof e->hash, "%s", field[HASH]);
    return is_normalized(e->path) && (e->type == SYNC_LINK) == (*e->target != '\0') &&
           strlen(field[HASH]) == (e->type == SYNC_FILE ? sizeof e->hash - 1 : 0);
}

tally_status manifest_parse(sync_manifest *m, const char *text)
{
    TALLY_SCOPED_STRBUF copy = {0};
    sync_entry e;

    tally_strbuf_add_text(&copy, text);
    TALLY_TRY(tally_strbuf_status(&copy));
    for (char *rest = copy.at, *line; (line = strsep(&rest, "\n"));) {
        if (!*line) continue;
        if (!parse_entry(line, &e))
            return TALLY_FAIL(FORMAT, "entry %zu of a list of files is damaged",
                              m->count + 1);
        TALLY_TRY(manifest_put(m, &e));
    }
    return TALLY_OK;
}

tally_status manifest_read(sync_manifest *m, const char *path)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &n));
    return manifest_parse(m, text);
}

tally_status manifest_write(const sync_manifest *m, const char *path)
{
    TALLY_SCOPED_STRBUF text = {0};
    char temporary[TALLY_PATH_MOST];

    EACH_ENTRY(e, m) manifest_print_entry(e, &text);
    TALLY_TRY(tally_strbuf_status(&text));
    TALLY_TRY(tally_path(temporary, "%s.%d", path, (int)getpid()));
    return tally_file_replace_pieces(
        path, temporary, &(tally_file_piece){tally_strbuf_text(&text).at, text.n}, 1);
}
