/* vocabulary.c — a BPE tokenizer in the terms of GGUF.
 *
 * llama.cpp knows pre-tokenizers by name.  It merges characters by the score of the
 * result, so a token's score is minus the rank of the first merge that produces it. */

#include "data/text/tokenizer/vocabulary.h"

#include "data/text/alphabet.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdio.h>
#include <string.h>

#define WORDS "(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\\r\\n\\p{L}\\p{N}]?\\p{L}+|"
#define MARKS "| ?[^\\s\\p{L}\\p{N}]+[\\r\\n]*|\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+"

/* Parts of the patterns for words that are split where their case changes. */
#define BEFORE "[^\\r\\n\\p{L}\\p{N}]?"
#define UPPER  "[\\p{Lu}\\p{Lt}\\p{Lm}\\p{Lo}\\p{M}]"
#define LOWER  "[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}]"
#define CASED(after)                                                                   \
    BEFORE UPPER "*" LOWER "+" after "|" BEFORE UPPER "+" LOWER "*" after "|"
#define PATHS "| ?[^\\s\\p{L}\\p{N}]+[\\r\\n/]*|\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+"

/* A split by `pattern`, if there is one, and then GPT-2's. */
static const struct {
    const char *name, *pattern;
    bool gpt2, ignore_merges;
} known[] = {
    {"gpt-2",     NULL,                                                       true,  false},
    {"smollm",    "\\p{N}",                                                   true,  false},
    {"qwen2",     WORDS "\\p{N}" MARKS,                                       false, false},
    {"llama-bpe", WORDS "\\p{N}{1,3}" MARKS,                                  false, true },
    {"dbrx",      WORDS "\\p{N}{1,3}" MARKS,                                  false, false},
    {"tekken",    CASED("") "\\p{N}" PATHS,                                   false, true },
    {"gpt-4o",    CASED("(?i:'s|'t|'re|'ve|'m|'ll|'d)?") "\\p{N}{1,3}" PATHS, false,
     false                                                                                },
};

static const char *name_byte_level(const tally_tokenizer *k)
{
    const tally_text_step *step = k->steps.at + k->steps.normalizers;
    const size_t count = k->steps.count - k->steps.normalizers;

    for (size_t i = 0; i < k->steps.normalizers; i++)
        if (strcmp(k->steps.at[i].from, "NFC") != 0) return NULL;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        const bool splits = known[i].pattern != NULL;

        if (count != (size_t)splits + known[i].gpt2 ||
            k->ignore_merges != known[i].ignore_merges)
            continue;
        if (known[i].gpt2 && step[count - 1].kind != TALLY_STEP_GPT2) continue;
        /* These patterns match every character, so keeping only the matches isolates them. */
        if (!splits ||
            ((step->behavior == TALLY_ISOLATED ||
              (step->behavior == TALLY_REMOVED && step->invert && !known[i].gpt2)) &&
             strcmp(step->from, known[i].pattern) == 0))
            return known[i].name;
    }
    return NULL;
}

static const char *name_sentencepiece(const tally_tokenizer *k)
{
    bool has_spaces = true;

    for (const tally_text_step *s = k->steps.at; s < k->steps.at + k->steps.count;
         s++) {
        const bool at_space = strcmp(s->from, " ") == 0;

        /* Gemma's splits at spaces after it has replaced them all. */
        if (s->kind == TALLY_STEP_SPLIT && at_space && !s->invert && !has_spaces)
            continue;
        if (s->kind != TALLY_STEP_WORDS && strcmp(s->to, TALLY_METASPACE) != 0)
            return NULL;
        if (s->kind == TALLY_STEP_REPLACE && at_space) has_spaces = false;
    }
    return k->byte_fallback && !k->ignore_merges ? "default" : NULL;
}

/* Bytes, or BPE that Tally learned or read from GPT-2's two files. */
static bool is_own_byte_level(const tally_tokens *t)
{
    return t->kind != TALLY_BY_CHARACTERS &&
           !(t->tokenizer && t->tokenizer->is_published);
}

static char *keep(tally_vocabulary *v, tally_passage text)
{
    return tally_arena_adopt(&v->memory, strndup(text.at, text.n));
}

