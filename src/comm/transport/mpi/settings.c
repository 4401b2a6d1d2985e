/* settings.c — reads the user's Open MPI parameters, and sets Tally's defaults.
 *
 *     parameter files    NAME = VALUE            mpirun --am, mca-params.conf
 *     tuning files       -mca NAME VALUE ...     mpirun --tune
 *
 * An environment variable overrides every file, so a default is set only if no file has
 * the parameter.  MPI could report the source of a value, but only after MPI_Init. */

#include "comm/transport/mpi/settings.h"

#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH = 4096 };

typedef struct search {
    const char *name;
    char *value;
    size_t capacity;
} search;

/* If the line has the name, stores the value that follows it. */
static bool read_line(const search *s, char *line)
{
    static const char blanks[] = " \t=\n";
    size_t length = strlen(s->name);

    line[strcspn(line, "#")] = '\0';
    for (char *word = line + strspn(line, blanks); *word;
         word += strspn(word, blanks)) {
        size_t n = strcspn(word, blanks);

        if (n == length && strncmp(word, s->name, n) == 0) {
            const bool is_assignment = word == line + strspn(line, blanks);

            word += n + strspn(word + n, blanks);
            n = strcspn(word, is_assignment ? "\n" : " \t\n");
            while (n > 0 && strchr(" \t\r", word[n - 1]))
                n--;
            snprintf(s->value, s->capacity, "%.*s", (int)n, word);
            return true;
        }
        word += n;
    }
    return false;
}

static bool read_file(const search *s, const char *path)
{
    char line[PATH];
    bool found = false;
    FILE *file = fopen(path, "re");

    while (file && !found && fgets(line, sizeof line, file))
        found = read_line(s, line);
    if (file) fclose(file);
    return found;
}

/* The list is "a,b", or "a:b" in older versions.  The first file with the name wins. */
static bool read_files(const search *s, const char *list)
{
    char path[PATH];

    while (list && *list) {
        size_t n = strcspn(list, ",:");

        snprintf(path, sizeof path, "%.*s", (int)n, list);
        if (read_file(s, path)) return true;
        list += n + (list[n] != '\0');
    }
    return false;
}

/* PREFIX/lib/libmpi.so.40 -> PREFIX/etc/openmpi-mca-params.conf */
static int find_config_near_library(struct dl_phdr_info *library, size_t size, void *to)
{
    const char *name = library->dlpi_name, *file = strrchr(name, '/');

    (void)size;
    if (!file || strncmp(file, "/libmpi.so", 10) != 0) return 0;
    snprintf(to, PATH, "%.*s/../etc/openmpi-mca-params.conf", (int)(file - name), name);
    return 1;
}

/* The user's file, then the system's: in Open MPI's prefix, on Debian, on Fedora. */
static bool read_default_files(const search *s)
{
    const char *home = getenv("HOME");
    char path[PATH];

    snprintf(path, sizeof path, "%s/.openmpi/mca-params.conf", home ? home : "");
    if (read_file(s, path)) return true;
    return (dl_iterate_phdr(find_config_near_library, path) && read_file(s, path)) ||
           read_file(s, "/etc/openmpi/openmpi-mca-params.conf") ||
           read_file(s, "/etc/openmpi-x86_64/openmpi-mca-params.conf");
}

bool tally_setting_read_files(const char *files, const char *name, char *value,
                              size_t capacity)
{
    value[0] = '\0';
    return read_files(&(search){name, value, capacity}, files);
}

bool tally_setting_read(const char *name, char *value, size_t capacity)
{
    const search s = {name, value, capacity};
    char variable[128];

    value[0] = '\0';
    snprintf(variable, sizeof variable, "OMPI_MCA_%s", name);
    const char *set = getenv(variable);
    if (set) snprintf(value, capacity, "%s", set);
    if (set || read_files(&s, getenv("OMPI_MCA_mca_base_param_file_prefix")) ||
        read_files(&s, getenv("OMPI_MCA_mca_base_envar_file_prefix")))
        return true;
    const char *files = getenv("OMPI_MCA_mca_base_param_files");
    return files ? read_files(&s, files) : read_default_files(&s);
}

static void set(const char *name, const char *value)
{
    char variable[128];

    snprintf(variable, sizeof variable, "OMPI_MCA_%s", name);
    setenv(variable, value, 1);
}

void tally_setting_default(const char *name, const char *value)
{
    char current[PATH];

    if (!tally_setting_read(name, current, sizeof current)) set(name, value);
}

void tally_setting_exclude(const char *kind, const char *components)
{
    char current[PATH], all[PATH + 64];

    if (tally_setting_read(kind, current, sizeof current) && current[0] != '^') return;
    if (strstr(current, components)) return;
    snprintf(all, sizeof all, "%s%s%s", current[0] ? current : "^",
             current[0] ? "," : "", components);
    set(kind, all);
}
