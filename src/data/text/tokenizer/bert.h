/* bert.h — BERT's normalizer and pre-tokenizer, and WordPiece. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_BERT_H
#define TALLY_DATA_TEXT_TOKENIZER_BERT_H

#include "data/text/bpe.h"
#include "data/text/lexicon.h"

typedef enum tally_bert_rewrite {
    TALLY_BERT_CLEAN, /* removes control characters, and makes white space a blank */
    TALLY_BERT_IDEOGRAPHS,  /* puts blanks around each Chinese character */
    TALLY_BERT_STRIP_MARKS, /* removes accents, after NFD */
    TALLY_BERT_LOWERCASE
} tally_bert_rewrite;

/* Appends the rewritten text. */
void tally_bert_normalize(tally_bert_rewrite how, tally_passage text, tally_strbuf *to);

/* Takes the next word or punctuation mark off *text; it is empty after the last. */
tally_passage tally_bert_next_word(tally_passage *text);

typedef struct tally_word_piece {
    char prefix[16]; /* of a piece that continues a word */
    /* max_characters: the limit for a word that is not unknown; 0: the model is no WordPiece. */
    size_t max_characters;
} tally_word_piece;

/* Appends the pieces of a word to `to`, which has space for one per byte.  Returns false, with
 * some appended, if the vocabulary cannot spell it. */
bool tally_word_piece_split(const tally_word_piece *w, const tally_lexicon *vocabulary,
                            tally_passage word, tally_strbuf *scratch,
                            tally_bpe_workspace *to);

#endif
