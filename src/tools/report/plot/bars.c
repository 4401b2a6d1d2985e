/* bars.c — a plot of horizontal stacked bars. */

#include "tools/report/plot/bars.h"

#include "tools/report/plot/axis.h"

#include <math.h>
#include <stdio.h>

enum { ROW_HEIGHT = 24, SUBLABEL_HEIGHT = 16, BAR_HEIGHT = 16, MAX_LABEL_WIDTH = 190 };

static double piece(const plot_bars *b, size_t row, size_t part)
{
    return plot_amount(b->value[row * b->parts + part]);
}

static double length_of(const plot_bars *b, size_t row)
{
    double sum = 0;

    for (size_t i = 0; i < b->parts; i++)
        sum += piece(b, row, i);
    return sum;
}

static const char *sublabel_of(const plot_bars *b, size_t row)
{
    return b->sublabels ? b->sublabels[row] : "";
}

/* Of the rows before this one. */
static double height_before(const plot_bars *b, size_t row)
{
    double height = 0;

    while (row-- > 0)
        height += ROW_HEIGHT + (*sublabel_of(b, row) ? SUBLABEL_HEIGHT : 0);
    return height;
}

/* Three digits, and all before the point. */
static const char *print_end(const plot_bars *b, size_t row, char text[32])
{
    const double end = b->ends ? b->ends[row] : length_of(b, row);

    snprintf(text, 32, end >= 999.5 && end < 1e9 ? "%.0f" : "%.3g", end);
    return text;
}

static plot_frame frame_of(const plot_bars *b)
{
    double label_width = 0, end_width = 0, max = 0;
    char text[32];

    for (size_t row = 0; row < b->rows; row++) {
        label_width = fmax(label_width, plot_text_width(b->labels[row]));
        label_width = fmax(label_width, plot_text_width(sublabel_of(b, row)));
        end_width = fmax(end_width, plot_text_width(print_end(b, row, text)));
        max = fmax(max, fmax(length_of(b, row), b->max ? plot_amount(b->max[row]) : 0));
    }
    return (plot_frame){
        .x = {b->axis, .max = max > 0 ? max : 1},
        .left = PLOT_MARGIN + fmin(label_width, MAX_LABEL_WIDTH) + 6,
        .right = PLOT_WIDTH - PLOT_MARGIN - end_width - 6,
        .top = 4,
        .bottom = 6 + height_before(b, b->rows)
    };
}

static void add_row(plot_figure *to, const plot_frame *f, const plot_bars *b,
                    size_t row)
{
    const double y = f->top + height_before(b, row) + ROW_HEIGHT / 2.0;
    double x = f->left, sum = 0;
    char text[32];

    plot_add_text(to, (plot_point){x - 6, y}, "end", MAX_LABEL_WIDTH, b->labels[row]);
    if (*sublabel_of(b, row))
        plot_add_text(to, (plot_point){x - 6, y + SUBLABEL_HEIGHT}, "end",
                      MAX_LABEL_WIDTH, sublabel_of(b, row));
    for (size_t i = 0; i < b->parts; i++) {
        if (piece(b, row, i) <= 0) continue;
        const double end = plot_pixel_x(f, sum += piece(b, row, i));

        plot_begin_box(to, (plot_style){b->colors[b->part_column ? i : row]},
                       (plot_point){x, y - BAR_HEIGHT / 2.0},
                       (plot_point){end - x, BAR_HEIGHT});
        report_add(&to->elements, "><title>");
        report_add_escaped(&to->elements,
                           b->part_column ? b->names[i] : b->labels[row]);
        report_add(&to->elements, "</title></rect>\n");
        x = end;
    }
    if (b->max && plot_amount(b->max[row]) > plot_amount(b->min[row])) {
        x = plot_pixel_x(f, plot_amount(b->max[row]));
        report_add(
            &to->elements,
            "<path d=\"M%.1f,%.1fv8v-4H%.1fv-4v8\" fill=\"none\" stroke=\"var(--ink)\"/>\n",
            plot_pixel_x(f, plot_amount(b->min[row])), y - 4, x);
    }
    plot_add_text(to, (plot_point){x + 6, y}, "start", PLOT_WIDTH,
                  print_end(b, row, text));
}

/* The description is like "a: gradient 1.2, exchange 3. " */
static void tabulate(plot_figure *to, const plot_bars *b)
{
    plot_csv_text(to, b->row_column, ',');
    if (b->part_column) plot_csv_text(to, b->part_column, ',');
    plot_csv_text(to, b->value_column, '\n');
    report_add(&to->description, "In %s. ", b->axis);
    for (size_t row = 0; row < b->rows; row++) {
        report_add(&to->description, "%s%s%s:", b->labels[row],
                   *sublabel_of(b, row) ? " " : "", sublabel_of(b, row));
        for (size_t i = 0; i < b->parts; i++) {
            plot_csv_text(to, b->labels[row], ',');
            if (b->part_column) {
                plot_csv_text(to, b->names[i], ',');
                report_add(&to->description, "%s %s", i ? "," : "", b->names[i]);
            }
            plot_csv_number(to, b->value[row * b->parts + i], '\n');
            report_add(&to->description, " %.3g", piece(b, row, i));
        }
        report_add(&to->description, ". ");
    }
}

static void tabulate_ranges(plot_figure *to, const plot_bars *b)
{
    plot_figure ranges = {.wants_csv = true};

    report_add(&ranges.csv, "%s,%s,min,max\n", b->row_column, b->value_column);
    for (size_t row = 0; row < b->rows; row++) {
        plot_csv_text(&ranges, b->labels[row], ',');
        plot_csv_number(&ranges, b->value[row], ',');
        plot_csv_number(&ranges, b->min[row], ',');
        plot_csv_number(&ranges, b->max[row], '\n');
    }
    to->ranges = ranges.csv;
}

static bool is_used(const plot_bars *b, size_t part)
{
    for (size_t row = 0; row < b->rows; row++)
        if (piece(b, row, part) > 1e-9 * length_of(b, row))
            return true; /* clocks round */
    return false;
}

void plot_draw_bars(plot_figure *f, const plot_bars *b)
{
    const plot_frame frame = frame_of(b);

    f->caption = b->caption;
    if (b->rows == 0) return;
    plot_add_x_axis(f, &frame, true);
    for (size_t row = 0; row < b->rows; row++)
        add_row(f, &frame, b, row);
    for (size_t i = 0; b->part_column && i < b->parts; i++)
        if (is_used(b, i))
            plot_add_legend(f, (plot_style){b->colors[i], 0, PLOT_BOXES}, b->names[i]);
    tabulate(f, b);
    if (b->max) tabulate_ranges(f, b);
}
