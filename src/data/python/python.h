/* python.h — a Python script in a child process, for what only a Python package does.
 *
 * The scripts are part of the library.  The interpreter is $TALLY_PYTHON, or else the first
 * of these that has the script's package: that of the wheel, $PYTHON, python3 on PATH and
 * /usr/bin/python3. */

#ifndef TALLY_DATA_PYTHON_PYTHON_H
#define TALLY_DATA_PYTHON_PYTHON_H

#include "base/strbuf.h"

#include <jansson.h>
#include <sys/types.h>

typedef struct tally_script {
    const char *source;
    const char *package; /* that it imports */
    const char *install; /* a command that installs it */
} tally_script;

/* scripts.c */
extern const tally_script tally_script_chat, tally_script_arrow, tally_script_card,
    tally_script_delta, tally_script_hub, tally_script_plugin;
extern const char *const tally_python_main;

/* A zeroed struct is closed. */
typedef struct tally_python {
    pid_t child; /* 0: none */
    int socket;
    const tally_script *script;
    tally_strbuf line;
} tally_python;

/* Returns TALLY_UNSUPPORTED if no interpreter has the package, in a message that starts with
 * `purpose`: "reading Parquet needs ...". */
tally_status tally_python_open(tally_python *p, const tally_script *script,
                               const char *purpose);

/* Takes the reference to the request, which may be NULL.  The caller releases *reply.
 * Returns TALLY_FORMAT with the script's error message, TALLY_UNSUPPORTED if the process has
 * ended, or TALLY_MEMORY. */
tally_status tally_python_call(tally_python *p, json_t *request, json_t **reply);

/* to <- the bytes of the reply's "payload".  No other call may come between the two. */
tally_status tally_python_receive(tally_python *p, const json_t *reply,
                                  tally_strbuf *to);

/* Exactly n bytes, for a script with a binary protocol.  Returns TALLY_UNSUPPORTED if the process has
 * ended; no call may follow that. */
tally_status tally_python_write(tally_python *p, const void *bytes, size_t n);
tally_status tally_python_read(tally_python *p, void *bytes, size_t n);

void tally_python_close(tally_python *p);

#endif
