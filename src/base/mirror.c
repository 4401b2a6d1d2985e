/* mirror.c — paths on a host to which `tally launch --sync` has copied the job. */

#include "base/mirror.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const char *tally_mirror_original(const char *text)
{
    const char *root = text && *text == '/' ? getenv(TALLY_SYNC_ROOT) : NULL;
    const size_t n = root ? strlen(root) : 0;

    return n && strncmp(text, root, n) == 0 && text[n] == '/' ? text + n : text;
}

const char *tally_mirror_path(const char *text, char buffer[TALLY_PATH_MOST])
{
    const char *root = *text == '/' ? getenv(TALLY_SYNC_ROOT) : NULL;

    if (!root || !*root || tally_mirror_original(text) != text) return text;
    const char *first = text + strspn(text, "/");

    snprintf(buffer, TALLY_PATH_MOST, "%s/%.*s", root, (int)strcspn(first, "/"), first);
    if (!*first || access(buffer, F_OK) != 0) return text;
    const int n = snprintf(buffer, TALLY_PATH_MOST, "%s%s", root, text);

    return n < TALLY_PATH_MOST ? buffer : text;
}
