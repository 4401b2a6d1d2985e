/* mixed_derivatives.c — the derivative of a player's gradient by the others' weights.
 *
 *     D v = sum over samples r of A_r (s_r o_r + s_r O_r + S_r o_r) / N
 *
 *     s, S   the player's score function in r, and its sum over the earlier samples of
 *            that episode
 *     o, O   the same for all other players, times v
 *
 * Prajapat, Azizzadenesheli, Liniger, Yue and Anandkumar, Competitive Policy
 * Optimization, 2020, arXiv:2006.10611, section 3: the return from r on depends on the
 * player's action there and on the others' up to there, and vice versa.  Collected by
 * s, that is one weight per sample,
 *
 *     A_r (o_r + O_r) + sum over the samples k after r of A_k o_k
 *
 * The sums end with the episode; in the authors' program they run on into the next. */

#include "train/research/task/rl/policy.h"

/* of->weight <- those weights; `others` holds o for each sample. */
static void weigh(const policy *p, const policy_played *of, double *others)
{
    for (size_t e = 0; e < p->episodes; e++) {
        double before = 0, after = 0;

        for (size_t r = p->first[e]; r < p->first[e + 1]; r++) {
            of->weight[r] = of->advantage[r] * (others[r] + before);
            before += others[r];
        }
        for (size_t r = p->first[e + 1]; r-- > p->first[e];) {
            of->weight[r] += after;
            after += of->advantage[r] * others[r];
        }
    }
}

tally_status policy_mixed(policy *p, const tally_real *v, tally_real *product)
{
    size_t players = p->environment.players;

    for (size_t i = 0; i < players; i++)
        TALLY_TRY(policy_score_products(p, i, v));
    for (size_t i = 0; i < players; i++) {
        for (size_t r = 0; r < p->rows; r++) {
            p->others[r] = 0;
            for (size_t k = 0; k < players; k++)
                if (k != i) p->others[r] += p->of[k].slope[r];
        }
        weigh(p, &p->of[i], p->others);
    }
    return policy_weigh(p, product);
}
