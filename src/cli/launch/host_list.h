/* host_list.h — hosts with their slots, as host files and --host list them. */

#ifndef TALLY_CLI_LAUNCH_HOST_LIST_H
#define TALLY_CLI_LAUNCH_HOST_LIST_H

#include "tally/status.h"

#include <stdint.h>

enum { HOST_NAME_BYTES = 256, MAX_HOST_LIST_BYTES = 1 << 24 };

typedef struct listed_host {
    char name[HOST_NAME_BYTES]; /* as ssh takes it: [USER@]HOST */
    uint64_t slots;             /* 0: not given */
} listed_host;

/* Starts as {0}. */
typedef struct host_list {
    listed_host *hosts; /* owned */
    size_t count, capacity;
    bool has_colons, has_keywords; /* entries NAME:K; NAME slots=K */
    bool needs_decoding;           /* its file is not plain UTF-8 with line feeds */
} host_list;

/* A name that is repeated adds its slots. */
tally_status host_list_add(host_list *list, const char *name, uint64_t slots);

/* Adds the entries of a text, which newlines or commas separate.  source: for messages. */
tally_status host_list_parse(host_list *list, const char *text, const char *source);
tally_status host_list_read(host_list *list, const char *path);

const char *host_without_user(const char *name);
bool host_name_is_local(const char *name);

#endif
