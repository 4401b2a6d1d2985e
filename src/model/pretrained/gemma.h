/* gemma.h — what the generations of Gemma share. */

#ifndef TALLY_MODEL_PRETRAINED_GEMMA_H
#define TALLY_MODEL_PRETRAINED_GEMMA_H

#include "model/pretrained/llama.h"

/* All but RoPE and soft-capping.  By default every period-th layer has no window. */
void tally_gemma_read(tally_keys *r, tally_decoder *d, size_t vocabulary,
                      size_t context, size_t period);

/* The GGUF description that the Gemma models share, with three keys.  llama.cpp knows the 27B
 * model, whose scores it scales differently, by its number of layers. */
tally_gguf_model tally_gemma_gguf(const tally_decoder *d, const char *architecture,
                                  size_t layers_of_27b);

#endif
