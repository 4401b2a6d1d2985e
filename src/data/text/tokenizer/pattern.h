/* pattern.h — the regular expressions of tokenizer.json. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_PATTERN_H
#define TALLY_DATA_TEXT_TOKENIZER_PATTERN_H

#include "base/strbuf.h"

/* Immutable once open, so threads may share it. */
typedef struct tally_pattern tally_pattern;

/* One thread's search state.  It starts as NULL and is reused. */
typedef struct tally_pattern_workspace tally_pattern_workspace;

/* literal: `source` is plain text.  It is borrowed.  name: the file, for error messages.
 * Close *p also after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_pattern_open(tally_pattern **p, const char *source, bool literal,
                                const char *name);

/* Receives the match [first, end), which may be empty. */
typedef tally_status tally_match_sink(void *context, size_t first, size_t end);

/* Passes the successive matches in `text`, which is valid UTF-8, to `take`; it may search
 * with the same workspace.  Returns TALLY_FORMAT if a search backtracks too much,
 * TALLY_MEMORY, or the error of `take`. */
tally_status tally_pattern_find_all(const tally_pattern *p, tally_pattern_workspace **w,
                                    tally_passage text, tally_match_sink *take,
                                    void *context);

/* Both functions accept NULL. */
void tally_pattern_close(tally_pattern *p);
void tally_pattern_workspace_close(tally_pattern_workspace *w);

#endif
