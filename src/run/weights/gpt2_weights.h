/* gpt2_weights.h — the tensors of GPT-2, as nanoGPT and Hugging Face save them. */

#ifndef TALLY_RUN_WEIGHTS_GPT2_WEIGHTS_H
#define TALLY_RUN_WEIGHTS_GPT2_WEIGHTS_H

#include "run/weights/state_dict.h"
#include "run/weights/torch.h"

/* If d has GPT-2's names, gives each tensor the alias that it has in the model `transformer`.
 * *transposed <- whether the matrices are Hugging Face's, which are marked as such. */
tally_status tally_gpt2_rename(tally_state_dict *d, const tally_torch_model *m,
                               bool *transposed);

/* Compares what the shapes of Hugging Face's tensors do not tell, such as the activation
 * function, with the config.json beside path: TALLY_MISMATCH names what differs.  Without
 * that file *warning <- what could not be checked and is likely to differ, or stays. */
tally_status tally_gpt2_check(const char *path, const tally_torch_model *m,
                              const char **warning);

#endif
