/* shell.h — the remote shell, by which the launcher and mpirun reach other hosts. */

#ifndef TALLY_CLI_LAUNCH_SHELL_H
#define TALLY_CLI_LAUNCH_SHELL_H

#include "cli/launch/allocation.h"

#define SHELL_PARAMETERS          "plm_rsh_agent plm_ssh_agent orte_rsh_agent"
#define SHELL_ARGUMENT_PARAMETERS "plm_rsh_args plm_ssh_args"
#define SHELL_OPTIONS             "launcher-exec bootstrap-exec"

/* An alias for interactive logins may have a RemoteCommand, which excludes any other command.
 * It may also forward a port, which only one of several connections can bind. */
#define SSH_OPTIONS                                                                    \
    "-o ConnectTimeout=20 -o RemoteCommand=none -o ExitOnForwardFailure=no"

typedef struct remote_shell {
    command_line command;         /* without the host */
    const mpi_launcher *launcher; /* whose options name credentials; borrowed */
    bool is_chosen;               /* the user or the site has named the program */
    bool has_arguments;           /* from mpirun's settings */
    bool is_ssh;
} remote_shell;

/* --remote-shell, else what mpirun has been told to use, else ssh. */
tally_status shell_choose(remote_shell *s, const mpi_launcher *l);

/* Appends the command that reaches a host without a prompt, up to its name; the remote command
 * follows.  ssh_options, which may be NULL, are added if the shell is ssh. */
void shell_command(const remote_shell *s, const char *host, const char *ssh_options,
                   command_line *c);

/* Whether mpirun lies at a path that a shell would split or expand, so that it needs the proxy.
 * prefix[TALLY_PATH_MOST] <- that path. */
bool shell_must_quote(const mpi_launcher *l, char *prefix);

/* Appends the variables, as NAME=VALUE, with which mpirun calls `tally launch --shell`. */
void shell_proxy_variables(const remote_shell *s, const mpi_launcher *l,
                           const host_list *hosts, command_line *variables);

#endif
