/* settings.h — readers of the keys that several classifiers have. */

#ifndef TALLY_MODEL_PRETRAINED_CLASSIFIER_SETTINGS_H
#define TALLY_MODEL_PRETRAINED_CLASSIFIER_SETTINGS_H

#include "model/pretrained/settings.h"

/* The blocks, by the keys and with the defaults of BERT. */
void tally_read_encoder(tally_keys *r, tally_backbone *b, double dropout);

/* Reads the blocks by the keys of BERT, and also the embeddings and the dropout of the head. */
void tally_read_text_encoder(tally_keys *r, tally_backbone *b, size_t vocabulary);

/* num_channels or in_chans: 1 or 3. */
size_t tally_read_channels(tally_keys *r, const char *key);

/* The outputs of the model's head if it is of this class and picks one label; otherwise 0. */
size_t tally_read_classes(tally_keys *r, const char *class_name);

/* ---- preprocessing.c ---- */

/* Reads the preprocessing from a preprocessor_config.json.  *p has the defaults of the
 * architecture. */
void tally_read_image_processor(tally_keys *r, tally_preprocessing *p);

/* Reads the preprocessing from the object pretrained_cfg of timm. */
void tally_read_timm_preprocessing(tally_keys *r, tally_preprocessing *p);

#endif
