/* fields.h — lines "NAME VALUE", the form of a host's replies and of a job's record.
 *
 * In memory they are a JSON object with an array of strings for each name. */

#ifndef TALLY_CLI_SYNC_FILES_FIELDS_H
#define TALLY_CLI_SYNC_FILES_FIELDS_H

#include "base/strbuf.h"

#include <jansson.h>

/* Tells a reply from the output of a login script; also in host.sh. */
#define SYNC_REPLY_TAG "tally-sync "

void fields_print(tally_strbuf *text, const char *name, const char *value);
void fields_add_line(json_t *fields, char *line);
tally_status fields_read(json_t **fields, const char *path);
tally_status fields_write(json_t *fields, const char *path);

/* The value number i of that name, or NULL. */
const char *fields_at(const json_t *fields, const char *name, size_t i);

/* The last one, or "". */
const char *fields_last(const json_t *fields, const char *name);
uint64_t fields_number(const json_t *fields, const char *name);
bool fields_have(const json_t *fields, const char *name, const char *value);

#endif
