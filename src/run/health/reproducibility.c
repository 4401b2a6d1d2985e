/* reproducibility.c — --reproducible: turns the kernels' mode on, and says what it cannot cover. */

#include "run/health/reproducibility.h"

#include "kernels/gemm/gemm.h"
#include "kernels/machine/reproducible.h"
#include "plan/method/auto_options.h"
#include "plan/request/settings.h"
#include "run/elastic/supervision.h"
#include "run/internals.h"
#include "train/common/observer.h"

#include <stdio.h>
#include <string.h>

enum { MAX_TEXT = 2 * TALLY_CHOICE_TEXT_MOST };

/* Words of declarations (tally/option.h). */
static const struct exclusion {
    const char *word, *reason;
} exclusions[] = {
    {"own_objective",    "the program computes the gradients"                   },
    {"balance",          "the shares follow timings (--batch-shares fixes them)"},
    {"native_bf16",      "CPUs round its sums differently (int16 is exact)"     },
    {"native_reduction", "MPI chooses the order of the sum"                     },
};

static const char *describe(const tally_choice *c, const char *reason,
                            char text[MAX_TEXT])
{
    char flag[TALLY_CHOICE_TEXT_MOST];
    tally_choice standard = *c;

    standard.flag[0] = '\0'; /* a rank gets its options under their stored names */
    snprintf(text, MAX_TEXT, "%s: %s", tally_choice_describe(&standard, flag), reason);
    return text;
}

/* The first option that is not covered, with the reason; NULL if all are. */
static const char *find_exclusion(const settings *request, char text[MAX_TEXT])
{
    const tally_selection *s = &request->selection;

    if (!tally_selection_has(s, "synchronous"))
        return describe(tally_selection_option(s, "trainer"),
                        "only the synchronous trainer fixes the order of all sums",
                        text);
    for (size_t i = 0; i < sizeof exclusions / sizeof *exclusions; i++) {
        const char *word = exclusions[i].word;
        const tally_choice *c =
            tally_selection_find(s, NULL, (tally_substring){word, strlen(word)});

        if (c) return describe(c, exclusions[i].reason, text);
    }
    if (auto_is_requested(request) && !request->resume.is_resumed)
        return "--strategy auto: its choice follows timings";
    return NULL;
}

static tally_status refuse(const char *exclusion)
{
    if (!exclusion) return TALLY_OK;
    return TALLY_FAIL(OPTION, "--reproducible does not cover %s", exclusion);
}

tally_status run_check_reproducible(const settings *given)
{
    const setting *flag = tally_settings_winner(given, "reproducible");
    char text[MAX_TEXT];

    if (!given->resolved->reproducible || !flag || flag->origin == TALLY_FROM_MANIFEST)
        return TALLY_OK;
    return refuse(find_exclusion(given, text));
}

tally_status run_open_reproducible(tally_run *run)
{
    char text[MAX_TEXT];

    if (!run->options->reproducible) return TALLY_OK;
    const char *exclusion =
        tally_reproducible_is_supported()
            ? find_exclusion(run->config, text)
            : "this CPU or build: it needs AVX2 or NEON, and float weights";
    const bool is_elastic = supervision_find().launch > 0;

    if (!run->resume && !is_elastic) TALLY_TRY(refuse(exclusion));
    if (exclusion)
        run_warn(run,
                 "the result may depend on the hosts; --reproducible does not cover %s",
                 exclusion);
    if (!exclusion && is_elastic && !run->resume)
        run_say(
            run,
            "--reproducible is on, for the same bits on every CPU; give it to repeat this run without --elastic");
    if (!tally_gemm_reserve_workspace())
        return TALLY_FAIL(MEMORY,
                          "no memory for the workspace of matrix multiplications");
    tally_reproducible_begin();
    run_internals_of(run)->is_reproducible = true;
    return TALLY_OK;
}

void run_close_reproducible(tally_run *run)
{
    if (run->internals && run_internals_of(run)->is_reproducible)
        tally_reproducible_end();
}
