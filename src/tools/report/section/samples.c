/* samples.c — plots a generator's output, RUN/samples.csv, as points or images. */

#include "base/file.h"
#include "tools/report/page.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Each pixel becomes an SVG shape, so their number is limited. */
enum {
    IMAGES_HEIGHT = 300,
    POINTS_MOST = 1000,
    PIXELS_PREFERRED = 1600,
    PIXELS_MOST = 4 * 28 * 28,
    BYTES_MOST = 1 << 28
};

/* Whether the samples are one-channel images; size <- their height and width. */
static bool is_image(const report_run *r, size_t features, size_t size[2])
{
    const json_t *shape =
        json_object_get(json_object_get(r->manifest, "schema"), "picture");

    for (size_t i = 0; i < 2; i++)
        size[i] = (size_t)json_integer_value(json_array_get(shape, i + 1));
    return size[0] > 0 && size[0] * size[1] == features && 4 * features <= PIXELS_MOST;
}

static size_t count_features(const char *text)
{
    size_t n = 1;

    for (; *text && *text != '\n'; text++)
        n += *text == ',';
    return n;
}

static plot_caption caption_of(report_page *p, size_t k)
{
    return (plot_caption){report_format(p, "samples %s", p->name[k]),
                          report_format(p, "Samples of %s", p->name[k])};
}

static tally_status draw_points(report_page *p, size_t k, const double *pairs,
                                size_t count)
{
    double x[POINTS_MOST], y[POINTS_MOST];
    const plot_style style = {p->style[k].color, 0, PLOT_SMALL_POINTS};
    const plot_series points = {p->name[k], .style = style, .count = count, .x = x,
                                .y = y};
    const plot_axis across = {"feature 1", "x"}, up = {"feature 2", "y"};

    for (size_t i = 0; i < count; i++) {
        x[i] = pairs[2 * i];
        y[i] = pairs[2 * i + 1];
    }
    return report_draw_chart(
        p, &(plot_chart){caption_of(p, k), "run", across, up, 1, &points});
}

/* Undoes the input normalization; white is 255 if the manifest does not record it. */
static unsigned gray_of(const report_run *r, double value)
{
    const json_t *schema = json_object_get(r->manifest, "schema");
    double from = json_number_value(json_object_get(schema, "from")),
           by = json_number_value(json_object_get(schema, "by")),
           white = json_number_value(json_object_get(schema, "white"));

    const double share = (value * by + from) / (white > 0 ? white : 255);

    return (unsigned)(16 + 224 * fmin(fmax(share, 0), 1));
}

/* A square grid of images with a one-pixel gap. */
static tally_status draw_images(report_page *p, size_t k, const double *x, size_t tiles,
                                const size_t size[2])
{
    const double height = (double)(tiles * (size[0] + 1)),
                 width = (double)(tiles * (size[1] + 1)),
                 scale = IMAGES_HEIGHT / fmax(height, width);
    SCOPED_FIGURE f = {caption_of(p, k), .wants_csv = true, .height = IMAGES_HEIGHT};

    report_add(&f.description, "Images generated from noise.");
    report_add(&f.csv, "sample,row,column,value\n");
    report_add(
        &f.elements,
        "<g transform=\"translate(%.1f,0) scale(%.3f)\" shape-rendering=\"crispEdges\">\n",
        (PLOT_WIDTH - scale * width) / 2, scale);
    for (size_t i = 0; i < tiles * tiles * size[0] * size[1]; i++) {
        const size_t tile = i / size[1] / size[0], row = i / size[1] % size[0],
                     column = i % size[1];

        report_add(
            &f.elements,
            "<rect x=\"%zu\" y=\"%zu\" width=\"1\" height=\"1\" fill=\"#%06x\"/>\n",
            tile % tiles * (size[1] + 1) + column, tile / tiles * (size[0] + 1) + row,
            0x010101 * gray_of(&p->runs[k], x[i]));
        report_add(&f.csv, "%zu,%zu,%zu,", tile, row, column);
        plot_csv_number(&f, x[i], '\n');
    }
    report_add(&f.elements, "</g>\n");
    return report_add_figure(p, &f);
}

static tally_status draw(report_page *p, size_t k, const char *path)
{
    TALLY_SCOPED char *text = NULL;
    double x[PIXELS_MOST] = {0};
    size_t bytes, size[2], tiles = 1;

    TALLY_TRY(tally_file_read(path, BYTES_MOST, &text, &bytes));
    const size_t features = count_features(text);
    if (features == 2)
        return draw_points(p, k, x,
                           report_parse_numbers(text, 2 * (size_t)POINTS_MOST, x) / 2);
    if (!is_image(&p->runs[k], features, size)) return TALLY_OK;
    while (tiles < 2 || (tiles + 1) * (tiles + 1) * features <= PIXELS_PREFERRED)
        tiles++;
    size_t there = report_parse_numbers(text, tiles * tiles * features, x) / features;

    while (tiles * tiles > there && tiles > 0)
        tiles--;
    return tiles ? draw_images(p, k, x, tiles, size) : TALLY_OK;
}

tally_status report_write_samples(report_page *p)
{
    sheet_explain(
        &p->sheet,
        "Output of the generator: the first samples of samples.csv in the run folder.");
    for (size_t k = 0; k < p->count && report_draws(p); k++) {
        const char *path = report_format(p, "%s/samples.csv", p->runs[k].path);

        if (tally_file_exists(path)) TALLY_TRY(draw(p, k, path));
    }
    return TALLY_OK;
}
