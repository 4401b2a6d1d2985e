/* cgroup.h — the control groups of this process, through which a container, a service
 * or a batch system limits resources. */

#ifndef TALLY_BASE_CGROUP_H
#define TALLY_BASE_CGROUP_H

/* folder: holds the files of one group, if it has any.  unified: cgroup v2. */
typedef void tally_cgroup_visit(void *context, const char *folder, bool unified);

/* Calls visit for the process's group of a controller ("cpu", "memory") and for each
 * ancestor, since the tightest limit applies.  root: "", or the folder that holds
 * another system's /proc and /sys. */
void tally_cgroup_each(const char *root, const char *controller,
                       tally_cgroup_visit *visit, void *context);

#endif
