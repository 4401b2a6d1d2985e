/* rotary.c — reads the rotary parameters of a config.json; graph/op/rope.h has the formulas.
 *
 * Version 4 of transformers has rope_theta and rope_scaling; version 5 has all in
 * rope_parameters. */

#include "kernels/vector/elementary.h"
#include "model/pretrained/settings.h"

#include <float.h>
#include <stdio.h>
#include <string.h>

static const char original[] = "original_max_position_embeddings",
                  partial[] = "partial_rotary_factor";

/* ---- the types ---- */

static void read_llama3(tally_keys *r, tally_rope *rope)
{
    rope->scaling = TALLY_ROPE_LLAMA3;
    rope->factor = tally_key_positive(r, "factor", 0);
    rope->low = tally_key_positive(r, "low_freq_factor", 0);
    rope->high = tally_key_positive(r, "high_freq_factor", 0);
    if (rope->high <= rope->low)
        tally_key_refuse(r, TALLY_FORMAT, "high_freq_factor",
                         "expected more than low_freq_factor");
}

/* Reads a key in which 0 means the default. */
static double read_if_set(tally_keys *r, const char *key, double absent)
{
    return tally_key_is_set(r, key) ? tally_key_positive(r, key, 0) : absent;
}

static void read_yarn(tally_keys *r, const tally_decoder *d, tally_rope *rope)
{
    const double all = read_if_set(r, "mscale_all_dim", 0),
                 own = read_if_set(r, "mscale", 0);
    const double factor =
        tally_key_positive(r, "factor", (double)d->context / rope->context);

    rope->scaling = TALLY_ROPE_YARN;
    rope->factor = factor;
    rope->low = read_if_set(r, "beta_slow", 1);
    rope->high = read_if_set(r, "beta_fast", 32);
    rope->unrounded =
        !tally_key_flag(r, "truncate", !json_object_get(r->object, "truncate"));
    rope->magnitude =
        tally_key_positive(r, "attention_factor",
                           own > 0 && all > 0 ? tally_yarn_magnitude(factor, own) /
                                                    tally_yarn_magnitude(factor, all)
                                              : tally_yarn_magnitude(factor, 1));
    if (rope->high <= rope->low)
        tally_key_refuse(r, TALLY_FORMAT, "beta_fast", "expected more than beta_slow");
}

static void read_divisors(tally_keys *r, const char *key, size_t count, float *to)
{
    const json_t *list = tally_key_value(r, key);
    bool fits = json_array_size(list) == count && count <= TALLY_ROPE_MAX_DIVISORS;
    char why[128];

    for (size_t i = 0; fits && i < count; i++) {
        const double x = json_number_value(json_array_get(list, i));

        fits = x >= (double)FLT_MIN && x <= (double)FLT_MAX;
        if (fits) to[i] = (float)x;
    }
    if (fits) return;
    snprintf(
        why, sizeof why,
        "expected a positive number for each of the %zu frequencies, of which there "
        "may be %d",
        count, TALLY_ROPE_MAX_DIVISORS);
    tally_key_refuse(r, TALLY_FORMAT, key, why);
}

static void read_longrope(tally_keys *r, const tally_decoder *d, tally_rope *rope)
{
    const size_t pairs = (d->rotated ? d->rotated : d->head_width) / 2;
    const double factor =
        tally_key_positive(r, "factor", (double)d->context / rope->context);

    rope->scaling = TALLY_ROPE_LONGROPE;
    rope->magnitude = tally_key_positive(
        r, "attention_factor",
        factor > 1 ? sqrt(1 + tally_math_log(factor) / tally_math_log(rope->context))
                   : 1);
    read_divisors(r, "short_factor", pairs, rope->divisors[0]);
    read_divisors(r, "long_factor", pairs, rope->divisors[1]);
}

