/* run_file.c — a run file is read, or refused with a message that names it.  The options
 * are not resolved, since that opens the files and models that they name. */

#include "fuzz.h"
#include "input_file.h"
#include "tools/console/arguments.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const char *path = input_file(bytes, count);
    settings run = {0};

    if (cli_arguments_read_file(path, &run))
        assert(strstr(tally_error_sentence(), path));
    tally_settings_close(&run);
    return 0;
}
