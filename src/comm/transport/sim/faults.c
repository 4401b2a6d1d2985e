/* faults.c — the random delays and the fault of a simulated run.
 *
 * Both depend only on the options and on how many messages a rank has sent, so a run repeats
 * exactly.  sim.c applies them. */

#include "comm/transport/sim/faults.h"

#include "base/text.h"
#include "kernels/random/random.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

static const double default_freeze_seconds = 30;

static const struct {
    const char *prefix, *effect;
} kinds[] = {
    [SIM_STOP] = {"stop@",   "is asked to stop"},
    [SIM_FREEZE] = {"freeze@", "freezes"         },
    [SIM_KILL] = {"kill@",   "is killed"       },
};

static tally_status parse_kind_and_message(const char *text, sim_fault *fault)
{
    for (int kind = SIM_STOP; kind <= SIM_KILL; kind++) {
        const size_t length = strlen(kinds[kind].prefix);

        if (strncmp(text, kinds[kind].prefix, length) != 0) continue;
        fault->kind = (sim_fault_kind)kind;
        if (tally_text_count(text + length, &fault->message) && fault->message > 0)
            return TALLY_OK;
    }
    return TALLY_FAIL(OPTION,
                      "comm sim: fault=%s: expected stop@K, freeze@K or kill@K, where "
                      "K is the number of a message, from 1",
                      text);
}

tally_status sim_fault_parse(const sim *o, sim_fault *fault)
{
    const bool has_seconds = !isnan(o->fault_seconds);

    *fault =
        (sim_fault){.rank = (int)o->fault_rank,
                    .seconds = has_seconds ? o->fault_seconds : default_freeze_seconds};
    if (o->fault) TALLY_TRY(parse_kind_and_message(o->fault, fault));
    if (o->fault_rank && !o->fault)
        return TALLY_FAIL(OPTION,
                          "comm sim: fault_rank needs a fault, such as fault=kill@100");
    if (has_seconds && fault->kind != SIM_FREEZE)
        return TALLY_FAIL(OPTION, "comm sim: fault_seconds needs fault=freeze@K");
    if (o->fault_rank >= o->ranks)
        return TALLY_FAIL(OPTION, "comm sim: fault_rank=%d, but the ranks are 0 to %d",
                          fault->rank, (int)o->ranks - 1);
    return TALLY_OK;
}

static const sim *options_of(const tally_comm *c)
{
    static const sim none;

    return c->ops->about.options == sim_options ? c->options : &none;
}

bool sim_has_fault(const tally_comm *c)
{
    return options_of(c)->fault != NULL;
}

int sim_fault_rank(const tally_comm *c)
{
    return (int)options_of(c)->fault_rank;
}

void sim_fault_announce(const sim_fault *fault)
{
    fprintf(stderr, "simulated fault: rank %d %s at its message %" PRIu64 "\n",
            fault->rank, kinds[fault->kind].effect, fault->message);
}

void sim_fault_warn_unreached(const sim_fault *fault, uint64_t sent)
{
    fprintf(stderr,
            "tally: warning: fault=%s%" PRIu64
            " did not occur: rank %d sent only %" PRIu64
            " messages; choose an earlier message, or a rank that trains\n",
            kinds[fault->kind].prefix, fault->message, fault->rank, sent);
}

static unsigned messages_per_delay(uint64_t seed)
{
    return 2U << seed % 5;
}

/* The delays are powers of 2, from 1 us to 33 ms. */
sim_jitter sim_draw_jitter(uint64_t seed, int rank, uint64_t message)
{
    if (!seed) return (sim_jitter){0};
    const uint64_t r = tally_random(seed, TALLY_FOR_TESTS, (uint64_t)rank, message);
    const double seconds = ldexp(1e-6, (int)(r >> 32 & 15));

    if (r % messages_per_delay(seed) != 0) return (sim_jitter){0};
    return r >> 63 ? (sim_jitter){.rank = seconds} : (sim_jitter){.link = seconds};
}

void sim_print_jitter(FILE *to, const tally_comm *c)
{
    const uint64_t seed = options_of(c)->seed;

    if (seed)
        fprintf(to,
                "simulated delays: seed=%" PRIu64 " of --comm delays one message in %u "
                "by up to 33 ms, which all times include\n",
                seed, messages_per_delay(seed));
}
