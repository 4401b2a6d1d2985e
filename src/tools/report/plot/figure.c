/* figure.c — a plot as SVG elements with its data as CSV, for a page and for files of its own. */

#include "tools/report/plot/figure.h"

#include "base/printable.h"
#include "tools/console/csv/field.h"

#include <math.h>
#include <string.h>

enum { FONT_SIZE = 13, BASELINE = 4, SAMPLE_WIDTH = 26 };

tally_status plot_figure_status(const plot_figure *f)
{
    TALLY_TRY(tally_strbuf_status(&f->elements));
    TALLY_TRY(tally_strbuf_status(&f->csv));
    TALLY_TRY(tally_strbuf_status(&f->ranges));
    TALLY_TRY(tally_strbuf_status(&f->description));
    return tally_strbuf_status(&f->remarks);
}

void plot_figure_close(plot_figure *f)
{
    tally_strbuf_close(&f->elements);
    tally_strbuf_close(&f->csv);
    tally_strbuf_close(&f->ranges);
    tally_strbuf_close(&f->description);
    tally_strbuf_close(&f->remarks);
}

double plot_value(double x)
{
    if (!(fabs(x) < 1e100)) return (double)NAN;
    return fabs(x) > 1e-100 ? x : 0;
}

double plot_amount(double x)
{
    return fmax(plot_value(x), 0);
}

/* ---- text ---- */

/* In DejaVu Sans.  A continuation byte has no width, and three bytes are usually a wide script. */
static double byte_width(char c)
{
    const unsigned char byte = (unsigned char)c;

    if (byte >= 0x80)
        return byte >= 0xf0 ? 17 : byte >= 0xe0 ? 13.5 : byte >= 0xc0 ? 9.5 : 0;
    if (strchr("mwMW@%", c)) return 13;
    if (strchr(" fijlrtI.,:;'()/-", c)) return 4.8;
    if (strchr("<=>+#&^~", c)) return 11;
    return c >= 'A' && c <= 'Z' ? 10 : 8.3;
}

double plot_text_width(const char *text)
{
    double width = 0;

    for (; *text; text++)
        width += byte_width(*text);
    return width;
}

/* The bytes of the longest beginning that fits. */
static size_t fit(const char *text, double width)
{
    size_t n = 0;

    while (text[n] && (width -= byte_width(text[n])) >= 0)
        n++;
    return n;
}

static void add_escaped_part(tally_strbuf *svg, const char *text, size_t n)
{
    TALLY_SCOPED_STRBUF part = {0};

    tally_strbuf_add(&part, text, n);
    report_add_escaped(svg, tally_strbuf_text(&part).at);
    svg->failed |= part.failed;
}

void plot_add_text(plot_figure *f, plot_point at, const char *anchor, double max_width,
                   const char *text)
{
    const double width = plot_text_width(text), half = max_width / 2 - 16;

    report_add(&f->elements,
               "<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"%s\" fill=\"var(--ink)\">",
               at.x, at.y + BASELINE, anchor);
    if (width > max_width) {
        add_escaped_part(&f->elements, text, fit(text, half));
        report_add(&f->elements, "\xe2\x80\xa6");
        text += fit(text, width - half);
    }
    report_add_escaped(&f->elements, text);
    report_add(&f->elements, "</text>\n");
}

/* ---- marks ---- */

void plot_add_segment(plot_figure *f, plot_point from, plot_point to, const char *color)
{
    report_add(&f->elements,
               "<path d=\"M%.1f,%.1fL%.1f,%.1f\" stroke=\"var(--%s)\"/>\n", from.x,
               from.y, to.x, to.y, color);
}

/* Lines of one color differ in their opacity too, since they often lie close together. */
static const char *opacity_of(plot_style style)
{
    static const char *const opacities[] = {"1", "0.6", "0.38", "0.24"};

    return opacities[style.shade % 4];
}

void plot_begin_path(plot_figure *f, plot_style style)
{
    const plot_stroke s = style.stroke;

    report_add(
        &f->elements,
        "<path fill=\"none\" stroke=\"var(--c%zu)\" stroke-opacity=\"%s\" stroke-width=\"%s\" "
        "stroke-dasharray=\"%s\" stroke-linecap=\"round\" stroke-linejoin=\"round\" d=\"",
        style.color, opacity_of(style),
        s == PLOT_GUIDE || s == PLOT_CONTOURS ? "1.2"
        : s == PLOT_SMALL_POINTS              ? "3"
                                              : "1.8",
        s == PLOT_DASHED   ? "6,5"
        : s == PLOT_DOTTED ? "0.5,4"
        : s == PLOT_GUIDE  ? "9,3,1,3"
                           : "none");
}

