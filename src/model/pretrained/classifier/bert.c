/* bert.c — BERT, and models with its architecture such as MiniLM.
 *
 *     z = W tanh(pooler(encoder(tokens)[0]))
 *
 * Devlin et al., BERT: Pre-training of Deep Bidirectional Transformers for Language
 * Understanding, 2018, arXiv:1810.04805.  The pooler counts as part of the head. */

#include "model/pretrained/classifier/settings.h"

const tally_encoder_modules tally_bert_block = {
    .attention =
        "attention.self.query attention.self.key attention.self.value attention.output.dense",
    .attention_norm = "attention.output.LayerNorm",
    .up = "intermediate.dense",
    .down = "output.dense",
    .feed_forward_norm = "output.LayerNorm",
};

static void read_backbone(tally_keys *r, tally_backbone *b)
{
    tally_read_text_encoder(r, b, 30522);
}

static void build(tally_builder *k)
{
    tally_build_embeddings(k, "bert.embeddings.",
                           "word_embeddings position_embeddings token_type_embeddings");
    tally_build_encoder(k, "bert.encoder.layer", &tally_bert_block);
    tally_build_in(k, TALLY_IN_HEAD, "%s", "");
    tally_build(k, "bert.pooler.dense", "linear:out=%zu", k->b.width);
    tally_build(k, "", "tanh");
    tally_build_dropout(k, k->b.head_dropout);
    tally_build(k, "classifier", "linear:out=%zu", k->b.classes);
}

const tally_architecture tally_architecture_bert = {
    .model_type = "bert",
    .class_name = "BertForSequenceClassification",
    .blocks = "bert.encoder.layer",
    .task = TALLY_CLASSIFIES_TEXTS,
    .read_backbone = read_backbone,
    .build = build,
};
