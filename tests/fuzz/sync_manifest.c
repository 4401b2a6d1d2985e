/* sync_manifest.c — a manifest of --sync is refused, or has only paths that stay in a job's folder
 * and is read back as it is printed. */

#include "cli/sync/files/manifest.h"
#include "fuzz.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    TALLY_SCOPED_STRBUF input = {0}, printed = {0};
    SCOPED_MANIFEST first = {0};
    SCOPED_MANIFEST second = {0};

    tally_strbuf_add(&input, bytes, count);
    if (manifest_parse(&first, tally_strbuf_text(&input).at)) return 0;
    EACH_ENTRY(e, &first) manifest_print_entry(e, &printed);
    const tally_status status = manifest_parse(&second, tally_strbuf_text(&printed).at);

    assert(!status && first.count == second.count);
    EACH_ENTRY(e, &first)
    {
        assert(*e->path == '/' && !strstr(e->path, "/../") &&
               strcmp(strrchr(e->path, '/'), "/..") != 0);
        assert(entry_equals(e, manifest_find(&second, e->path)));
    }
    return 0;
}
