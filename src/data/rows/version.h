/* version.h — the version of the rules by which a run reads texts and examples.
 *
 * A run whose schema lacks it keeps the legacy rules for quotes, headers, missing labels, class
 * names, tool calls and the files of a folder, so that it resumes on the same samples. */

#ifndef TALLY_DATA_ROWS_VERSION_H
#define TALLY_DATA_ROWS_VERSION_H

#include <jansson.h>
#include <stdbool.h>

static inline bool tally_reader_is_legacy(const json_t *schema)
{
    return schema && !json_object_get(schema, "reader");
}

static inline void tally_reader_set_version(json_t *schema)
{
    json_object_set_new(schema, "reader", json_integer(2));
}

#endif