/* llama.cpp searches a text for a user-defined token, and prints it, as it is stored.  An added
 * token with U+2581 that is not normalized matches no spaces: merges produce it, as a normal one. */
tally_token_type tally_vocabulary_type(const tally_vocabulary *v, const tally_tokens *t,
                                       uint32_t id)
{
    const tally_token_type type = tally_token_type_of(t, id);

    return type == TALLY_TOKEN_USER && v->score && strstr(v->token[id], TALLY_METASPACE)
               ? TALLY_TOKEN_NORMAL
               : type;
}

static bool spell_tokens(tally_vocabulary *v, const tally_tokens *t)
{
    const tally_lexicon *spellings =
        is_own_byte_level(t) ? NULL : &t->tokenizer->spellings;
    TALLY_SCOPED_STRBUF scratch = {0};
    uint32_t id;

    v->token = tally_arena_allocate(&v->memory, v->count, sizeof *v->token);
    if (!v->token) return false;
    for (size_t i = 0; spellings && i < spellings->hashes.count; i++) {
        const tally_passage word = tally_lexicon_at(spellings, i, &id);

        if (id < v->count && word.n &&
            !(tally_tokenizer_flags(t->tokenizer, id) & TALLY_IS_NORMALIZED))
            v->token[id] = keep(v, word);
    }
    for (id = 0; id < v->count; id++) {
        tally_passage text = tally_token_text(t, id);
        char unused[32];

        if (v->token[id]) continue;
        snprintf(unused, sizeof unused, "[PAD%u]", (unsigned)id);
        if (!spellings && tally_token_type_of(t, id) == TALLY_TOKEN_NORMAL)
            text = tally_alphabet_write(text, &scratch);
        v->token[id] = keep(v, text.n ? text : tally_passage_of(unused));
    }
    return !v->memory.failed && !scratch.failed;
}

static bool spell_merges(tally_vocabulary *v, const tally_bpe *b)
{
    v->merge = tally_arena_allocate(&v->memory, b->pairs.count, sizeof *v->merge);
    for (size_t i = 0; v->merge && i < b->pairs.count; i++) {
        const size_t left = (size_t)(b->pairs.key[i] >> 32),
                     right = (uint32_t)b->pairs.key[i];
        char *merge;

        if (left >= v->count || right >= v->count) continue;
        if (asprintf(&merge, "%s %s", v->token[left], v->token[right]) < 0)
            return false;
        v->merge[v->merges++] = tally_arena_adopt(&v->memory, merge);
    }
    return !v->memory.failed;
}

static bool score_tokens(tally_vocabulary *v, const tally_bpe *b)
{
    v->score = tally_arena_allocate(&v->memory, v->count, sizeof *v->score);
    for (size_t i = 0; v->score && i < v->count; i++)
        v->score[i] = -1e9f;
    for (size_t i = b->pairs.count; v->score && i-- > 0;)
        if (b->joined[i] < v->count) v->score[b->joined[i]] = -(float)i;
    return v->score != NULL;
}

tally_status tally_vocabulary_open(tally_vocabulary *v, const tally_tokens *t)
{
    const tally_tokenizer *k = t->tokenizer;
    const bool byte_level = is_own_byte_level(t) || (k && k->steps.byte_level);

    *v = (tally_vocabulary){.count = tally_tokens_classes(t)};
    if (is_own_byte_level(t))
        v->pre = "gpt-2";
    else if (k)
        v->pre = byte_level ? name_byte_level(k) : name_sentencepiece(k);
    if (!v->pre)
        return TALLY_FAIL(
            UNSUPPORTED,
            "GGUF cannot describe this tokenizer; expected bytes, bpe, or the kind "
            "of GPT-2, SmolLM2, Qwen, Llama, Mistral, Gemma, Phi or OLMo");
    v->model = byte_level ? "gpt2" : "llama";
    if (spell_tokens(v, t) &&
        (byte_level ? spell_merges(v, &t->bpe) : score_tokens(v, &t->bpe)))
        return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu tokens", v->count);
}

void tally_vocabulary_close(tally_vocabulary *v)
{
    tally_arena_free(&v->memory);
    *v = (tally_vocabulary){0};
}
