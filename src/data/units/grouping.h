/* grouping.h — when consecutive small files share a unit.
 *
 * A unit costs a cache file, a mapping and a summary, which a part of a few rows does not repay.  The
 * sample order and the data hash depend on the units, so a run whose schema lacks the key
 * "groups_files" keeps one for each file. */

#ifndef TALLY_DATA_UNITS_GROUPING_H
#define TALLY_DATA_UNITS_GROUPING_H

#include "data/blocks/group.h"

#include <jansson.h>
#include <string.h>

enum { TALLY_UNGROUPED_FILES_MAX = 1024 };

/* schema NULL: the run is new. */
static inline bool tally_schema_groups_files(const char *schema)
{
    static const char key[] = "groups_files";
    json_auto_t *json =
        schema && strstr(schema, key) ? json_loads(schema, JSON_ALLOW_NUL, NULL) : NULL;

    return !schema || json_object_get(json, key);
}

static inline void tally_schema_set_groups_files(json_t *schema)
{
    json_object_set_new(schema, "groups_files", json_true());
}

/* Whether such a run groups the files of a split.  Hosts with their own files always do, since the
 * others learn the size of each block. */
static inline bool tally_files_are_grouped(size_t count)
{
    return count > TALLY_UNGROUPED_FILES_MAX || tally_group_get()->local;
}

/* Whether a unit of whole files, which has `bytes`, takes one more. */
static inline bool tally_unit_takes_file(uint64_t bytes, uint64_t more,
                                         uint64_t unit_bytes)
{
    return bytes + more <= unit_bytes;
}

#endif
