/* methods.c — the methods that --strategy auto chooses from, and the steps that they lose.
 *
 *     factor = 1 + (replicas / 4)^p (S + D log2 H + (L H + 8 tau) / planned steps)
 *
 * H: steps per round, tau of them overlapped.  p is 0.5, and 0.75 for local steps on over 4 replicas.
 * What a larger batch or another optimizer needs is part of the planned steps (plan/recipe).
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

#include "plan/cost/methods.h"

#include <math.h>

#define EXACT     .strategy = "allreduce"
#define CODED     EXACT, .exchange = "gather:back=coded"
#define MUON      .optimizer = "muon"
#define PREDICTED .consistency = "local_sgd:form=predicted"
#define BF16      .compression = "bf16"
#define INT8      .compression = "qsgd:levels=127,norm=inf"
#define INT4      .compression = "qsgd:norm=inf"

/* clang-format off */
const auto_method auto_methods[AUTO_METHODS] = {
    {"all-reduce", {EXACT}, .suits_one_host = true, .sends_rows = true},
    {"bf16 gradients", {CODED, BF16}, .sends_rows = true},
    {"Muon", {EXACT, MUON}, .suits_one_host = true},
    {"Muon on bf16 gradients", {CODED, BF16, MUON}},
    {"8-bit gradients", {CODED, INT8}, 0.02, .sends_rows = true},
    {"Muon on 8-bit gradients", {CODED, INT8, MUON}, 0.02},
    {"Muon on 4-bit gradients", {EXACT, .exchange = "gather:form=owner,back=coded", INT4, MUON}, 0.15},
    {"the majority vote", {.strategy = "vote"}, 0.05, .sends_signs = true, .is_coarse = true, .sends_rows = true},
    {"the majority vote", {EXACT, .exchange = "vote"}, 0.1, .is_coarse = true, .sends_rows = true},
    {"the majority vote with Muon", {.strategy = "vote", MUON}, 0.25, .sends_signs = true, .is_coarse = true},
    {"PowerSGD", {.strategy = "powersgd"}, 0.6, .is_coarse = true},
    {"local SGD", {EXACT, .mix = "streaming:fragments=1,merge=carry"}, 0, 0.08, 8, .is_local = true},
    {"SparseLoCo", {.strategy = "sparseloco", .density = "0.125"}, 0.05, 0.08, 8, .is_local = true},
    {"SparseLoCo", {.strategy = "sparseloco"}, 0, 0.1, 16, .is_local = true},
    [AUTO_ROW_SERVER] = {"the row server", {.trainer = "row_server"}, .suits_one_host = true, .sends_rows = true},
    {"the row server with bf16", {.trainer = "row_server", BF16}, 0.005, .sends_rows = true},
    [AUTO_FIXED_SERVER] = {"asynchronous local SGD", {.trainer = "server", .consistency = "local_sgd"},
     0.2, 0.02, 8, .is_local = true},
    /* auto_candidate selects the server for these. */
    [AUTO_SERVER] = {"the parameter server", {0}, 0.03, .suits_one_host = true},
    {"bf16 pushes", {BF16}, 0.035, .sends_rows = true},
    {"4-bit pushes", {INT4}, 0.045},
    {"asynchronous local steps", {PREDICTED}, 0.08, 0.01, 4, .is_local = true},
    {"local steps and bf16 pushes", {PREDICTED, BF16}, 0.085, 0.01, 4, .is_local = true},
    {"local steps and 4-bit pushes", {PREDICTED, INT4}, 0.095, 0.01, 4, .is_local = true},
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
