/* lineage.c — whether a checkpoint belongs to the branch of a run that a job continues. */

#include "run/checkpoint/retention/lineage.h"

#include "run/checkpoint/description.h"
#include "run/elastic/supervision.h"

#include <inttypes.h>
#include <stdlib.h>

/* No number of a launch has this bit. */
static const uint64_t ordinary_bit = (uint64_t)1 << 63;

uint64_t lineage_new_job(uint64_t random)
{
    const uint64_t launch = supervision_find().launch;

    return launch ? launch : random | ordinary_bit;
}

bool lineage_is_elastic(uint64_t job)
{
    return job && !(job & ordinary_bit);
}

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

/* Element i of "resumes".  It has either a job and a step, or an id, or nothing. */
static checkpoint_origin entry_at(const json_t *resumes, size_t i)
{
    const char *entry = json_string_value(json_array_get(resumes, i));
    char *end;

    if (!entry) return (checkpoint_origin){0};
    const uint64_t number = strtoull(entry, &end, 16);

    if (*end != ':') return (checkpoint_origin){.id = number};
    return (checkpoint_origin){.job = number, .step = strtoull(end + 1, NULL, 10)};
}

bool lineage_includes(const json_t *description, checkpoint_origin checkpoint)
{
    const json_t *resumes = json_object_get(description, TALLY_RESUMES_KEY);

    if (checkpoint.job && checkpoint.job == job_of(description)) return true;
    for (size_t i = 0; i < json_array_size(resumes); i++) {
        const checkpoint_origin loaded = entry_at(resumes, i);

        if (loaded.job ? loaded.job == checkpoint.job && checkpoint.step <= loaded.step
                       : loaded.id && loaded.id == checkpoint.id)
            return true;
    }
    return false;
}

job_start lineage_start(const json_t *description)
{
    const json_t *resumes = json_object_get(description, TALLY_RESUMES_KEY);
    const checkpoint_origin loaded = entry_at(resumes, json_array_size(resumes) - 1);

    return (job_start){job_of(description), loaded.job ? loaded.step : UINT64_MAX};
}

/* A job that no other has continued has added nothing to the history that it began with. */
uint64_t lineage_shared_steps(const json_t *description, job_start other)
{
    const json_t *resumes = json_object_get(description, TALLY_RESUMES_KEY);

    if (!other.job || !job_of(description) || other.job == job_of(description))
        return UINT64_MAX;
    for (size_t i = json_array_size(resumes); i-- > 0;)
        if (entry_at(resumes, i).job == other.job) return entry_at(resumes, i).step;
    return other.step;
}
