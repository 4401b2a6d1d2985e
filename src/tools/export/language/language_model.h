/* language_model.h — a trained language model in the terms of Hugging Face, and its exports. */

#ifndef TALLY_TOOLS_EXPORT_LANGUAGE_LANGUAGE_MODEL_H
#define TALLY_TOOLS_EXPORT_LANGUAGE_LANGUAGE_MODEL_H

#include "data/text/chat.h"
#include "model/pretrained/pretrained.h"
#include "tools/inference/inference.h"

typedef struct language_model {
    tally_inference *m; /* borrowed; gets the warnings */
    const tally_net *net;
    /* Its config and the names of its tensors: net->pretrained, or `described`. */
    const tally_pretrained *hf;
    tally_pretrained described; /* of a model that was trained from scratch */
    const char *chat_template;  /* NULL: none */
    uint32_t end_of_turn;       /* TALLY_NO_TOKEN: it was not trained on chats */
    tally_chat chat;
} language_model;

/* How a tensor is written. */
typedef struct tensor_form {
    tally_stored_type type;
    bool transposed;
    /* In each group of this many rows, row i goes to 2i and row i + half to 2i + 1; 0: no. */
    size_t interleaved;
} tensor_form;

/* ---- language_model.c ---- */

/* Close lm also after a failure.  TALLY_UNSUPPORTED: transformers has no such model. */
tally_status language_model_open(language_model *lm, tally_inference *m);
void language_model_close(language_model *lm);

/* Appends the values of a tensor of lm->hf, with its adapter merged, a block at a time. */
tally_status language_model_write(const language_model *lm,
                                  const tally_pretrained_tensor *t, tensor_form form,
                                  tally_file *f);

static inline size_t tensor_values(const tally_pretrained_tensor *t)
{
    return t->shape[0] * (t->dimensions == 2 ? t->shape[1] : 1);
}

/* ---- the formats: each writes a path that does not exist yet, or an empty folder ---- */

tally_status export_gguf(const language_model *lm, tally_stored_type type,
                         const char *path);
tally_status export_hugging_face(const language_model *lm, tally_stored_type type,
                                 const char *folder);
tally_status export_peft(const language_model *lm, const char *folder);

/* ---- tokenizer_files.c ---- */

/* The tokenizer and the chat template. */
tally_status export_tokenizer(const language_model *lm, const char *folder);

/* Writes folder/name, and takes the reference to json, which may be NULL. */
tally_status export_json(const char *folder, const char *name, json_t *json);

/* *json <- the object in folder/name; an empty one if there is no such file. */
tally_status export_read_json(const char *folder, const char *name, json_t **json);

#endif
