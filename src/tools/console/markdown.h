/* markdown.h — reference pages from the tables. */

#ifndef TALLY_CLI_MARKDOWN_H
#define TALLY_CLI_MARKDOWN_H

#include "tally/codec.h"
#include "tally/option.h"

#include "base/family.h"

#include <stdio.h>

/* Every family, with links to <family>.md. */
void cli_markdown_index(FILE *to);

/* One family: its members, their options and state. */
void cli_markdown_family(FILE *to, const tally_family *family);

/* The options of a run. */
void cli_markdown_train(FILE *to);

/* The bias of a compressor with its default options, in lower case. */
const char *cli_describe_bias(const tally_codec_ops *ops);

#endif