static void read_type(tally_keys *r, const tally_decoder *d, tally_default_rope absent,
                      tally_rope *rope)
{
    const char *key = tally_key_value(r, "rope_type") ? "rope_type" : "type";
    const char *type = tally_key_word(r, key, "default");

    if (absent.yarn_is_longrope &&
        tally_word_is_among(type, (const char *[]){"su", "yarn", NULL}))
        type = "longrope";
    if (strcmp(type, "default") == 0) return;
    if (strcmp(type, "linear") == 0) {
        rope->scaling = TALLY_ROPE_LINEAR;
        rope->factor = tally_key_positive(r, "factor", 0);
        return;
    }
    rope->context = (double)(absent.context ? absent.context
                                            : tally_key_size(r, original, d->context));
    if (strcmp(type, "llama3") == 0)
        read_llama3(r, rope);
    else if (strcmp(type, "yarn") == 0)
        read_yarn(r, d, rope);
    else if (strcmp(type, "longrope") == 0)
        read_longrope(r, d, rope);
    else
        tally_key_refuse(r, TALLY_UNSUPPORTED, key,
                         "Tally supports default, linear, llama3, yarn and longrope");
}

/* ---- all parameters ---- */

/* absent 0: the architecture rotates whole heads. */
static double read_fraction(tally_keys *r, double absent)
{
    const double fraction = tally_key_positive(r, partial, absent > 0 ? absent : 1);

    if (absent > 0) return fraction;
    if (fraction != 1)
        tally_key_refuse(r, TALLY_UNSUPPORTED, partial,
                         "this model_type rotates whole heads");
    return 0;
}

static void read_rotated(tally_keys *top, tally_keys *r, tally_decoder *d,
                         double absent)
{
    const double fraction = read_fraction(r, absent);
    const size_t rotated = fraction > 0 && fraction < 1
                               ? (size_t)((double)d->head_width * fraction)
                               : d->head_width;

    d->rotated = rotated < d->head_width ? rotated : 0;
    if (fraction > 1 || (rotated < d->head_width && (rotated == 0 || rotated % 2 != 0)))
        tally_key_refuse(r, TALLY_FORMAT, partial,
                         "it must select an even number of the values of a head");
    else if (rotated == 0 || rotated % 2 != 0)
        tally_key_refuse(top, TALLY_FORMAT,
                         tally_key_value(top, "head_dim") ? "head_dim" : "hidden_size",
                         "rotary embeddings need heads of even width");
}

tally_rope tally_read_rope_of(tally_keys *top, const char *key, json_t *parameters,
                              tally_decoder *d, tally_default_rope absent)
{
    /* A type ignores the keys of the others, as in transformers. */
    static const char *const known[] = {
        "rope_type",        "type",      "rope_theta",      "factor",
        original,           partial,     "low_freq_factor", "high_freq_factor",
        "attention_factor", "beta_fast", "beta_slow",       "mscale",
        "mscale_all_dim",   "truncate",  "finetuned",       "short_factor",
        "long_factor",      NULL};
    char path[512];
    json_t *value;

    if (parameters && !json_is_null(parameters) && !json_is_object(parameters))
        tally_key_refuse(top, TALLY_FORMAT, key, "expected an object");
    snprintf(path, sizeof path, "%.440s: %.60s", top->path, key);
    tally_keys r = {path, parameters, top->status};
    tally_rope rope = {tally_key_positive(&r, "rope_theta", absent.theta), .factor = 1,
                       1, 4, 8192};

    d->rotary = true;
    top->status = r.status;
    read_rotated(top, &r, d, absent.fraction);
    if (top->status) return rope;
    read_type(&r, d, absent, &rope);
    json_object_foreach(parameters, key, value)
    {
        if (!tally_word_is_among(key, known) && !json_is_null(value))
            tally_key_refuse(&r, TALLY_UNSUPPORTED, key, "Tally does not implement it");
    }
    top->status = r.status;
    return rope;
}

tally_default_rope tally_read_default_rope(tally_keys *r, double theta, double fraction)
{
    tally_default_rope absent = {tally_key_positive(r, "rope_theta", theta)};

    absent.fraction = read_fraction(r, fraction);
    absent.context = tally_key_size(r, original, 0);
    return absent;
}

void tally_read_rope(tally_keys *r, tally_decoder *d, tally_default_rope absent)
{
    const char *key =
        tally_key_is_set(r, "rope_scaling") ? "rope_scaling" : "rope_parameters";

    d->rope = tally_read_rope_of(r, key, json_object_get(r->object, key), d, absent);
}
