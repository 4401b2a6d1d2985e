/* large_text.h — tokenizes a plain UTF-8 file in parts, without holding it in memory. */

#ifndef TALLY_DATA_WINDOWS_LARGE_TEXT_H
#define TALLY_DATA_WINDOWS_LARGE_TEXT_H

#include "data/text/text.h"
#include "data/windows/windows.h"

typedef struct tally_text_part {
    const tally_text *options;
    const tally_tokens *tokens;
    tally_windows *windows;
    tally_encoding encoding;
} tally_text_part;

/* A zeroed struct is empty.  It does not move. */
typedef struct tally_large_text {
    tally_tokens tokens;
    tally_text_part of[3];
} tally_large_text;

/* *is_plain <- whether no file is compressed or in another encoding.  Both are collective, and
 * take a source whose windows have open inputs. */
tally_status tally_text_is_plain(tally_source *s, bool *is_plain);
tally_status tally_large_text_prepare(tally_large_text *t, tally_source *s,
                                      uint64_t unit_bytes);

#endif
