/* cgroup.c — the control groups (v1 and v2) of this process.
 *
 *     version 2    "0::/a/b" in /proc/self/cgroup         /sys/fs/cgroup/a/b
 *     version 1    "4:cpu,cpuacct:/a/b"                   /sys/fs/cgroup/cpu/a/b
 *
 * Where both are mounted, version 2 is in /sys/fs/cgroup/unified.  Inside a container
 * /a/b may not exist: the mounted root is then the container's own group. */

#include "base/system/cgroup.h"

#include <stdio.h>
#include <string.h>

enum { PATH = 4096 };

/* Whether a word is in a list such as "cpu,cpuacct". */
static bool list_contains(const char *list, const char *word)
{
    size_t length = strlen(word);

    for (;; list++) {
        size_t n = strcspn(list, ",");

        if (n == length && strncmp(list, word, n) == 0) return true;
        list += n;
        if (!*list) return false;
    }
}

/* Visits the group and its ancestors, up to the root of the hierarchy at `mount`. */
static void visit_ancestors(const char *mount, const char *group, bool unified,
                            tally_cgroup_visit *visit, void *context)
{
    char folder[2 * PATH];
    size_t root = strlen(mount);

    snprintf(folder, sizeof folder, "%s%s", mount, group);
    for (;;) {
        visit(context, folder, unified);
        char *slash = strrchr(folder + root, '/');
        if (!slash) return;
        *slash = '\0';
    }
}

void tally_cgroup_each(const char *root, const char *controller,
                       tally_cgroup_visit *visit, void *context)
{
    char path[PATH], line[PATH];

    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    while (file && fgets(line, sizeof line, file)) {
        char *list = strchr(line, ':');
        char *group = list ? strchr(list + 1, ':') : NULL;

        if (!group) continue;
        *group++ = '\0';
        group[strcspn(group, "\n")] = '\0';
        if (!*++list) {
            snprintf(path, sizeof path, "%s/sys/fs/cgroup", root);
            visit_ancestors(path, group, true, visit, context);
            snprintf(path, sizeof path, "%s/sys/fs/cgroup/unified", root);
            visit_ancestors(path, group, true, visit, context);
        } else if (list_contains(list, controller)) {
            snprintf(path, sizeof path, "%s/sys/fs/cgroup/%s", root, controller);
            visit_ancestors(path, group, false, visit, context);
        }
    }
    if (file) fclose(file);
}
