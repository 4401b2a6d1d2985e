/* lora.c — low-rank adaptation: each target matrix W is frozen and gets a trained update.
 *
 *     y = W x + s B A dropout(x)        A: rank × in,  B: out × rank
 *     s = alpha / rank,  or with rslora  alpha / sqrt(rank)
 *
 * A starts uniform in ±1/sqrt(in) and B at 0, as in PEFT.  Hu et al., LoRA: Low-Rank
 * Adaptation of Large Language Models, 2021, arXiv:2106.09685, section 4.1; Kalajdzievski,
 * A Rank Stabilization Scaling Factor for Fine-Tuning with LoRA, 2023, arXiv:2312.03732.
 *
 * While B is 0 the gradient of A is exactly 0, so a vote abstains on zeros. */

#include "model/tuning/adapter.h"
#include "model/tuning/peft.h"

#include <math.h>
#include <string.h>

typedef struct lora {
    uint64_t rank;
    double alpha, dropout;
    bool rslora, untie;
    char *targets, *init, *modules_to_save;
} lora;

enum { DEFAULT_RANK = 8 };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, lora, rank, "0", "[0, 4096]",
                 "rank of the update; 0: that of init, or 8"),
    TALLY_OPTION(
        REAL, lora, alpha, NULL, "(0, inf)",
        "the update is scaled by alpha / rank; default: that of init, or twice "
        "the rank"),
    TALLY_OPTION(TEXT, lora, targets, NULL, NULL,
                 "matrices to adapt, such as q_proj+v_proj; default: those of init, or "
                 "all in the transformer blocks"),
    TALLY_OPTION(
        REAL, lora, dropout, NULL, "[0, 1)",
        "dropout probability on the input of the update; default: that of init, or 0"),
    TALLY_OPTION(FLAG, lora, rslora, "false", NULL,
                 "scale by alpha / sqrt(rank), as rank-stabilized LoRA does"),
    TALLY_OPTION(TEXT, lora, init, NULL, NULL,
                 "a PEFT adapter folder with the initial weights"),
    TALLY_OPTION(TEXT, lora, modules_to_save, NULL, NULL,
                 "modules to train in full beside the adapter, such as "
                 "embed_tokens+lm_head; default: those of init"),
    TALLY_OPTION(
        FLAG, lora, untie, "false", NULL,
        "train a tied embedding and output layer as two matrices, as PEFT does "
        "by default"),
    TALLY_END,
};

static tally_status take_peft_options(lora *o, const tally_pretrained *base)
{
    tally_peft peft;
    tally_status status = tally_peft_open(&peft, o->init, base);

    if (!status && !o->targets) status = tally_peft_targets(&peft, &o->targets);
    if (!status && !o->modules_to_save)
        status = tally_peft_saved(&peft, &o->modules_to_save);
    o->untie = o->untie || peft.unties;
    if (!o->rank) o->rank = peft.config.rank;
    if (isnan(o->alpha)) o->alpha = peft.config.alpha;
    if (isnan(o->dropout)) o->dropout = peft.config.dropout;
    o->rslora = o->rslora || peft.config.stabilized;
    tally_peft_close(&peft);
    return status;
}

static tally_status configure(void *chosen, const tally_pretrained *base,
                              tally_low_rank *to)
{
    lora *o = chosen;

    if (o->init && (!o->rank || isnan(o->alpha) || isnan(o->dropout) || !o->targets))
        TALLY_TRY(take_peft_options(o, base));
    if (o->untie && !o->modules_to_save)
        return TALLY_FAIL(
            OPTION,
            "adapter lora: untie needs modules_to_save, such as embed_tokens+lm_head");
    if (!o->rank) o->rank = DEFAULT_RANK;
    if (isnan(o->alpha)) o->alpha = 2 * (double)o->rank;
    if (isnan(o->dropout)) o->dropout = 0;
    if (!o->targets) o->targets = strdup("all");
    if (!o->targets) return TALLY_FAIL(MEMORY, "no memory for the options of lora");
    const double rank = (double)o->rank;

    *to = (tally_low_rank){.rank = (size_t)o->rank,
                           .alpha = o->alpha,
                           .scale = o->alpha / (o->rslora ? sqrt(rank) : rank),
                           .dropout = o->dropout,
                           .stabilized = o->rslora,
                           .targets = o->targets,
                           .init = o->init,
                           .saved = o->modules_to_save,
                           .unties = o->untie};
    return TALLY_OK;
}

const tally_adapter_ops tally_adapter_lora = {
    .about = {.name = "lora",
              .brief = "LoRA: trains a low-rank update of each frozen matrix",
              .paper = "Hu et al. 2021, arXiv:2106.09685",
              .options = options,
              .options_size = sizeof(lora),
              .brings =
                  "rate=0.0004 sgd.rate=0.1 momentum.rate=0.01 nesterov.rate=0.01\n"
                  "vote.zero=skip vote.tie=zero\n"
                  "needs pretrained: an adapter is added to a Hugging Face model "
                  "(tally export --format hf makes one of a trained transformer)"},
    .configure = configure,
};
