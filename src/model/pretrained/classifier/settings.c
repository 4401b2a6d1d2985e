/* settings.c — readers of the keys that several classifiers have. */

#include "model/pretrained/classifier/settings.h"

#include <string.h>

void tally_read_encoder(tally_keys *r, tally_backbone *b, double dropout)
{
    b->layers =
        tally_key_integer(r, "num_hidden_layers", 12, 1, TALLY_DECODER_LAYERS_MOST);
    b->width = tally_key_size(r, "hidden_size", 768);
    b->heads = tally_key_integer(r, "num_attention_heads", 12, 1, TALLY_MAX_HEADS);
    b->hidden = tally_key_size(r, "intermediate_size", 3072);
    b->epsilon = tally_key_positive(r, "layer_norm_eps", 1e-12);
    b->activation = tally_read_activation(r, "hidden_act", "gelu");
    b->dropout = tally_key_rate(r, "hidden_dropout_prob", dropout);
    if (b->width % b->heads != 0)
        tally_key_refuse(r, TALLY_FORMAT, "num_attention_heads",
                         "it must divide hidden_size");
}

void tally_read_text_encoder(tally_keys *r, tally_backbone *b, size_t vocabulary)
{
    tally_read_encoder(r, b, 0.1);
    b->vocabulary = tally_key_size(r, "vocab_size", vocabulary);
    b->context = tally_key_integer(r, "max_position_embeddings", 512, 8, 65536);
    b->segments = tally_key_integer(r, "type_vocab_size", 2, 1, 65536);
    b->head_dropout = tally_key_rate(r, "classifier_dropout", b->dropout);
    if (strcmp(tally_key_word(r, "position_embedding_type", "absolute"), "absolute") !=
        0)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "position_embedding_type",
                         "Tally supports absolute");
    if (tally_key_flag(r, "is_decoder", false))
        tally_key_refuse(r, TALLY_UNSUPPORTED, "is_decoder",
                         "Tally runs this model as an encoder");
}

size_t tally_read_channels(tally_keys *r, const char *key)
{
    const size_t channels =
        tally_key_integer(r, key, TALLY_MAX_COLORS, 1, TALLY_MAX_COLORS);

    if (channels == 2) tally_key_refuse(r, TALLY_UNSUPPORTED, key, "expected 1 or 3");
    return channels;
}

size_t tally_read_classes(tally_keys *r, const char *class_name)
{
    const char *own =
        json_string_value(json_array_get(tally_key_value(r, "architectures"), 0));
    const size_t names = json_object_size(tally_key_value(r, "id2label"));

    if (!own || strcmp(own, class_name) != 0 ||
        strcmp(tally_key_word(r, "problem_type", ""), "multi_label_classification") ==
            0)
        return 0;
    return names ? names : tally_key_integer(r, "num_labels", 2, 0, TALLY_MAX_CLASSES);
}
