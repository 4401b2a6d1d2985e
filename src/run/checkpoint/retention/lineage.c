/* lineage.c — whether a checkpoint belongs to the branch of a run that a job continues. */

#include "run/checkpoint/retention/lineage.h"

#include "run/checkpoint/description.h"

#include <inttypes.h>
#include <stdlib.h>

static uint64_t job_of(const json_t *description)
{
    return strtoull(tally_json_text_at(description, LINEAGE_JOB_KEY), NULL, 16);
}

checkpoint_origin lineage_origin(const tally_manifest *m)
{
    return (checkpoint_origin){m->xxh3, job_of(m->run), m->step};
}

json_t *lineage_entry(checkpoint_origin loaded)
{
    return loaded.job ? json_sprintf("%016" PRIx64 ":%" PRIu64, loaded.job, loaded.step)
                      : json_sprintf("%016" PRIx64, loaded.id);
}

static bool entry_includes(const char *entry, checkpoint_origin checkpoint)
{
    char *end;
    const uint64_t number = strtoull(entry, &end, 16);

    if (*end != ':') return number == checkpoint.id;
    return number == checkpoint.job && checkpoint.step <= strtoull(end + 1, NULL, 10);
}

bool lineage_includes(const json_t *description, checkpoint_origin checkpoint)
{
    const json_t *resumes = json_object_get(description, TALLY_RESUMES_KEY);

    if (checkpoint.job && checkpoint.job == job_of(description)) return true;
    for (size_t i = 0; i < json_array_size(resumes); i++) {
        const char *entry = json_string_value(json_array_get(resumes, i));

        if (entry && entry_includes(entry, checkpoint)) return true;
    }
    return false;
}
