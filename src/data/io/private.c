/* private.c — folders for copies of a user's data.
 *
 * The originals may be readable by their owner alone, whatever the umask is now.  The folders above
 * may be those of a group, whose other members keep their own copies there. */

#include "data/io/private.h"

#include "base/file.h"

#include <libgen.h>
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
    char own[TALLY_PATH_MOST], above[TALLY_PATH_MOST];

    if (forbidden) return TALLY_FAIL(FILE, "a dry run does not write to %s", path);
    TALLY_TRY(tally_path(own, "%s", path));
    /* "cache/" and "cache/." name the folder "cache". */
    for (size_t n = strlen(own);
         n > 1 && (own[n - 1] == '/' || strcmp(own + n - 2, "/.") == 0);)
        own[--n] = '\0';
    TALLY_TRY(tally_path(above, "%s", own));
    if (tally_directory_make(dirname(above))) tally_error_clear();
    mkdir(own, S_IRWXU);
    return tally_directory_make(path); /* reports what has failed */
}
