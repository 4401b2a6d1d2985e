/* summary.h — tells the user what became of the examples. */

#ifndef TALLY_DATA_JSONL_SUMMARY_H
#define TALLY_DATA_JSONL_SUMMARY_H

#include "tally/source.h"

#include "data/jsonl/tokenize.h"

/* s->note <- the totals, the chat formats, and what was truncated, dropped or left out.  counts:
 * of the training and the test set; are_same: those are the same files. */
void tally_examples_summarize(tally_source *s, const tally_tokenizing *z,
                              const tally_example_files *files,
                              const tally_example_counts counts[3], bool are_same);

#endif
