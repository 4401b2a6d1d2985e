/* dpo.c — the table of direct preference optimization, whose equations are in dpo.h.
 *
 * It scores single tokens by their cross-entropy.  pairs.c sums those over each answer,
 * and run/setup/reference.c computes the reference. */

#include "model/loss/dpo.h"

#include "model/loss/cross_entropy.h"
#include "model/loss/loss.h"

static const tally_option options[] = {
    TALLY_OPTION(
        REAL, dpo, beta, "0.1", "(0, inf)",
        "scale of the margin; a larger one keeps the model nearer to the reference"),
    TALLY_END,
};

static void score(const tally_loss *l, const tally_real *z, const int32_t *label,
                  size_t batch, size_t classes, double weight, tally_real *dz,
                  tally_score *total)
{
    const tally_loss plain = {&tally_loss_cross_entropy, &(cross_entropy){0}};

    (void)l;
    plain.ops->score(&plain, z, label, batch, classes, weight, dz, total);
}

static tally_node *define(const tally_loss *l, tally_graph *g, tally_node *z,
                          tally_node *target)
{
    const tally_loss plain = {&tally_loss_cross_entropy, &(cross_entropy){0}};

    (void)l;
    return plain.ops->define(&plain, g, z, target);
}

const tally_loss_ops tally_loss_dpo = {
    .about =
        {.name = "dpo",
                .brief = "direct preference optimization on chosen and rejected answers",
                .paper = "Rafailov et al. 2023, arXiv:2305.18290",
                .options = options,
                .options_size = sizeof(dpo),
                .brings =
             "provides pair_loss\n"
             "if adapter implies adamw.rate=5e-5 vote_adamw.rate=5e-5 signum.rate=5e-5\n"
             "if pretrained_weights implies adamw.rate=1e-6 vote_adamw.rate=1e-6 signum.rate=1e-6\n"
             "needs sequences: the data must be preference pairs, with the keys "
             "chosen and rejected\n"
             "rejects estimator hessian_probe hessian_steps: the loss of a pair has "
             "only its gradient by backpropagation"},
    .score = score,
    .define = define,
};
