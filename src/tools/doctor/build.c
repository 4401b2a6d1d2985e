/* build.c — how this program was compiled, and whether all ranks run the same one. */

#include "tally/tally.h"

#include "kernels/machine/isa.h"
#include "run/health/identity.h"
#include "tools/doctor/doctor.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

typedef struct record {
    char differs[512]; /* who runs another program than rank 0; the same on all ranks */
    char program[256]; /* where it is */
    tally_isa used, best;
} record;

static tally_status look(const doctor *d, void *mine)
{
    record *r = mine;

    if (readlink("/proc/self/exe", r->program, sizeof r->program - 1) < 0)
        snprintf(r->program, sizeof r->program, "tally");
    r->used = tally_isa_used();
    r->best = tally_isa_best();
    tally_status status = tally_identity_check_program(d->comm);
    if (status != TALLY_MISMATCH) return status;
    snprintf(r->differs, sizeof r->differs, "%s", tally_error_sentence());
    return TALLY_OK;
}

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool sanitized = true;
#else
static const bool sanitized = false;
#endif

static void judge_compiler(doctor *d, const record *r)
{
#ifdef NDEBUG
    const char *asserts = "asserts off";
#else
    const char *asserts = "asserts on";
#endif
#ifdef __OPTIMIZE__
    bool slow = sanitized;
#else
    bool slow = true;
#endif

    if (slow)
        doctor_say(d, DOCTOR_WARNING,
                   "cmake --preset release && cmake --build --preset release",
                   "tally " TALLY_VERSION " was built %s and runs several times slower",
                   sanitized ? "with sanitizers" : "without optimization");
    else
        doctor_say(d, DOCTOR_OK, NULL,
                   "tally " TALLY_VERSION ", %s, optimized, %s, %s kernels",
                   sizeof(tally_real) == 8 ? "double" : "float", asserts,
                   tally_isa_name(r->used));
}

static void judge(doctor *d, const void *all)
{
    const record *r = all;

    judge_compiler(d, r);
    if (r->differs[0])
        doctor_say(
            d, DOCTOR_WRONG,
            cli_format(&d->texts, "copy %s and its libtally to every host", r->program),
            "%s", r->differs);
    for (int i = 0; i < d->comm->size; i++) {
        if (r[i].used < r[i].best) {
            doctor_say(
                d, DOCTOR_WARNING, "unset TALLY_ISA",
                "%s uses %s kernels because of TALLY_ISA, but its CPU supports %s",
                doctor_who(d, i), tally_isa_name(r[i].used), tally_isa_name(r[i].best));
            return;
        }
        if (r[i].best != r[0].best) {
            const char *fix = cli_format(
                &d->texts, "exclude that host, or export TALLY_ISA=%s",
                tally_isa_name(r[i].best < r[0].best ? r[i].best : r[0].best));
            doctor_say(
                d, DOCTOR_WARNING, fix,
                "%s supports %s, rank 0 %s: the faster rank waits for the slower",
                doctor_who(d, i), tally_isa_name(r[i].best), tally_isa_name(r[0].best));
            return;
        }
    }
}

const doctor_check tally_check_build = {
    "build", "build type and instruction set; whether all ranks run the same build",
    sizeof(record), look, judge};
