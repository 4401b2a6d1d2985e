/* private.c — folders for copies of a user's data.
 *
 * The originals may be readable by their owner alone, whatever the umask is now.  The XDG Base
 * Directory Specification asks for mode 0700 too. */

#include "data/io/private.h"

#include "base/file.h"

#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

static atomic_bool forbidden;

void tally_private_forbid(void)
{
    forbidden = true;
}

bool tally_private_is_forbidden(void)
{
    return forbidden;
}

tally_status tally_private_folder_make(const char *path)
{
    char part[TALLY_PATH_MOST];

    if (forbidden) return TALLY_FAIL(FILE, "a dry run does not write to %s", path);
    TALLY_TRY(tally_path(part, "%s/", path));
    for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(part, S_IRWXU);
        *slash = '/';
    }
    return tally_directory_make(path); /* reports what has failed */
}
