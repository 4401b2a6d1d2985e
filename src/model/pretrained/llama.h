/* llama.h — what other architectures share with Llama. */

#ifndef TALLY_MODEL_PRETRAINED_LLAMA_H
#define TALLY_MODEL_PRETRAINED_LLAMA_H

#include "model/pretrained/settings.h"

extern const tally_decoder_part tally_llama_input[], tally_llama_block[],
    tally_llama_output[];

/* clang-format off */
#define TALLY_LLAMA_QKV {"self_attn.q_proj", "attn_q"}, {"self_attn.k_proj", "attn_k"}, \
                        {"self_attn.v_proj", "attn_v"}
#define TALLY_LLAMA_QK_NORMS {"self_attn.q_norm", "attn_q_norm"}, \
                             {"self_attn.k_norm", "attn_k_norm"}
#define TALLY_LLAMA_O {"self_attn.o_proj", "attn_output"}
#define TALLY_LLAMA_MLP {"mlp.gate_proj", "ffn_gate"}, {"mlp.up_proj", "ffn_up"}, \
                        {"mlp.down_proj", "ffn_down"}
/* clang-format on */

/* The sizes, RMSNorm with that default epsilon, separate projections and SwiGLU. */
void tally_llama_read(tally_keys *r, tally_decoder *d, tally_default_sizes absent,
                      double epsilon);

/* Whether d has RMSNorm, separate projections, rotary embeddings and SwiGLU. */
bool tally_is_like_llama(const tally_decoder *d);

/* Its keys as transformers 4 has them; version 5 reads them too. */
json_t *tally_llama_write(const tally_decoder *d);

tally_gguf_model tally_llama_gguf(const tally_decoder *d);

#endif
