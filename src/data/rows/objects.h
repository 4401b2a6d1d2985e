/* objects.h — reads the JSON objects of a file one by one. */

#ifndef TALLY_DATA_ROWS_OBJECTS_H
#define TALLY_DATA_ROWS_OBJECTS_H

#include "data/rows/members.h"
#include "data/rows/unusable.h"

enum { TALLY_RECORD_BYTES_MOST = 16 << 20 };

/* Set `stream`, which is open, in a zeroed struct. */
typedef struct tally_objects {
    tally_stream *stream;          /* borrowed */
    tally_unusable_rows *unusable; /* borrowed; NULL: an invalid line is an error */
    tally_passage text;            /* of the last record, in the window */
    size_t line;                   /* where the last record starts, from 1 */
    uint64_t bytes;                /* of the windows before this one */
    size_t at, newlines; /* the position in the window, and the lines before it */
    bool started, in_array;
} tally_objects;

/* Reads the next object into *record, which the caller releases, or else into m.  At the end, r->text is empty.  The
 * file is JSON Lines or one array of objects.  Returns TALLY_FORMAT with the line, or fails as the stream does. */
tally_status tally_objects_next(tally_objects *r, json_t **record,
                                tally_json_members *m);

/* `widest` gets the keys of the object, in their order, if that has more. */
void tally_keys_keep_widest(json_t *widest, json_t *object);

/* Adds the keys of all objects of a stream to the object `keys`. */
tally_status tally_objects_list_keys(tally_stream *s, json_t *keys, json_t *widest);

#endif
