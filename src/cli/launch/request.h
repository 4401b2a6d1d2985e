/* request.h — the command line of `tally launch`. */

#ifndef TALLY_CLI_LAUNCH_REQUEST_H
#define TALLY_CLI_LAUNCH_REQUEST_H

#include "cli/launch/words.h"

#include <stdint.h>

/* Names of mpirun's options, for word_is_option. */
#define HOST_OPTIONS      "host hosts hostlist H"
#define HOST_FILE_OPTIONS "hostfile machinefile f"
#define PER_HOST_OPTIONS  "N npernode pernode ppn ppr perhost grr"
#define PARAMETER_OPTIONS "mca gmca omca gomca prtemca pmixmca gpmixmca"

/* The long options that the help of tally launch lists. */
#define LAUNCH_OPTIONS                                                                  \
    "help dry-run survive elastic sync sync-include sync-exclude sync-list sync-cache " \
    "interface link remote-shell start-timeout host-discovery-script min-hosts "        \
    "max-restarts host-timeout host-wait host hostfile"

/* Those of the program tally, which blanks separate. */
extern const char command_names[];

typedef struct mpirun_option {
    char *const *words;
    size_t count;
    const char *value; /* behind "=", or the second word, or "" */
    bool is_known;     /* as an option of Open MPI or Hydra */
} mpirun_option;

/* It refers to the words that it was read from. */
typedef struct launch_request {
    const char *tally; /* the path of this executable */
    uint64_t ranks;    /* -n; 0: not given, or auto */
    bool automatic;    /* -n auto */
    bool help, dry_run, survive, elastic, sync;
    const char *interface, *link, *remote_shell;
    double start_timeout;

    /* The options of --sync: */
    command_line sync_included, sync_excluded;
    const char *sync_cache;
    bool sync_list;

    /* The options of --elastic: */
    const char *elastic_option; /* the last that was given, or NULL */
    const char *discovery_script;
    uint64_t min_hosts, max_restarts;
    double host_timeout, host_wait;
    bool has_snapshots, has_temporary_output; /* see cli/elastic/snapshots.h */

    mpirun_option *options;
    size_t option_count, option_capacity;
    bool places,
        binds; /* these options choose the ranks' hosts or slots; their cores */

    command_line program; /* with its arguments */
    bool is_tally;
    /* train_index: that of "train" in [WRAPPER ...] tally train; 0 for other programs. */
    size_t train_index;
} launch_request;

/* Close the request after a failure too. */
tally_status request_read(launch_request *r, const char *tally, size_t count,
                          char *const *words);
void request_close(launch_request *r);

/* Checks the options that depend on whether the job is elastic, once that is decided. */
tally_status request_check_elastic(launch_request *r);

/* The value of the last option for mpirun that has one of the names, or NULL. */
const char *request_option(const launch_request *r, const char *names);

/* Whether an option for mpirun gives the ranks this variable. */
bool request_sets_variable(const launch_request *r, const char *name);

/* Whether the program may read standard input. */
bool request_reads_input(const launch_request *r);

/* Whether a value of --map-by names a part of a host, to which mpirun then binds. */
bool mapping_binds(const char *mapping);

#endif
