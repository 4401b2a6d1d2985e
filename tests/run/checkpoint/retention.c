/* A checkpoint is removed only for a later complete one of its branch. */

#include "run/checkpoint/retention/retention.h"

#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/retention/lineage.h"
#include "run/example.h"
#include "support/expect.h"

#include <stdlib.h>
#include <string.h>

/* Writes the manifest of a checkpoint without files.  resumes: a JSON array. */
static void write_checkpoint(const char *out, uint64_t step, const char *job,
                             const char *resumes)
{
    TALLY_SCOPED_MANIFEST m = {.step = step, .ranks = 1, .real = "F32"};
    char path[TALLY_PATH_MOST];
    char *text;

    m.run = json_pack("{s:s, s:s, s:o}", "format", "tally run 3", LINEAGE_JOB_KEY, job,
                      "resumes", json_loads(resumes, 0, NULL));
    expect_ok(tally_manifest_print(&m, &text));
    expect_ok(tally_checkpoint_path(path, out, step, ""));
    expect_ok(tally_directory_make(path));
    expect_ok(tally_file_replace(below(path, "manifest.json"), text, strlen(text)));
    free(text);
}

/* Job b has passed over step 3 of job a, and over all of job c. */
static const char *write_branches(const char *a, const char *resumes_a)
{
    const char *out = example_directory();

    for (uint64_t step = 1; step <= 3; step++)
        write_checkpoint(out, step, a, "[]");
    write_checkpoint(out, 4, "c", resumes_a);
    write_checkpoint(out, 5, "b", resumes_a);
    write_checkpoint(out, 6, "b", resumes_a);
    return out;
}

static bool is_set_aside(const char *out, uint64_t step)
{
    char path[TALLY_PATH_MOST];

    expect_ok(tally_checkpoint_path(path, out, step, ".unread"));
    return tally_file_exists(path);
}

Test(retention, other_branches_are_set_aside_instead)
{
    const char *out = write_branches("a", "[\"a:2\"]");

    tally_checkpoint_prune(out, 6, 1);
    expect_steps(out, 1, (uint64_t[]){6});
    for (uint64_t step = 1; step <= 5; step++)
        cr_assert(is_set_aside(out, step) == (step == 3 || step == 4));
    example_remove(out);
}

Test(retention, nothing_goes_for_a_missing_or_an_earlier_checkpoint)
{
    const char *out = write_branches("a", "[\"a:2\"]");

    tally_checkpoint_prune(out, 7, 1);
    tally_checkpoint_remove(out, below(out, "checkpoints/step-000000000006"), 5);
    tally_checkpoint_remove(out, below(out, "checkpoints/step-000000000006"), 6);
    expect_steps(out, 6, (uint64_t[]){6, 5, 4, 3, 2, 1});
    example_remove(out);
}

Test(retention, an_elastic_job_removes_the_steps_that_it_has_repeated)
{
    const char *out = write_branches("100001", "[\"100001:2\"]");

    cr_assert(setenv("TALLY_SUPERVISION", "-1 1048578", 1) == 0); /* 0x100002 */
    tally_checkpoint_prune(out, 6, 1);
    cr_assert(not(is_set_aside(out, 3)));
    cr_assert(is_set_aside(out, 4));
    example_remove(out);
}
