/* token_file.h — the token files of nanoGPT and llm.c. */

#ifndef TALLY_DATA_WINDOWS_TOKEN_FILE_H
#define TALLY_DATA_WINDOWS_TOKEN_FILE_H

#include "base/strbuf.h"

typedef struct tally_token_file {
    uint64_t offset, width; /* of the tokens, in bytes */
    uint64_t count;
    uint64_t detected_width; /* of a file without a header, whatever was asked for */
} tally_token_file;

/* Describes a file of `size` bytes by its first ones.  width: of a file without a header; 0
 * detects it.  Returns TALLY_FORMAT. */
tally_status tally_token_file_parse(tally_token_file *f, const char *name,
                                    tally_passage head, uint64_t size, size_t width);

/* Describes a token file on disk.  Returns TALLY_FORMAT or TALLY_FILE. */
tally_status tally_token_file_read(tally_token_file *f, const char *path, size_t width);

/* Whether a file or a folder has tokens, rather than CIFAR's images or other binary data. */
bool tally_path_has_tokens(const char *path);

#endif