void plot_add_marker(plot_figure *f, plot_style style, plot_point at)
{
    static const char circle[] = "m-3.5,0a3.5,3.5 0 1 0 7,0a3.5,3.5 0 1 0 -7,0z";
    static const char *const shapes[] = {
        circle, "m-3.2,-3.2h6.4v6.4h-6.4z", "m0,-4.5l4.2,7.5h-8.4z",
        "m0,-4.6l4,4.6l-4,4.6l-4,-4.6z", "m0,4.5l4.2,-7.5h-8.4z"};

    enum { SHAPES = sizeof shapes / sizeof *shapes };

    if (style.stroke == PLOT_CROSSES) {
        plot_begin_path(f, style);
        report_add(&f->elements, "M%.1f,%.1fm-6,-6l12,12m0,-12l-12,12\"/>\n", at.x,
                   at.y);
        if (!style.marker) return;
    }
    report_add(&f->elements,
               "<path d=\"M%.1f,%.1f%s\" stroke=\"var(--c%zu)\" stroke-width=\"1.3\" ",
               at.x, at.y, shapes[style.marker % SHAPES], style.color);
    if (style.marker / SHAPES % 2)
        report_add(&f->elements, "fill=\"var(--ground)\"/>\n");
    else
        report_add(&f->elements, "fill=\"var(--c%zu)\"/>\n", style.color);
}

/* Boxes of one color differ in their opacity. */
void plot_begin_box(plot_figure *f, plot_style style, plot_point corner,
                    plot_point size)
{
    static const char *const opacities[] = {"1", "0.55", "0.25", "0", "0.78", "0.4"};

    report_add(
        &f->elements,
        "<rect x=\"%.2f\" y=\"%.2f\" width=\"%.2f\" height=\"%.2f\" fill=\"var(--c%zu)\"",
        corner.x, corner.y, size.x, size.y, style.color);
    if (style.shade)
        report_add(&f->elements, " fill-opacity=\"%s\" stroke=\"var(--c%zu)\"",
                   opacities[style.shade % 6], style.color);
}

static void add_sample(plot_figure *f, plot_style style, plot_point center)
{
    const plot_stroke s = style.stroke;
    const bool is_point =
        s == PLOT_POINTS || s == PLOT_SMALL_POINTS || s == PLOT_CROSSES;

    if (s == PLOT_BOXES) {
        plot_begin_box(f, style, (plot_point){center.x, center.y - 6},
                       (plot_point){12, 12});
        report_add(&f->elements, "/>\n");
        return;
    }
    if (!is_point) {
        plot_begin_path(f, style);
        report_add(&f->elements, "M%.1f,%.1fh%d\"/>\n", center.x - SAMPLE_WIDTH / 2.0,
                   center.y, SAMPLE_WIDTH);
    }
    if (is_point || style.marker || s == PLOT_LINE_POINTS)
        plot_add_marker(f, style, center);
}

void plot_add_legend(plot_figure *f, plot_style style, const char *text)
{
    const double indent = SAMPLE_WIDTH + 6, right = PLOT_WIDTH - PLOT_MARGIN,
                 max_width = right - PLOT_MARGIN - indent,
                 width = indent + fmin(plot_text_width(text), max_width);

    if (f->legend_x <= 0 || f->legend_x + width > right) {
        f->legend_x = PLOT_MARGIN;
        f->height += PLOT_LINE_HEIGHT;
    }
    const double y = f->height - PLOT_LINE_HEIGHT / 2.0 - 2;

    add_sample(f, style, (plot_point){f->legend_x + SAMPLE_WIDTH / 2.0, y});
    /* A long entry continues in the next line with one of its options. */
    for (size_t line = 0; *text; line++) {
        size_t n = fit(text, max_width);

        while (n > 0 && text[n] && strncmp(text + n, " --", 3) != 0)
            n--;
        TALLY_SCOPED_STRBUF part = {0};

        tally_strbuf_add(&part, text, n ? n : strlen(text));
        plot_add_text(
            f, (plot_point){f->legend_x + indent, y + PLOT_LINE_HEIGHT * (double)line},
            "start", max_width, tally_strbuf_text(&part).at);
        f->elements.failed |= part.failed;
        f->height += line ? PLOT_LINE_HEIGHT : 0;
        text += n ? n + (text[n] == ' ') : strlen(text);
    }
    f->legend_x += width + 10;
}

/* ---- CSV ---- */

