/* peft.h — a LoRA adapter in the folder format of Hugging Face's PEFT. */

#ifndef TALLY_MODEL_TUNING_PEFT_H
#define TALLY_MODEL_TUNING_PEFT_H

#include "model/net.h"
#include "model/tuning/adapter.h"

enum { TALLY_PEFT_NAME_MOST = 3 * TALLY_NAME_MOST };

typedef struct tally_peft {
    const char *dir; /* borrowed, as is base */
    const tally_pretrained *base;
    tally_low_rank config;    /* without its strings; `saved` is "" if the key is set */
    tally_weight_files files; /* owned */
    /* Owned: A and B for each tensor of the base model; NULL where it has no adapter. */
    const tally_array *(*factors)[2];
    const tally_array **saved; /* owned: likewise, the tensors of modules_to_save */
    bool unties;               /* it gives a tied base an output layer of its own */
    bool saves_head;           /* of a tied base */
} tally_peft;

/* Parses an adapter_config.json; path is for error messages.  Returns TALLY_FORMAT, or
 * TALLY_UNSUPPORTED for a key that is not implemented. */
tally_status tally_peft_parse_config(tally_low_rank *config, const char *path,
                                     const char *text, size_t n);

/* Reads a folder and checks that its tensors fit the base model.  Close p also after a
 * failure. */
tally_status tally_peft_open(tally_peft *p, const char *dir,
                             const tally_pretrained *base);
void tally_peft_close(tally_peft *p);

/* peft_targets.c: returns TALLY_MISMATCH if the config leaves out a matrix that has A and B. */
tally_status tally_peft_check_targets(const tally_peft *p);

/* *targets <- patterns that match the adapted matrices; the caller frees them. */
tally_status tally_peft_targets(const tally_peft *p, char **targets);

/* *modules <- patterns that match the adapter's modules_to_save; NULL if it has none. */
tally_status tally_peft_saved(const tally_peft *p, char **modules);

/* *modules <- patterns for the tensors i of a model for which selected[i] is set: names such as
 * q_proj if all blocks are alike, and otherwise those of all modules. */
tally_status tally_peft_name_modules(const tally_pretrained *base, const bool *selected,
                                     char **modules);

/* name <- that of a tensor of modules_to_save in an adapter's file. */
void tally_peft_saved_name(const tally_pretrained_tensor *t,
                           char name[TALLY_PEFT_NAME_MOST]);

/* name <- that of A (factor 0) or B (factor 1) of the matrix t in an adapter's file. */
void tally_peft_tensor_name(const tally_pretrained_tensor *t, size_t factor,
                            char name[TALLY_PEFT_NAME_MOST]);

/* The adapters and saved modules of the network in w <- those of a folder, which must have
 * the same rank, scale and targets. */
tally_status tally_peft_load(const tally_net *net, const char *dir, tally_real *w);

#endif
