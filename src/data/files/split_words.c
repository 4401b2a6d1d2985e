/* split_words.c — the split that a word of a path names. */

#include "data/files/split_words.h"

#include "base/file.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

tally_named_split tally_split_of_path(const char *path, bool whole_names)
{
    static const struct {
        const char *word;
        tally_named_split split;
    } words[] = {
        {"train",      TRAIN     },
        {"training",   TRAIN     },
        {"test",       TEST      },
        {"testing",    TEST      },
        {"eval",       TEST      },
        {"evaluation", TEST      },
        {"validation", VALIDATION},
        {"valid",      VALIDATION},
        {"val",        VALIDATION},
        {"dev",        VALIDATION}
    };

    tally_named_split found = UNNAMED;

    for (const char *p = path; *p; p += *p != '\0') {
        const char *word = p;

        while (whole_names ? *p && !strchr("/.", *p) : isalpha((unsigned char)*p))
            p++;
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            if (strlen(words[i].word) == (size_t)(p - word) &&
                strncasecmp(word, words[i].word, (size_t)(p - word)) == 0)
                found = words[i].split;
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
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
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
