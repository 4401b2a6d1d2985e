/* roberta.c — RoBERTa: BERT's encoder, whose positions are numbered from after the padding token.
 *
 * Liu et al., RoBERTa: A Robustly Optimized BERT Pretraining Approach, 2019, arXiv:1907.11692. */

#include "model/pretrained/classifier/settings.h"

static void read_backbone(tally_keys *r, tally_backbone *b)
{
    tally_read_text_encoder(r, b, 50265);
    b->first_position = 1 + tally_key_integer(r, "pad_token_id", 1, 0, b->context / 2);
    b->context -= b->first_position;
}

static void build(tally_builder *k)
{
    tally_build_embeddings(k, "roberta.embeddings.",
                           "word_embeddings position_embeddings token_type_embeddings");
    tally_build_encoder(k, "roberta.encoder.layer", &tally_bert_block);
    tally_build_in(k, TALLY_IN_HEAD, "classifier.");
    tally_build_dropout(k, k->b.head_dropout);
    tally_build(k, "dense", "linear:out=%zu", k->b.width);
    tally_build(k, "", "tanh");
    tally_build_dropout(k, k->b.head_dropout);
    tally_build(k, "out_proj", "linear:out=%zu", k->b.classes);
}

const tally_architecture tally_architecture_roberta = {
    .model_type = "roberta",
    .class_name = "RobertaForSequenceClassification",
    .blocks = "roberta.encoder.layer",
    .task = TALLY_CLASSIFIES_TEXTS,
    .read_backbone = read_backbone,
    .build = build,
};
