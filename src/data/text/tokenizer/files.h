/* files.h — copies the tokenizer of a model's folder. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_FILES_H
#define TALLY_DATA_TEXT_TOKENIZER_FILES_H

#include "tally/status.h"

/* Holds NAME.jinja for each chat template but the default one. */
#define TALLY_TEMPLATE_FOLDER "additional_chat_templates"

/* Copies the tokenizer's files and chat templates that the folder has.  Returns TALLY_FILE. */
tally_status tally_tokenizer_files_copy(const char *from, const char *to);

/* Calls `visit` for each named template in TALLY_TEMPLATE_FOLDER, in the order of the names. */
typedef tally_status tally_template_visitor(void *context, const char *name,
                                            const char *path);
tally_status tally_template_files_visit(const char *folder,
                                        tally_template_visitor *visit, void *context);

#endif