void plot_csv_text(plot_figure *f, const char *text, char end)
{
    TALLY_SCOPED_STRBUF shown = {0};

    if (!f->wants_csv) return;
    while (*text) {
        bool is_printable;
        const size_t n = tally_printable_next(text, &is_printable);

        if (is_printable || *text == '\n')
            tally_strbuf_add(&shown, text, n);
        else
            tally_strbuf_add_text(&shown, "\xef\xbf\xbd");
        text += n;
    }
    f->csv.failed |= shown.failed;
    cli_csv_add_field(&f->csv, tally_strbuf_text(&shown).at, ',', false);
    tally_strbuf_add(&f->csv, &end, 1);
}

void plot_csv_number(plot_figure *f, double x, char end)
{
    if (!f->wants_csv) return;
    report_add_exact(&f->csv, isnan(x) ? fabs(x) : x);
    report_add(&f->csv, "%c", end);
}

/* ---- documents ---- */

void plot_figure_note(const plot_figure *f, tally_strbuf *note)
{
    const char *given = f->caption.note ? f->caption.note : "",
               *remarks = tally_strbuf_text(&f->remarks).at;

    report_add(note, "%s%s", given, remarks + (!*given && *remarks == ' '));
}

/* Ends the start tag, and adds what a screen reader says. */
static void add_labels(const plot_figure *f, int number, tally_strbuf *svg)
{
    report_add(
        svg,
        " font-size=\"%d\" role=\"img\" aria-labelledby=\"p%d-title p%d-text\">\n"
        "<title id=\"p%d-title\">",
        FONT_SIZE, number, number, number);
    report_add_escaped(svg, f->caption.title);
    report_add(svg, "</title>\n<desc id=\"p%d-text\">", number);
    report_add_escaped(svg, tally_strbuf_text(&f->description).at);
    report_add(svg, "</desc>\n");
}

void plot_figure_embed(const plot_figure *f, int number, tally_strbuf *svg)
{
    report_add(svg, "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %.0f\"",
               PLOT_WIDTH, f->height);
    add_labels(f, number, svg);
    report_add(svg, "%s</svg>\n", tally_strbuf_text(&f->elements).at);
}

/* Lines from y on, which break at spaces where they can.  Returns the y after them. */
static double add_paragraph(tally_strbuf *svg, double y, bool is_title,
                            const char *text)
{
    const double width = (PLOT_WIDTH - 2 * PLOT_MARGIN) * (is_title ? 0.86 : 1.15);

    for (; *text; text += strspn(text, " ")) {
        size_t n = fit(text, width), space = n;

        while (space > 0 && text[space] && text[space] != ' ')
            space--;
        if (space > 0) n = space;
        y += is_title ? PLOT_LINE_HEIGHT : 15;
        report_add(svg, "<text x=\"%d\" y=\"%.0f\" %s>",
                   is_title ? PLOT_WIDTH / 2 : PLOT_MARGIN, y,
                   is_title ? "text-anchor=\"middle\" font-weight=\"bold\""
                            : "font-size=\"11\"");
        add_escaped_part(svg, text, n);
        report_add(svg, "</text>\n");
        text += n;
    }
    return y;
}

/* Text cannot be mistaken for a variable, since its quotes are escaped. */
static void add_with_colors(tally_strbuf *svg, const char *elements)
{
    static const char opening[] = "\"var(--";

    for (const char *at; (at = strstr(elements, opening));
         elements = strchr(at, ')') + 1) {
        tally_strbuf_add(svg, elements, (size_t)(at - elements) + 1);
        tally_strbuf_add_text(svg, plot_palette_find(at + sizeof opening - 1));
    }
    tally_strbuf_add_text(svg, elements);
}

void plot_figure_standalone(const plot_figure *f, tally_strbuf *svg)
{
    TALLY_SCOPED_STRBUF body = {0};
    TALLY_SCOPED_STRBUF note = {0};
    const double top = add_paragraph(&body, 2, true, f->caption.title) + 4;

    report_add(&body, "<g transform=\"translate(0,%.0f)\">\n", top);
    add_with_colors(&body, tally_strbuf_text(&f->elements).at);
    report_add(&body, "</g>\n");
    plot_figure_note(f, &note);
    const double height =
        add_paragraph(&body, top + f->height, false, tally_strbuf_text(&note).at) + 6;

    report_add(
        svg,
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<svg xmlns=\"http://www.w3.org/2000/svg\" "
        "width=\"%d\" height=\"%.0f\" viewBox=\"0 0 %d %.0f\" "
        "font-family=\"Helvetica, Arial, sans-serif\"",
        PLOT_WIDTH, height, PLOT_WIDTH, height);
    add_labels(f, 1, svg);
    report_add(svg, "<rect width=\"%d\" height=\"%.0f\" fill=\"#ffffff\"/>\n%s</svg>\n",
               PLOT_WIDTH, height, tally_strbuf_text(&body).at);
    svg->failed |= body.failed || note.failed;
}
