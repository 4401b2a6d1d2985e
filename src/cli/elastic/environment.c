/* environment.c — what the supervisor passes to `tally train` beside its arguments. */

#include "cli/elastic/environment.h"

#include "base/allocation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char file_variable[] = "TALLY_ELASTIC_RUN_FILE",
                  placement_variable[] = "TALLY_ELASTIC_PLACEMENT";

/* The file is in hexadecimal, since it may have any encoding. */
json_t *elastic_environment(const cli_run_file *file, const char *placement)
{
    TALLY_SCOPED char *digits = file->bytes ? tally_allocate(2 * file->n + 1, 1) : NULL;

    for (size_t i = 0; digits && i < file->n; i++)
        snprintf(digits + 2 * i, 3, "%02x", (unsigned char)file->bytes[i]);
    return json_pack("{s:s*, s:s}", file_variable, digits, placement_variable,
                     placement);
}

cli_run_file elastic_run_file(void)
{
    const char *digits = getenv(file_variable);
    cli_run_file file = {digits ? malloc(strlen(digits) / 2 + 1) : NULL};

    for (; file.bytes && digits[0] && digits[1]; digits += 2)
        file.bytes[file.n++] =
            (char)strtoul((const char[]){digits[0], digits[1], '\0'}, NULL, 16);
    return file;
}

const char *elastic_placement(void)
{
    const char *options = getenv(placement_variable);

    return options ? options : "";
}
