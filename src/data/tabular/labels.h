/* labels.h — the distinct labels of a training file, and the class of each. */

#ifndef TALLY_DATA_LABELS_H
#define TALLY_DATA_LABELS_H

#include "base/strbuf.h"
#include "data/io/decimal.h"

#include <stdbool.h>
#include <stdint.h>

typedef struct tally_label {
    double number; /* unless it is a word */
    char *text;    /* owned; as it was typed; NULL: an integer in its usual spelling */
    bool is_word;  /* it is compared by its text */
    int32_t id;    /* in the order of arrival; once closed, the class */
    size_t rows;   /* counted by the caller of tally_labels_check */
} tally_label;

typedef struct tally_labels {
    tally_label *at; /* owned; sorted: numbers by value, then words by their bytes */
    size_t count, room;
    size_t most;   /* more distinct labels are refused */
    bool words;    /* labels may be words */
    bool reals;    /* numbers that are not whole are words */
    bool as_typed; /* 007 is a word, and a number keeps its first spelling */
    bool closed;   /* no label may be added */
} tally_labels;

/* *id <- that of the label `text`, which is added unless l is closed.  Numbers must be
 * whole; 1, +1 and 1.0 are one label.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_labels_take(tally_labels *l, tally_place place, const char *text,
                               int32_t *id);

/* The same for an integer up to 2^53, in a set that is neither closed nor full. */
tally_status tally_labels_take_integer(tally_labels *l, double number, int32_t *id);

/* Ends the training set: ids become classes, their places in the sorted order, in
 * label[0..n) as well.  Returns TALLY_MEMORY. */
tally_status tally_labels_end(tally_labels *l, int32_t *label, size_t n);

/* The class of a word in a closed set, in any letter case or with other leading zeros
 * when just one fits; -1: it is
 * none of them. */
int32_t tally_labels_find(const tally_labels *l, const char *text);

/* The same by a binary search alone, for a large set. */
int32_t tally_labels_find_exact(const tally_labels *l, const char *text);

/* The label of a class as text, without a sign of its own. */
void tally_labels_name(const tally_labels *l, size_t class, char text[TALLY_WORD_MOST]);

/* Appends a label of a stored set, in its order; text NULL: the number.  Returns
 * TALLY_MEMORY. */
tally_status tally_labels_restore(tally_labels *l, const char *text, double number);

/* Adds `more` to the count of a label.  rows: uint64_t, by id.  Returns TALLY_MEMORY. */
tally_status tally_labels_count(tally_strbuf *rows, int32_t id, uint64_t more);

/* Appends the labels in sorted order, each with its count in `rows`, or else with 0. */
void tally_labels_pack(const tally_labels *l, const tally_strbuf *rows,
                       tally_strbuf *to);

/* Takes and counts the packed labels at the start of *from, and moves past them. */
tally_status tally_labels_unpack(tally_labels *l, tally_strbuf *rows,
                                 tally_passage *from);

void tally_labels_close(tally_labels *l);

#endif
