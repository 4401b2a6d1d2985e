/* preprocessing.c — how a published model wants its images: resized, cropped and normalized.
 *
 *     size: {height, width}     stretched to that size
 *     size: {shortest_edge}     resized with their aspect ratio
 *     crop_size                 then cropped at the center
 *
 * ConvNeXt's processor, which ResNets have, gives the size after the crop and crop_pct instead. */

#include "model/pretrained/classifier/settings.h"

#include <math.h>
#include <string.h>

enum {
    MAX_SIDE = 4096,
    PIL_BILINEAR = 2,
    PIL_BICUBIC = 3,
    CONVNEXT_STRETCHES_FROM = 384
};

/* One number for all channels, or one each. */
static void read_colors(tally_keys *r, const char *key, bool is_positive,
                        double to[TALLY_MAX_COLORS])
{
    const json_t *value = tally_key_value(r, key);
    const size_t count = json_array_size(value);

    for (size_t i = 0; value && i < TALLY_MAX_COLORS; i++) {
        const json_t *x = count ? json_array_get(value, count == 1 ? 0 : i) : value;

        to[i] = json_number_value(x);
        if (!json_is_number(x) || count > TALLY_MAX_COLORS || fabs(to[i]) > 1e6 ||
            (is_positive && to[i] < 1e-6))
            tally_key_refuse(r, TALLY_FORMAT, key,
                             is_positive ? "expected one or three positive numbers"
                                         : "expected one or three numbers");
    }
}

/* Returns whether it is the length of the shorter side. */
static bool read_size(tally_keys *r, const char *key, bool number_is_edge,
                      size_t size[2])
{
    const json_t *value = tally_key_value(r, key),
                 *edge = json_object_get(value, "shortest_edge");
    static const char *const sides[] = {"height", "width"};

    for (size_t i = 0; value && i < 2; i++) {
        const json_t *side = json_is_number(edge) ? edge
                             : json_is_array(value)
                                 ? json_array_get(value, json_array_size(value) - 2 + i)
                             : json_is_object(value) ? json_object_get(value, sides[i])
                                                     : value;

        if (tally_json_is_integer_in(side, 1, MAX_SIDE))
            size[i] = (size_t)json_number_value(side);
        else
            tally_key_refuse(r, TALLY_FORMAT, key, "expected sides from 1 to 4096");
    }
    return json_is_number(edge) ||
           (number_is_edge && (!value || json_is_number(value)));
}

static double read_fraction(tally_keys *r, double absent)
{
    const double fraction = tally_key_positive(r, "crop_pct", absent);

    if (fraction < 0.1 || fraction > 1)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "crop_pct", "expected 0.1 to 1");
    return fraction;
}

static void read_crop(tally_keys *r, tally_preprocessing *p)
{
    const size_t resized[] = {p->size[0], p->size[1]};

    p->crop = 1;
    if (!tally_key_flag(r, "do_center_crop", tally_key_value(r, "crop_size") != NULL))
        return;
    read_size(r, "crop_size", false, p->size);
    p->crop = (double)p->size[0] / (double)resized[0];
    if (p->crop < 0.1 || p->crop > 1 ||
        p->size[0] * resized[1] != p->size[1] * resized[0])
        tally_key_refuse(r, TALLY_UNSUPPORTED, "crop_size",
                         "expected the same part, up to all, of both sides of size");
}

static void read_normalization(tally_keys *r, tally_preprocessing *p)
{
    const bool normalizes = tally_key_flag(r, "do_normalize", true);
    const double white = 255 * (tally_key_flag(r, "do_rescale", true)
                                    ? tally_key_positive(r, "rescale_factor", 1.0 / 255)
                                    : 1);

    for (size_t i = 0; i < TALLY_MAX_COLORS; i++) {
        p->mean[i] = normalizes ? 0.5 : 0;
        p->deviation[i] = normalizes ? 0.5 : 1;
    }
    if (normalizes) read_colors(r, "image_mean", false, p->mean);
    if (normalizes) read_colors(r, "image_std", true, p->deviation);
    for (size_t i = 0; fabs(white - 1) > 1e-9 && i < TALLY_MAX_COLORS; i++) {
        p->mean[i] /= white;
        p->deviation[i] /= white;
    }
}

void tally_read_image_processor(tally_keys *r, tally_preprocessing *p)
{
    const char *type = tally_key_word(r, "image_processor_type",
                                      tally_key_word(r, "feature_extractor_type", ""));
    const bool is_convnext =
        *type ? strncmp(type, "ConvNext", strlen("ConvNext")) == 0 : !p->stretches;
    const size_t filter = tally_key_integer(
        r, "resample", is_convnext ? PIL_BICUBIC : PIL_BILINEAR, 0, 5);

    p->is_assumed = false;
    p->is_bicubic = filter == PIL_BICUBIC;
    if (filter != PIL_BILINEAR && filter != PIL_BICUBIC)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "resample",
                         "Tally supports 2 (bilinear) and 3 (bicubic)");
    if (is_convnext) p->size[0] = p->size[1] = CONVNEXT_STRETCHES_FROM;
    p->stretches = !read_size(r, "size", is_convnext, p->size);
    if (is_convnext) p->stretches = p->size[0] >= CONVNEXT_STRETCHES_FROM;
    if (is_convnext)
        p->crop = p->stretches ? 1 : read_fraction(r, 0.875);
    else
        read_crop(r, p);
    read_normalization(r, p);
}

void tally_read_timm_preprocessing(tally_keys *r, tally_preprocessing *p)
{
    const char *filter = tally_key_word(r, "interpolation", "bicubic");
    const char *mode = tally_key_word(r, "crop_mode", "center");

    p->is_assumed = false;
    p->rounds_offset = true;
    p->is_bicubic = strcmp(filter, "bicubic") == 0;
    p->stretches = strcmp(mode, "squash") == 0;
    if (!p->is_bicubic && strcmp(filter, "bilinear") != 0)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "interpolation",
                         "Tally supports bilinear and bicubic");
    if (!p->stretches && strcmp(mode, "center") != 0)
        tally_key_refuse(r, TALLY_UNSUPPORTED, "crop_mode",
                         "Tally supports center and squash");
    read_size(r, "input_size", false, p->size);
    p->crop = read_fraction(r, 0.875);
    read_colors(r, "mean", false, p->mean);
    read_colors(r, "std", true, p->deviation);
}
