/* split_words.h — the split that a word of a path names. */

#ifndef TALLY_DATA_FILES_SPLIT_WORDS_H
#define TALLY_DATA_FILES_SPLIT_WORDS_H

#include <stddef.h>

/* Extends tally_split. */
typedef enum tally_named_split {
    TRAIN,
    VALIDATION,
    TEST,
    EVALUATION, /* the validation set if only the test set has another name; otherwise the test set */
    UNNAMED,
    UNUSED
} tally_named_split;

/* The split that a word names, in any letter case and with any ending: train, TestSet. */
tally_named_split tally_split_of_word(const char *word, size_t length);

/* Whether a word is such an ending, or empty. */
bool tally_split_is_ending(const char *word, size_t length);

/* The split of a path, by the last word that names one.  whole_names: a word is all of a
 * folder's or a file's name. */
tally_named_split tally_split_of_path(const char *path, bool whole_names);

/* Whether only an inner word of the file's name names its split, as in ab_test_orders.csv. */
bool tally_split_word_is_inner(const char *path);

/* The length of the path up to the end of its last folder that has the name of a split; 0: none has. */
int tally_split_folder_length(const char *path);

#endif
