/* manifest.h — a list of files, folders and links, with the hash of each one's content. */

#ifndef TALLY_CLI_SYNC_FILES_MANIFEST_H
#define TALLY_CLI_SYNC_FILES_MANIFEST_H

#include "base/allocation.h"
#include "base/file.h"
#include "base/strbuf.h"

#include <jansson.h>

enum { SYNC_HASH_BYTES = 33 };

typedef enum sync_type {
    SYNC_ABSENT = '-',
    SYNC_FILE = 'f',
    SYNC_FOLDER = 'd',
    SYNC_LINK = 'l',
    SYNC_SPECIAL = 's' /* a pipe, socket or device; never in a manifest */
} sync_type;

typedef struct sync_entry {
    const char *path;   /* on the launching host: absolute, and through no link */
    const char *target; /* of a link; else "" */
    sync_type type;
    unsigned mode;
    uint64_t bytes, seconds, nanoseconds; /* size and modification time */
    uint64_t stamp;                       /* of its metadata, which any write changes */
    char hash[SYNC_HASH_BYTES];           /* XXH3-128 of a file; "": not read yet */
    bool is_read_only;                    /* the job is known not to write to it */
} sync_entry;

/* The hash of a file for which a host gets only a placeholder: data/blocks/replay.h. */
#define SYNC_PLACEHOLDER "00000000000000000000000000000000"

bool entry_is_placeholder(const sync_entry *e);

/* A folder precedes its contents.  Starts as {0}. */
typedef struct sync_manifest {
    sync_entry *at;
    size_t count, capacity;
    json_t *index; /* of each path */
    tally_arena names;
} sync_manifest;

#define SCOPED_MANIFEST __attribute__((cleanup(manifest_close))) sync_manifest
#define EACH_ENTRY(e, m)                                                               \
    for (sync_entry * (e) = (m)->at; (size_t)((e) - (m)->at) < (m)->count; (e)++)

/* Adds a copy, or replaces the entry of that path.  Entries may move in memory. */
tally_status manifest_put(sync_manifest *m, const sync_entry *e);
sync_entry *manifest_find(const sync_manifest *m, const char *path);
uint64_t manifest_bytes(const sync_manifest *m);
void manifest_close(sync_manifest *m);

/* Appends one line. */
void manifest_print_entry(const sync_entry *e, tally_strbuf *text);

/* Adds the lines of a text.  Returns TALLY_FORMAT, also for a path with "..". */
tally_status manifest_parse(sync_manifest *m, const char *text);
tally_status manifest_read(sync_manifest *m, const char *path);
tally_status manifest_write(const sync_manifest *m, const char *path);

/* Whether both exist, with the same type and content. */
bool entry_equals(const sync_entry *a, const sync_entry *b);

/* Whether the manifest has the entry, with the same content and mode. */
bool entry_is_unchanged(const sync_entry *e, const sync_manifest *m);

/* Appends a text with the escapes of printf %b in place of blanks, control characters, and what
 * any login shell interprets within single quotes. */
void sync_escape(tally_strbuf *to, const char *text);
char *sync_unescape(char *text); /* in place */

/* Whether the path is the folder or lies in it.  Nothing is within "". */
bool path_is_within(const char *path, const char *folder);

/* Such as /dev/null, which each host has itself. */
bool path_is_device(const char *path);

/* Removes the last name from an absolute path.  Returns false for "/". */
bool path_to_parent(char *path);

#endif
