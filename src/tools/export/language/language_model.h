/* language_model.h — a trained language model or classifier in the terms of Hugging Face, and its exports. */

#ifndef TALLY_TOOLS_EXPORT_LANGUAGE_LANGUAGE_MODEL_H
#define TALLY_TOOLS_EXPORT_LANGUAGE_LANGUAGE_MODEL_H

#include "model/pretrained/pretrained.h"
#include "tools/export/language/chat.h"

typedef struct language_model {
    tally_inference *m; /* borrowed; gets the warnings */
    const tally_net *net;
    /* Its config and the names of its tensors: net->pretrained, or `described`. */
    const tally_pretrained *hf;
    tally_pretrained described; /* of a model that was trained from scratch */
    export_chat chat;
} language_model;

/* How a tensor is written. */
typedef struct tensor_form {
    tally_stored_type type;
    bool transposed;
    /* Groups of outer × inner × run rows are written as inner × outer × run; 0: as they are. */
    size_t outer, inner, run;
    double shift, factor; /* of the values, in this order; a factor of 0 is 1 */
} tensor_form;

/* ---- language_model.c ---- */

/* Close lm also after a failure.  TALLY_UNSUPPORTED: transformers has no such model. */
tally_status language_model_open(language_model *lm, tally_inference *m);
void language_model_close(language_model *lm);

/* Appends the values of a tensor of lm->hf, with its adapter merged, a block at a time. */
tally_status language_model_write(const language_model *lm,
                                  const tally_pretrained_tensor *t, tensor_form form,
                                  tally_file *f);

/* ---- the formats: each writes a path that does not exist yet, or an empty folder ---- */

tally_status export_gguf(const language_model *lm, tally_stored_type type,
                         const char *path);
tally_status export_hugging_face(const language_model *lm, tally_stored_type type,
                                 const char *folder);
tally_status export_peft(const language_model *lm, const char *folder);

/* classifier.c: changes the model's config, and writes the files of its preprocessing. */
tally_status export_classifier_files(const language_model *lm, json_t *config,
                                     const char *folder);

/* ---- tokenizer_files.c ---- */

/* The tokenizer and the chat templates. */
tally_status export_tokenizer(const language_model *lm, const char *folder);

/* Writes folder/name, and takes the reference to json, which may be NULL. */
tally_status export_json(const char *folder, const char *name, json_t *json);

/* *json <- the object in folder/name; an empty one if there is no such file. */
tally_status export_read_json(const char *folder, const char *name, json_t **json);

#endif
