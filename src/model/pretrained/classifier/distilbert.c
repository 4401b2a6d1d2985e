/* distilbert.c — DistilBERT: half of BERT's blocks, without segments.
 *
 * Sanh et al., DistilBERT, a distilled version of BERT, 2019, arXiv:1910.01108. */

#include "model/pretrained/classifier/settings.h"

static const tally_encoder_modules block = {
    .attention = "attention.q_lin attention.k_lin attention.v_lin attention.out_lin",
    .attention_norm = "sa_layer_norm",
    .up = "ffn.lin1",
    .down = "ffn.lin2",
    .feed_forward_norm = "output_layer_norm",
    .omits_attention_dropout = true,
};

static void read_backbone(tally_keys *r, tally_backbone *b)
{
    b->vocabulary = tally_key_size(r, "vocab_size", 30522);
    b->context = tally_key_integer(r, "max_position_embeddings", 512, 8, 65536);
    b->layers = tally_key_integer(r, "n_layers", 6, 1, TALLY_DECODER_LAYERS_MOST);
    b->width = tally_key_size(r, "dim", 768);
    b->heads = tally_key_integer(r, "n_heads", 12, 1, TALLY_MAX_HEADS);
    b->hidden = tally_key_size(r, "hidden_dim", 3072);
    b->epsilon = 1e-12;
    b->activation = tally_read_activation(r, "activation", "gelu");
    b->dropout = tally_key_rate(r, "dropout", 0.1);
    b->head_dropout = tally_key_rate(r, "seq_classif_dropout", 0.2);
    if (b->width % b->heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, "n_heads", "it must divide dim");
}

static void build(tally_builder *k)
{
    tally_build_embeddings(k, "distilbert.embeddings.",
                           "word_embeddings position_embeddings");
    tally_build_encoder(k, "distilbert.transformer.layer", &block);
    tally_build_in(k, TALLY_IN_HEAD, "%s", "");
    tally_build(k, "pre_classifier", "linear:out=%zu", k->b.width);
    tally_build(k, "", "relu");
    tally_build_dropout(k, k->b.head_dropout);
    tally_build(k, "classifier", "linear:out=%zu", k->b.classes);
}

const tally_architecture tally_architecture_distilbert = {
    .model_type = "distilbert",
    .class_name = "DistilBertForSequenceClassification",
    .blocks = "distilbert.transformer.layer",
    .task = TALLY_CLASSIFIES_TEXTS,
    .read_backbone = read_backbone,
    .build = build,
};
