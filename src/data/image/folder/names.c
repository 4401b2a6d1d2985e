/* names.c — what the name of a file or folder in a set of images stands for. */

#include "data/image/folder/names.h"

#include "data/files/split_words.h"
#include "data/image/decode/decode.h"
#include "data/io/file_name.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *const placeholders[] = {
    "images",     "image",      "imgs",     "img",          "jpg",     "jpeg",
    "png",        "JPEGImages", "data",     "all",          "unknown", "unlabeled",
    "unlabelled", "unsorted",   "no_label", "unclassified", "no_class"};

/* A folder may have the plural, as in tests.  The layout decides whether eval is the test set. */
static int split_of_word(const char *word, size_t length)
{
    tally_named_split split = tally_split_of_word(word, length);

    if (split == UNNAMED && tolower((unsigned char)word[length - 1]) == 's')
        split = tally_split_of_word(word, length - 1);
    if (split == EVALUATION) return TALLY_VALIDATE;
    return split == UNNAMED ? TALLY_NO_SPLIT : (int)split;
}

/* A word ends where the letters do, or before a capital.  Any other byte stands alone. */
static size_t word_length(const char *word)
{
    const unsigned char *at = (const unsigned char *)word;
    size_t n = 1;

    while (isalpha(*at) && isalpha(at[n]) && !(islower(at[n - 1]) && isupper(at[n])))
        n++;
    return n;
}

int tally_split_of_name(const char *name)
{
    int found = TALLY_NO_SPLIT;

    for (const char *at = name; *at; at += word_length(at)) {
        const int split = split_of_word(at, word_length(at));

        if (split == TALLY_NO_SPLIT) continue;
        if (found != TALLY_NO_SPLIT && split != found) return TALLY_NO_SPLIT;
        found = split;
    }
    return found;
}

bool tally_name_is_only_split(const char *name)
{
    for (const char *at = name; *at; at += word_length(at)) {
        const size_t n = word_length(at);

        if (n > 1 && !tally_split_is_ending(at, n) &&
            split_of_word(at, n) == TALLY_NO_SPLIT)
            return false;
    }
    return tally_split_of_name(name) != TALLY_NO_SPLIT;
}

bool tally_name_is_placeholder(const char *name)
{
    for (size_t i = 0; i < sizeof placeholders / sizeof *placeholders; i++)
        if (strcasecmp(name, placeholders[i]) == 0) return true;
    return false;
}

bool tally_name_is_hidden(const char *name)
{
    return *name == '.' || strcmp(name, "__MACOSX") == 0;
}

size_t tally_image_stem_length(const char *name)
{
    static const char extensions[] =
        ".png .jpg .jpeg .jpe .jfif .bmp .tif .tiff .webp .gif .ppm .pgm .heic .avif";
    const char *dot = strrchr(name, '.');

    return dot && tally_name_ends_in(name, extensions) ? (size_t)(dot - name)
                                                       : strlen(name);
}

bool tally_path_looks_like_image(const char *path)
{
    const char *name = basename(path);

    if (!strchr(name, '.')) return tally_image_is_file(path);
    /* macOS keeps the attributes of a file under this prefix. */
    return name[tally_image_stem_length(name)] && strncmp(name, "._", 2) != 0;
}
