/* split_words.c — the split that a word of a path names. */

#include "data/files/split_words.h"

#include "base/file.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static bool is_word(const char *text, size_t length, const char *word)
{
    return strlen(word) == length && strncasecmp(text, word, length) == 0;
}

bool tally_split_is_ending(const char *word, size_t length)
{
    static const char *const endings[] = {"",        "set",    "data",
                                          "dataset", "images", "imgs"};

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (is_word(word, length, endings[i])) return true;
    return false;
}

tally_named_split tally_split_of_word(const char *word, size_t length)
{
    static const char *const names[EVALUATION + 1][6] = {
        [TRAIN] = {"train",       "training", "trn"},
        [VALIDATION] = {"val",             "valid",                   "validation", "validate", "validating", "dev"},
        [TEST] = {"test", "testing","tst", "holdout"},
        [EVALUATION] = {"eval",        "evaluation"                 }
    };

    for (tally_named_split s = TRAIN; s <= EVALUATION; s++)
        for (size_t i = 0; i < sizeof *names / sizeof **names && names[s][i]; i++) {
            const size_t n = strlen(names[s][i]);

            if (n <= length && is_word(word, n, names[s][i]) &&
                tally_split_is_ending(word + n, length - n))
                return s;
        }
    return UNNAMED;
}

tally_named_split tally_split_of_path(const char *path, bool whole_names)
{
    tally_named_split found = UNNAMED;

    for (const char *p = path; *p; p += *p != '\0') {
        const char *word = p;

        while (whole_names ? *p && !strchr("/.", *p) : isalpha((unsigned char)*p))
            p++;
        const tally_named_split split = tally_split_of_word(word, (size_t)(p - word));

        if (split != UNNAMED) found = split;
    }
    return found;
}

static bool names_split(const char *text, size_t n, bool whole_names)
{
    char copy[TALLY_PATH_MOST];

    snprintf(copy, sizeof copy, "%.*s", (int)n, text);
    return tally_split_of_path(copy, whole_names) != UNNAMED;
}

bool tally_split_word_is_inner(const char *path)
{
    const char *name = basename(path);
    const char *first = name, *last = name + strcspn(name, ".");

    while (first < last && !isalpha((unsigned char)*first))
        first++;
    while (first < last && isalpha((unsigned char)*first))
        first++;
    while (last > first && !isalpha((unsigned char)last[-1]))
        last--;
    while (last > first && isalpha((unsigned char)last[-1]))
        last--;
    return !names_split(path, (size_t)(first - path), false) &&
           !names_split(last, strlen(last), false);
}

int tally_split_folder_length(const char *path)
{
    int length = 0;

    for (const char *name = path, *end; (end = strchr(name, '/')); name = end + 1)
        if (names_split(name, (size_t)(end - name), true))
            length = (int)(end + 1 - path);
    return length;
}
