/* sheet.h — a page written from top to bottom: as HTML, or as Markdown.
 *
 * Every word that is handed over is escaped here; nothing else writes markup. */

#ifndef TALLY_CLI_REPORT_SHEET_H
#define TALLY_CLI_REPORT_SHEET_H

#include "tools/report/text.h"

typedef enum report_style { REPORT_HTML, REPORT_MARKDOWN } report_style;

/* Consecutive facts, pictures or folded tables stand side by side.  The first table after a single picture
 * is open, beside it. */
typedef enum sheet_group {
    SHEET_NO_GROUP,
    SHEET_FACTS,
    SHEET_PICTURES,
    SHEET_TABLES
} sheet_group;

enum { SHEET_MAX_LINKS = 24 };

typedef struct sheet_link {
    const char *id, *title;
} sheet_link;

typedef struct report_sheet {
    report_style style;
    tally_strbuf text;
    int tables;                        /* so far */
    bool begun;                        /* a line of code has a word */
    sheet_group group;                 /* the open one */
    sheet_link links[SHEET_MAX_LINKS]; /* the table of contents */
    size_t link_count, contents_at;
    sheet_link next; /* a section that has no contents yet, or NULLs */
    const char *explanation;
    bool folds_next;
    bool is_in_fold; /* of a section */
    int pictures;    /* in that group */
    bool unfolds;    /* the next folded table */
    size_t at, last; /* the cell of a row that comes next, and the last one */
} report_sheet;

/* A style sheet that stands for itself: nothing is loaded. */
void report_add_css(tally_strbuf *text);

void sheet_begin(report_sheet *s, const char *title);
void sheet_end(report_sheet *s, const char *words); /* at the foot */

/* A section; id: a word of letters, for links.  It is left out if nothing but its explanation
 * follows.  The texts must last until sheet_end. */
void sheet_section(report_sheet *s, const char *id, const char *title, bool folded);
void sheet_explain(report_sheet *s, const char *words);
void sheet_part(report_sheet *s, const char *title); /* of a section */
void sheet_say(report_sheet *s, const char *format, ...) TALLY_PRINTF(2, 3);

/* A line of a shell, word by word; lines break between words where they can. */
void sheet_code_begin(report_sheet *s);
void sheet_code_word(report_sheet *s, const char *word);
void sheet_code_end(report_sheet *s);

/* A few numbers that stand out, HTML only: "98.4 %" under "Test accuracy". */
void sheet_fact(report_sheet *s, const char *name, const char *value);

/* A picture, HTML only; svg is markup already. */
void sheet_picture(report_sheet *s, const char *svg, const char *caption,
                   const char *note); /* under it; "": none */

/* A table; `folded`: the reader opens it.  A head "#seconds" stands over numbers. Cells
 * follow, row by row: the first of a row is its head. */
void sheet_table_begin(report_sheet *s, bool folded, const char *caption, size_t count,
                       const char *const *heads);
void sheet_words(report_sheet *s, const char *words);
void sheet_number(report_sheet *s, double x);
void sheet_percent(report_sheet *s, double share); /* 0.984 is shown as 98.40 % */
/* x is shown as `text`, followed by `range` in small letters. */
void sheet_mean(report_sheet *s, double x, const char *text, const char *range);
void sheet_no_cell(report_sheet *s); /* there is no value */
void sheet_table_end(report_sheet *s);

/* The value if it is known, else an empty cell. */
void sheet_number_if(report_sheet *s, bool known, double x);
void sheet_percent_if(report_sheet *s, bool known, double share);

#endif
