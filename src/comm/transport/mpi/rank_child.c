/* rank_child.c — a process that a rank has started, and that has inherited its variables.
 *
 * The variables do not prove that all ranks run the same command.  MPI_Init would wait forever for
 * the others, or abort if the rank has called it before.  A launcher sets the variables only for
 * the processes that it starts, so a parent that has the same ones belongs to the rank. */

#include "comm/transport/mpi/rank_child.h"

#include "base/allocation.h"
#include "comm/transport/mpi/launcher.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

static const char taken_variable[] = "TALLY_RANK_TAKEN";

/* ---- the identity of a rank: a hash of its variables, in any order; 0: it has none ---- */

static uint64_t hash_entry(const char *entry)
{
    const size_t length = strcspn(entry, "=");
    const char *name;

    for (size_t i = 0; (name = tally_launcher_variable(i)) != NULL; i++)
        if (strlen(name) == length && strncmp(entry, name, length) == 0)
            return XXH3_64bits(entry, strlen(entry));
    return 0;
}

static uint64_t own_identity(void)
{
    uint64_t sum = 0;

    for (char **entry = environ; entry && *entry; entry++)
        sum += hash_entry(*entry);
    return sum;
}

static FILE *open_in_proc(pid_t pid, const char *name)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    return fopen(path, "re");
}

static uint64_t identity_of(pid_t pid)
{
    FILE *file = open_in_proc(pid, "environ");
    TALLY_SCOPED char *entry = NULL;
    size_t capacity = 0;
    uint64_t sum = 0;

    if (!file) return 0;
    while (getdelim(&entry, &capacity, '\0', file) > 0)
        sum += hash_entry(entry);
    fclose(file);
    return sum;
}

/* ---- ranks that have started MPI ---- */

void rank_child_mark_taken(void)
{
    char text[24];

    if (!tally_launcher_present(getenv)) return;
    snprintf(text, sizeof text, "%llx", (unsigned long long)own_identity());
    setenv(taken_variable, text, 1);
}

/* Without a launcher, Open MPI sets the variables of a rank in MPI_Init. */
bool rank_child_is_taken(void)
{
    const char *taken = getenv(taken_variable), *start = getenv("OMPI_MCA_ess");

    if (start && strcmp(start, "singleton") == 0 && !getenv("OMPI_COMM_WORLD_SIZE"))
        return true;
    return taken && strtoull(taken, NULL, 16) == own_identity();
}

/* ---- ancestors ---- */

/* Returns the parent of a program that runs its command on every rank, and otherwise 0. */
static pid_t parent_of_wrapper(pid_t pid)
{
    static const char *const wrappers[] = {"tally",  "time", "timeout", "strace",
                                           "ltrace", "perf", "gdb"};
    FILE *file = open_in_proc(pid, "stat");
    char line[128] = "", *name, *end;

    if (!file) return 0;
    const bool is_read =
        fgets(line, sizeof line, file) != NULL; /* PID (NAME) STATE PARENT */

    fclose(file);
    name = strchr(line, '(');
    end = strrchr(line, ')');
    if (!is_read || !name || !end || strlen(end) < 5) return 0;
    *end = '\0';
    for (size_t i = 0; i < sizeof wrappers / sizeof *wrappers; i++)
        if (strcmp(name + 1, wrappers[i]) == 0) return (pid_t)strtol(end + 4, NULL, 10);
    return 0;
}

/* `sh -c` becomes its last command, so only its text shows that it tells the ranks apart. */
static bool is_chosen_by_rank(void)
{
    const char *command = getenv("OMPI_ARGV"), *name;

    for (size_t i = 0; command && (name = tally_launcher_variable(i)) != NULL; i++)
        if (strstr(command, name)) return true;
    return false;
}

bool rank_child_is_indirect(void)
{
    const uint64_t identity = own_identity();

    if (!tally_launcher_present(getenv)) return false;
    for (pid_t pid = getppid(); identity_of(pid) == identity;) {
        pid = parent_of_wrapper(pid);
        if (pid == 0) return true;
    }
    return is_chosen_by_rank();
}

void rank_child_detach(void)
{
    const char *name;

    for (size_t i = 0; (name = tally_launcher_variable(i)) != NULL; i++)
        unsetenv(name);
}
