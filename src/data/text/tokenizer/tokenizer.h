/* tokenizer.h — what a BPE tokenizer has besides its tokens and merges. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_TOKENIZER_H
#define TALLY_DATA_TEXT_TOKENIZER_TOKENIZER_H

#include "data/text/lexicon.h"
#include "data/text/tokenizer/steps.h"

enum { TALLY_ADDED_BYTES_MOST = 255 };

/* The flags of a token. */
enum {
    TALLY_IS_ADDED = 1, /* found in a text before BPE */
    TALLY_IS_SPECIAL = 2,
    TALLY_IS_NORMALIZED = 4, /* found after the normalizers */
    TALLY_STRIPS_LEFT = 8,   /* takes the white space beside it */
    TALLY_STRIPS_RIGHT = 16,
    TALLY_IS_BYTE = 32
};

/* Added tokens, indexed for a search at every byte of a text. */
typedef struct tally_added {
    tally_lexicon words;
    bool starts[256], has_length[TALLY_ADDED_BYTES_MOST + 1];
} tally_added;

/* How a pair of texts is joined, between the tokens that surround one text. */
typedef struct tally_pair_template {
    /* separators: copies of the end token between them; 0: it has another form. */
    size_t separators;
    bool has_segments; /* the second text has the token type 1 */
} tally_pair_template;

/* All owned. */
typedef struct tally_tokenizer {
    tally_text_steps steps;
    tally_lexicon spellings; /* the vocabulary of BPE, as its file spells it */
    tally_added added[2];    /* found before and after the normalizers */
    tally_strbuf flags;      /* a byte for each token */
    bool byte_fallback, fuse_unknown, ignore_merges;
    tally_word_piece word_piece; /* in place of merges */
    tally_pair_template pair;
    uint64_t hash;      /* of tokenizer.json */
    json_t *settings;   /* see settings.h; may be NULL */
    json_t *definition; /* tokenizer.json, if a run stores it and not its path */
    bool is_published;  /* read from tokenizer.json */
    bool truncates_left;
    bool is_revised; /* its folder no longer has the settings that a run recorded */
} tally_tokenizer;

/* False for those of tally_tokenizer_settings_read_basic. */
static inline bool tally_settings_are_complete(const json_t *settings)
{
    return json_is_true(json_object_get(settings, "complete"));
}

static inline unsigned tally_tokenizer_flags(const tally_tokenizer *k, uint32_t token)
{
    return k && token < k->flags.n ? ((const uint8_t *)k->flags.at)[token] : 0;
}

static inline bool tally_tokenizer_has_step(const tally_tokenizer *k,
                                            tally_step_kind kind)
{
    for (size_t i = 0; k && i < k->steps.count; i++)
        if (k->steps.at[i].kind == kind) return true;
    return false;
}

/* Sets the flags of a token.  Returns TALLY_MEMORY. */
tally_status tally_tokenizer_flag(tally_tokenizer *k, uint32_t token, unsigned flags);

/* Makes `token` an added one, found as `content`.  The steps must be complete.  Returns
 * TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_tokenizer_add(tally_tokenizer *k, tally_passage content,
                                 uint32_t token, unsigned flags);

/* The flags of an added token as JSON describes it.  Returns TALLY_UNSUPPORTED. */
tally_status tally_added_flags(const json_t *json, unsigned *flags);

/* The leftmost added token of a text, and of those the longest; TALLY_ABSENT if there is
 * none.  *before, *after <- the text around it. */
uint32_t tally_tokenizer_find(const tally_tokenizer *k, bool normalized,
                              tally_passage text, tally_passage *before,
                              tally_passage *after);

void tally_tokenizer_free(tally_tokenizer *k);

#endif
