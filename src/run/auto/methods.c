/* methods.c — the methods that --strategy auto chooses from, and the steps that they lose.
 *
 *     factor = 1 + (replicas / 4)^p (S + D log2 H + (L H + 8 tau) / planned steps)
 *
 * H: steps per round, tau of them overlapped.  p is 0.5, and 0.75 for local steps on over 4 replicas.
 * What a larger batch or another optimizer needs is part of the planned steps (run/plan).
 *
 * A few steps cannot show how fast a method converges, so S, D and L are rounded from runs of small
 * models.  `tally bench train --target-loss` counted these steps to a fixed loss:
 *
 *                                         allreduce  sparseloco  vote  powersgd  diloco
 *     an MLP on MNIST, 4 ranks, 5 seeds   240        260         360   300       380
 *     a GPT, 2 ranks, one seed            280        300         340   500       320
 *
 * Asynchronous local SGD needed 1.1 to 1.4 times the steps with 2 or 8 local steps.  Muon's values
 * follow single runs of a GPT on 4 hosts, whose test loss of about 1.8 rose by 0.01 to 0.03 with
 * 4-bit gradients or the vote. */

#include "run/auto/methods.h"

#include <math.h>

#define EXACT "--strategy allreduce"
#define BF16  EXACT " --exchange gather:back=coded --compression bf16"
#define INT8                                                                           \
    EXACT " --exchange gather:back=coded --compression qsgd:levels=127,norm=inf"
#define PREDICTED " --consistency local_sgd:form=predicted"
#define OWNERS    " --exchange gather:form=owner,back=coded"
#define HALF_BITS " --compression bf16"
#define FOUR_BITS " --compression qsgd:norm=inf"

/* clang-format off */
const auto_method auto_methods[AUTO_METHODS] = {
    {"all-reduce", EXACT, .suits_one_host = true, .sends_rows = true},
    {"bf16 gradients", BF16, .sends_rows = true},
    {"Muon", EXACT " --optimizer muon", .sets_muon = true, .suits_one_host = true},
    {"Muon on bf16 gradients", BF16 " --optimizer muon", .sets_muon = true},
    {"8-bit gradients", INT8, 0.02, .sends_rows = true},
    {"Muon on 8-bit gradients", INT8 " --optimizer muon", 0.02, .sets_muon = true},
    {"Muon on 4-bit gradients", EXACT OWNERS FOUR_BITS " --optimizer muon", 0.15, .sets_muon = true},
    {"the majority vote", "--strategy vote", 0.05, .sends_signs = true, .sends_rows = true},
    {"the majority vote", EXACT " --exchange vote", 0.1, .sends_rows = true},
    {"the majority vote with Muon", "--strategy vote --optimizer muon", 0.25, .sets_muon = true, .sends_signs = true},
    {"PowerSGD", "--strategy powersgd", 0.6},
    {"local SGD", EXACT " --mix streaming:fragments=1,merge=carry", 0, 0.08, 8, .is_local = true},
    {"SparseLoCo", "--strategy sparseloco --compression.k 0.125", 0.05, 0.08, 8, .is_local = true},
    {"SparseLoCo", "--strategy sparseloco", 0, 0.1, 16, .is_local = true},
    [AUTO_ROW_SERVER] = {"the row server", "--trainer row_server", .suits_one_host = true,
     .sends_rows = true},
    {"the row server with bf16", "--trainer row_server" HALF_BITS, 0.005, .sends_rows = true},
    [AUTO_FIXED_SERVER] = {"asynchronous local SGD", "--trainer server --consistency local_sgd",
     0.2, 0.02, 8, .is_local = true},
    /* These flags follow those that select the server. */
    [AUTO_SERVER] = {"the parameter server", "", 0.03, .suits_one_host = true},
    {"bf16 pushes", HALF_BITS, 0.035, .sets_codec = true, .sends_rows = true},
    {"4-bit pushes", FOUR_BITS, 0.045, .sets_codec = true},
    {"asynchronous local steps", PREDICTED, 0.08, 0.01, 4, .is_local = true},
    {"local steps and bf16 pushes", PREDICTED HALF_BITS, 0.085, 0.01, 4, .is_local = true, .sets_codec = true},
    {"local steps and 4-bit pushes", PREDICTED FOUR_BITS, 0.095, 0.01, 4, .is_local = true, .sets_codec = true},
};
/* clang-format on */

static const double steps_per_overlap = 8;

double auto_step_factor(const auto_method *m, int replicas, auto_rounds rounds,
                        double steps)
{
    double extra = m->extra_steps;

    if (rounds.every)
        extra += m->steps_per_doubling * log2((double)rounds.every) +
                 (m->rounds_lost * (double)rounds.every +
                  steps_per_overlap * (double)rounds.overlap) /
                     steps;
    return 1 + pow(replicas / 4.0, m->is_local && replicas > 4 ? 0.75 : 0.5) * extra;
}
