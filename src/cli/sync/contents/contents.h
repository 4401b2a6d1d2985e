/* contents.h — what a job needs on another host. */

#ifndef TALLY_CLI_SYNC_CONTENTS_CONTENTS_H
#define TALLY_CLI_SYNC_CONTENTS_CONTENTS_H

#include "tally/run.h"

#include "cli/sync/contents/file_set.h"
#include "plan/request/settings.h"
#include "run/checkpoint/rewind/resume_point.h"

/* ---- installation.c ---- */

typedef struct sync_installation {
    file_set files;
    const char *tally; /* this executable */
    const char *mpirun;
    char packages
        [TALLY_PATH_MOST]; /* the wheel's site-packages; "" for any other build */
    char mpi_prefix[TALLY_PATH_MOST]; /* "" unless MPI is copied too */
    char base[TALLY_PATH_MOST];       /* the folder that has all of them */
    char name[40];                    /* of that folder's copy on a host */
} sync_installation;

/* Fills in the rest from tally and mpirun. */
tally_status sync_installation_find(sync_installation *in);

/* ---- inputs.c ---- */

/* What an argument stands for, if a file or folder has that name. */
typedef enum sync_meaning {
    MEANING_WORD,    /* no path */
    MEANING_UNKNOWN, /* perhaps a path */
    MEANING_PATH,
    MEANING_DATA /* the path of data */
} sync_meaning;

typedef struct sync_inputs {
    file_set files;
    command_line project; /* the folders of a Python program */
    command_line outputs; /* that options or arguments name */
    json_t *named;        /* the sync_meaning of each real path that named.c has got */
    char folder[TALLY_PATH_MOST]; /* the run folder of tally train, or "" */
    char *const *program;         /* ends with NULL; borrowed */
    bool is_tally, trains, tunes, is_python, has_python_plugin;
    const char *script; /* of Python, or NULL */
    const char *resume;
    resume_point point; /* of tally train --resume */
    bool may_start;     /* that names its output too */
    bool is_dry;
    settings run; /* the options of train or tune */
    /* Triples: an absolute argument that does not exist here, its real path, and its kind for host.sh. */
    command_line absent;
    bool is_private; /* --shards local */
    /* Triples: an absolute path of its data, the real path, and a pattern below it. */
    command_line private_data;
    char private_cache[TALLY_PATH_MOST]; /* its --data.cache, or "" */
} sync_inputs;

/* Reads the command, and finds the run folder.  program[0] is a path. */
tally_status sync_inputs_open(sync_inputs *in, const char *tally, char *const *program);

/* Lists the files.  The folder of a resumed run must be on this host by now. */
tally_status sync_inputs_find(sync_inputs *in);

/* Whether reading the data runs a chat template.  It reads all data and changes the
 * environment, so it is for a child process. */
bool sync_inputs_need_jinja(sync_inputs *in);

void sync_inputs_close(sync_inputs *in);

/* ---- arguments.c ---- */

/* Adds the files that match a pattern of Tally's options. */
tally_status sync_add_matches(sync_inputs *in, const char *pattern,
                              sync_meaning meaning);

/* Adds the paths and patterns in a text such as --data=x, csv:train=x,test=y or files=[x,y]. */
tally_status sync_add_mentioned(sync_inputs *in, const char *text);

/* The same for a word of in->program. */
tally_status sync_add_argument(sync_inputs *in, char *const *word);

/* ---- meaning.c ---- */

/* option: the one to which the text belongs, or "".  is_first: it is that option's first value. */
sync_meaning sync_meaning_of(const char *text, const char *option, bool is_first);

/* ---- named.c ---- */

/* Adds a file or folder that the command names.  Of a folder, a part may wait for the next function. */
tally_status sync_named_add(sync_inputs *in, const char *path, sync_meaning meaning);

/* Adds the rest, or refuses the launch.  It comes last, because --sync-include settles each refusal. */
tally_status sync_named_complete(sync_inputs *in);

/* ---- absent.c ---- */

/* Adds an argument to in->absent if the job might write to it on a host. */
tally_status sync_absent_add(sync_inputs *in, const char *path);

/* ---- private_data.c ---- */

/* Adds a path or pattern to in->private_data. */
tally_status sync_private_add(sync_inputs *in, const char *value);

/* Whether the command has --shards local, with a --data PATH that this host lacks. */
bool sync_private_is_elsewhere(const sync_inputs *in);

/* Takes that data off the list of files, which has it if it lies in a model's folder, for example. */
tally_status sync_private_withhold(sync_inputs *in);

/* ---- project.c ---- */

tally_status sync_project_add(sync_inputs *in);

#endif
