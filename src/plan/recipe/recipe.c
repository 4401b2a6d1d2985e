/* recipe.c — how the rules of a recipe set numbers. */

#include "plan/recipe/recipe.h"

#include "base/text.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_MAX = 32 };

double recipe_clamp(double x, double min, double max)
{
    return fmin(fmax(x, min), max);
}

void recipe_set(recipe *r, const char *name, double value, const char *reason, ...)
{
    char number[NUMBER_MAX], text[RECIPE_REASON_MAX];
    va_list arguments;

    snprintf(number, sizeof number, "%.2g", value);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    r->choose(r, name, number, text);
}

void recipe_set_count(recipe *r, const char *name, double count, const char *reason,
                      ...)
{
    char number[NUMBER_MAX], text[RECIPE_REASON_MAX];
    va_list arguments;

    snprintf(number, sizeof number, "%.0f", count);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    r->choose(r, name, number, text);
}

void recipe_set_rate(recipe *r, double rate, const char *reason, ...)
{
    char number[NUMBER_MAX], text[RECIPE_REASON_MAX];
    size_t used = strlen(r->rate_reason);
    va_list arguments;

    snprintf(number, sizeof number, "%.2g", rate);
    r->rate = strtod(number, NULL);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    tally_text_append(r->rate_reason, sizeof r->rate_reason, &used, "%s%s",
                      used ? "; " : "", text);
}

void recipe_scale_rate(recipe *r, double factor, const char *cause)
{
    if (fabs(factor - 1) > 0.05)
        recipe_set_rate(r, factor * r->rate, "x %.2g for %s", factor, cause);
}

void recipe_set_momentum(recipe *r, double momentum, const char *reason)
{
    recipe_set(r, "rule.beta", momentum, "%s", reason);
    recipe_set(r, "rule.beta1", momentum, "%s", reason);
}

void recipe_set_embedding_ratio(recipe *r, double ratio)
{
    if (r->has(r, "optional_embedding_rate"))
        recipe_set(
            r, "rule.embedding_ratio", ratio,
            "the embeddings of a new transformer must outpace its hidden layers");
}

void recipe_scale_layers(recipe *r, double hidden, double embeddings, const char *cause)
{
    if (r->has(r, "optional_embedding_rate")) recipe_scale_rate(r, hidden, cause);
    recipe_set_embedding_ratio(r, embeddings / hidden);
}
