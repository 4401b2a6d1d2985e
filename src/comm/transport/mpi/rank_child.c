/* rank_child.c — a process that a rank has started, and that has inherited its variables.
 *
 * The variables do not prove that all ranks run the same command.  MPI_Init would wait forever for
 * the others, or abort if the rank has called it before.  A launcher sets the variables only for
 * the processes that it starts, so a parent that has the same ones belongs to the rank. */

#include "comm/transport/mpi/rank_child.h"

#include "comm/transport/mpi/launcher.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { TEXT_BYTES_MAX = 1 << 14 };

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
    char *entry = NULL;
    size_t capacity = 0;
    uint64_t sum = 0;

    if (!file) return 0;
    while (getdelim(&entry, &capacity, '\0', file) > 0)
        sum += hash_entry(entry);
    free(entry);
    fclose(file);
    return sum;
}

/* ---- ranks that have started MPI ---- */

/* A file that tells a script's later commands, in a folder that Open MPI removes after the job.
 * OMPI_FILE_LOCATION itself goes when the first rank exits. */
static bool find_marker(char *path)
{
    const char *folder =
        getenv("OMPI_FILE_LOCATION") ? getenv("PMIX_SERVER_TMPDIR") : NULL;

    return folder && snprintf(path, PATH_MAX, "%s/tally-rank-%llx", folder,
                              (unsigned long long)own_identity()) < PATH_MAX;
}

void rank_child_mark_taken(void)
{
    char text[24], marker[PATH_MAX];

    if (!tally_launcher_present(getenv)) return;
    if (identity_of(getppid()) == own_identity() && find_marker(marker)) {
        const int file = open(marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

        if (file >= 0) close(file);
    }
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

/* Reads the start of a file, and closes it.  file may be NULL. */
static size_t read_start(FILE *file, char *text)
{
    const size_t n = file ? fread(text, 1, TEXT_BYTES_MAX - 1, file) : 0;

    if (file) fclose(file);
    text[n] = '\0';
    return n;
}

/* Whether a process is a shell whose script gets this command as arguments, and names no rank. */
static bool is_wrapper_script(pid_t pid)
{
    char own[TEXT_BYTES_MAX], words[TEXT_BYTES_MAX], script[TEXT_BYTES_MAX];
    const size_t own_bytes = read_start(open_in_proc(getpid(), "cmdline"), own),
                 bytes = read_start(open_in_proc(pid, "cmdline"), words),
                 program = strlen(own), shell = strlen(words);

    if (own_bytes <= program || bytes <= own_bytes - program + shell || shell < 2 ||
        strcmp(words + shell - 2, "sh") != 0 ||
        memcmp(words + bytes - (own_bytes - program), own + program,
               own_bytes - program) != 0)
        return false;
    const char *path = words + shell + 1;
    struct stat facts;

    if (stat(path, &facts) != 0 || !S_ISREG(facts.st_mode)) return false;
    const size_t n = read_start(fopen(path, "re"), script);

    return n > 0 && n < TEXT_BYTES_MAX - 1 && !strcasestr(script, "rank") &&
           !strstr(script, "PROCID") && !strstr(script, "LOCALID");
}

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
    bool is_wrapper = is_wrapper_script(pid);

    for (size_t i = 0; i < sizeof wrappers / sizeof *wrappers; i++)
        is_wrapper |= strcmp(name + 1, wrappers[i]) == 0;
    return is_wrapper ? (pid_t)strtol(end + 4, NULL, 10) : 0;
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
    char marker[PATH_MAX];

    if (!tally_launcher_present(getenv)) return false;
    if (find_marker(marker) && access(marker, F_OK) == 0) return true;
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
