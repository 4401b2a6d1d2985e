/* members.h — splits the text of a JSON object into keys and cells. */

#ifndef TALLY_DATA_ROWS_MEMBERS_H
#define TALLY_DATA_ROWS_MEMBERS_H

#include "base/strbuf.h"
#include "data/tabular/csv/records.h"

#include <jansson.h>

/* A string is decoded, null is empty, and any other value is its JSON.  A NUL follows each cell. */
typedef struct tally_json_member {
    tally_cell key, value;
} tally_json_member;

/* Starts as {0}.  If a key is repeated, its last value counts. */
typedef struct tally_json_members {
    bool is_keys_only; /* the values are checked, but their cells are unspecified */
    tally_json_member *at;
    size_t count, capacity;
    char *text; /* of the cells; from malloc */
    size_t size;
} tally_json_members;

/* Takes what tally_json_parse takes.  Returns TALLY_MEMORY, or TALLY_FORMAT with *error and no message. */
tally_status tally_json_members_split(tally_json_members *m, tally_passage object,
                                      json_error_t *error);

/* The same for a parsed object.  NULL has no members. */
tally_status tally_json_members_of(tally_json_members *m, json_t *object);

void tally_json_members_close(tally_json_members *m);

#endif
