/* sheet.c — a page written from top to bottom: as HTML, or as Markdown.
 *
 * A number stands in HTML as <data value="0.12067661628427591">0.1207</data>: short for
 * people, exact for programs. */

#include "tools/report/sheet.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static bool is_html(const report_sheet *s)
{
    return s->style == REPORT_HTML;
}

static void add_words(report_sheet *s, const char *words)
{
    if (is_html(s))
        report_add_escaped(&s->text, words);
    else
        report_add_markdown(&s->text, words);
}

/* Ends the open group of blocks, unless it is this one. */
static void enter_group(report_sheet *s, sheet_group group)
{
    static const char *const tags[][2] = {
        [SHEET_NO_GROUP] = {"",                           ""        },
        [SHEET_FACTS] = {"<dl class=\"facts\">\n",     "</dl>\n" },
        [SHEET_PICTURES] = {"<div class=\"pictures\">\n", "</div>\n"},
        [SHEET_TABLES] = {"<div class=\"tables\">\n",   "</div>\n"},
    };

    if (!is_html(s) || group == s->group) return;
    s->unfolds = group == SHEET_TABLES && s->pictures == 1;
    report_add(&s->text, "%s%s", tags[s->group][1],
               s->unfolds ? "<div class=\"tables beside\">\n" : tags[group][0]);
    s->group = group;
    s->pictures = 0;
}

/* <tag>words</tag>, or the same after `mark`. */
static void add_line(report_sheet *s, const char *open, const char *close,
                     const char *mark, const char *words)
{
    report_add(&s->text, "%s", is_html(s) ? open : mark);
    add_words(s, words);
    report_add(&s->text, "%s\n", is_html(s) ? close : "\n");
}

void sheet_begin(report_sheet *s, const char *title)
{
    if (is_html(s)) {
        report_add(&s->text,
                   "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta "
                   "charset=\"utf-8\"/>\n<meta name=\"viewport\" "
                   "content=\"width=device-width, initial-scale=1\"/>\n"
                   "<meta name=\"color-scheme\" content=\"light dark\"/>\n<title>");
        report_add_escaped(&s->text, title);
        report_add(&s->text, "</title>\n<style>\n");
        report_add_css(&s->text);
        report_add(&s->text, "</style>\n</head>\n<body>\n<main>\n");
    }
    add_line(s, "<h1>", "</h1>", "# ", title);
    s->contents_at = s->text.n;
}

static void end_fold(report_sheet *s)
{
    if (s->is_in_fold)
        report_add(&s->text, "%s</details>\n\n", is_html(s) ? "</div>\n" : "");
    s->is_in_fold = false;
}

/* The link leads into a fold, which a browser then opens. */
static void write_heading(report_sheet *s)
{
    const char *id = s->next.id, *suffix = s->folds_next ? "-title" : "";

    end_fold(s);
    s->is_in_fold = s->folds_next;
    if (is_html(s))
        report_add(&s->text,
                   "</section>\n<section aria-labelledby=\"%s%s\">\n%s<h2 id=\"%s%s\">",
                   id, suffix,
                   s->is_in_fold ? "<details class=\"fold\">\n<summary>" : "", id,
                   suffix);
    add_line(s, "", s->is_in_fold ? "</h2></summary>" : "</h2>", "## ", s->next.title);
    if (s->is_in_fold)
        report_add(&s->text,
                   is_html(s) ? "<div id=\"%s\">\n"
                              : "<details><summary>Show</summary>\n\n",
                   id);
    if (s->explanation) add_line(s, "<p>", "</p>", "", s->explanation);
    if (s->link_count < SHEET_MAX_LINKS) s->links[s->link_count++] = s->next;
    s->next.id = NULL;
}

/* Precedes each block. */
static void enter(report_sheet *s, sheet_group group)
{
    if (s->next.id) write_heading(s);
    enter_group(s, group);
}

static void insert_contents(report_sheet *s)
{
    TALLY_SCOPED_STRBUF rest = s->text;
    const char *text = tally_strbuf_text(&rest).at;

    s->text = (tally_strbuf){.failed = rest.failed};
    if (rest.failed) return;
    tally_strbuf_add(&s->text, text, s->contents_at);
    report_add(&s->text, "<nav aria-label=\"Contents\">\n<ul>\n");
    for (const sheet_link *link = s->links; link < s->links + s->link_count; link++) {
        report_add(&s->text, "<li><a href=\"#%s\">", link->id);
        add_line(s, "", "</a></li>", "", link->title);
    }
    report_add(&s->text, "</ul>\n</nav>\n<section>\n%s", text + s->contents_at);
}

void sheet_end(report_sheet *s, const char *words)
{
    enter_group(s, SHEET_NO_GROUP);
    end_fold(s);
    add_line(s, "</section>\n<footer>\n<p>",
             "</p>\n</footer>\n</main>\n</body>\n</html>", "", words);
    if (is_html(s)) insert_contents(s);
}

void sheet_section(report_sheet *s, const char *id, const char *title, bool folded)
{
    enter_group(s, SHEET_NO_GROUP);
    s->next = (sheet_link){id, title};
    s->folds_next = folded;
    s->explanation = NULL;
}

void sheet_explain(report_sheet *s, const char *words)
{
    s->explanation = words;
}

void sheet_part(report_sheet *s, const char *title)
{
    enter(s, SHEET_NO_GROUP);
    add_line(s, "<h3>", "</h3>", "### ", title);
}

void sheet_say(report_sheet *s, const char *format, ...)
{
    char words[2048];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    enter(s, SHEET_NO_GROUP);
    add_line(s, "<p>", "</p>", "", words);
}

void sheet_code_begin(report_sheet *s)
{
    enter(s, SHEET_NO_GROUP);
    s->begun = false;
    report_add(&s->text, "%s", is_html(s) ? "<pre tabindex=\"0\"><code>" : "    ");
}

/* Markdown's block of code takes every character as it is, but for the end of a line.
 */
void sheet_code_word(report_sheet *s, const char *word)
{
    if (s->begun) report_add(&s->text, " ");
    s->begun = true;
    if (is_html(s)) {
        report_add(&s->text, "<span>");
        report_add_escaped(&s->text, word);
        report_add(&s->text, "</span>");
        return;
    }
    for (; *word; word++)
        report_add(&s->text, "%c", *word == '\n' || *word == '\r' ? ' ' : *word);
}

void sheet_code_end(report_sheet *s)
{
    report_add(&s->text, "%s", is_html(s) ? "</code></pre>\n" : "\n\n");
}

/* ---- facts and pictures ---- */

void sheet_fact(report_sheet *s, const char *name, const char *value)
{
    if (!is_html(s)) return;
    enter(s, SHEET_FACTS);
    add_line(s, "<div><dt>", "</dt>", "", name);
    add_line(s, "<dd>", "</dd></div>", "", value);
}

void sheet_picture(report_sheet *s, const char *svg, const char *caption,
                   const char *note)
{
    if (!is_html(s)) return;
    enter(s, SHEET_PICTURES);
    s->pictures++;
    add_line(s, "<figure>\n<figcaption>", "</figcaption>", "", caption);
    report_add(&s->text, "%s", svg);
    if (*note) add_line(s, "<p>", "</p>", "", note);
    report_add(&s->text, "</figure>\n");
}

/* ---- tables ---- */

static void begin_html_table(report_sheet *s, bool folded, const char *caption)
{
    tally_strbuf *t = &s->text;

    if (folded) {
        report_add(t, "<details%s>\n<summary>", s->unfolds ? " open=\"open\"" : "");
        s->unfolds = false;
        add_line(s, "", "</summary>", "", caption);
    }
    /* What scrolls must be reached by the keyboard, and say what it is. */
    report_add(t,
               "<div class=\"table\" role=\"region\" tabindex=\"0\" "
               "aria-labelledby=\"table%d\">\n<table>\n<caption id=\"table%d\">",
               s->tables, s->tables);
    report_add_escaped(t, caption);
    report_add(t, "</caption>\n<thead>\n<tr>");
}

void sheet_table_begin(report_sheet *s, bool folded, const char *caption, size_t count,
                       const char *const *heads)
{
    enter(s, folded ? SHEET_TABLES : SHEET_NO_GROUP);
    s->tables++;
    s->at = 0;
    s->last = count - 1;
    if (is_html(s))
        begin_html_table(s, folded, caption);
    else
        add_line(s, "", "", "", caption);
    for (size_t i = 0; i < count; i++) {
        bool number = heads[i][0] == '#';

        report_add(&s->text, "%s%s", is_html(s) ? "<th scope=\"col\"" : "| ",
                   !is_html(s) ? ""
                   : number    ? " class=\"number\">"
                               : ">");
        add_words(s, heads[i] + number);
        report_add(&s->text, "%s", is_html(s) ? "</th>" : " ");
    }
    report_add(&s->text, "%s\n", is_html(s) ? "</tr>\n</thead>\n<tbody>" : "|");
    for (size_t i = 0; !is_html(s) && i < count; i++)
        report_add(&s->text, "| ---%s %s", heads[i][0] == '#' ? ":" : "",
                   i == count - 1 ? "|\n" : "");
}

static void open_cell(report_sheet *s, const char *class)
{
    if (!is_html(s)) {
        report_add(&s->text, "| ");
        return;
    }
    if (s->at == 0) report_add(&s->text, "<tr>");
    report_add(&s->text, "<%s%s>", s->at == 0 ? "th scope=\"row\"" : "td", class);
}

static void close_cell(report_sheet *s)
{
    bool last = s->at == s->last;

    if (is_html(s))
        report_add(&s->text, "</%s>%s", s->at == 0 ? "th" : "td",
                   last ? "</tr>\n" : "");
    else
        report_add(&s->text, " %s", last ? "|\n" : "");
    s->at = last ? 0 : s->at + 1;
}

/* A member's options may go on in the next line: after a comma. */
static void add_breakable(report_sheet *s, const char *words)
{
    char piece[256];

    while (*words) {
        size_t n = strcspn(words, ",");

        n += words[n] == ',';
        if (n >= sizeof piece) break;
        snprintf(piece, sizeof piece, "%.*s", (int)n, words);
        add_words(s, piece);
        if (is_html(s) && words[n]) report_add(&s->text, "<wbr/>");
        words += n;
    }
    add_words(s, words);
}

void sheet_words(report_sheet *s, const char *words)
{
    open_cell(s, "");
    add_breakable(s, words);
    close_cell(s);
}

static void open_number(report_sheet *s, double x)
{
    open_cell(s, " class=\"number\"");
    if (!is_html(s)) return;
    report_add(&s->text, "<data value=\"");
    report_add_exact(&s->text, x);
    report_add(&s->text, "\">");
}

static void close_number(report_sheet *s)
{
    if (is_html(s)) report_add(&s->text, "</data>");
    close_cell(s);
}

void sheet_number(report_sheet *s, double x)
{
    open_number(s, x);
    report_add_number(&s->text, x);
    close_number(s);
}

void sheet_percent(report_sheet *s, double share)
{
    open_number(s, share);
    if (isfinite(share))
        report_add(&s->text, "%.2f %%", 100 * share);
    else
        report_add_number(&s->text, share);
    close_number(s);
}

void sheet_mean(report_sheet *s, double x, const char *text, const char *range)
{
    open_number(s, x);
    add_words(s, text);
    if (is_html(s)) report_add(&s->text, "</data>");
    if (*range) report_add(&s->text, " %s", is_html(s) ? "<small>" : "");
    add_words(s, range);
    if (*range && is_html(s)) report_add(&s->text, "</small>");
    close_cell(s);
}

void sheet_no_cell(report_sheet *s)
{
    open_cell(s, "");
    close_cell(s);
}

void sheet_number_if(report_sheet *s, bool known, double x)
{
    if (known)
        sheet_number(s, x);
    else
        sheet_no_cell(s);
}

void sheet_percent_if(report_sheet *s, bool known, double share)
{
    if (known)
        sheet_percent(s, share);
    else
        sheet_no_cell(s);
}

void sheet_table_end(report_sheet *s)
{
    report_add(&s->text, "%s%s\n", is_html(s) ? "</tbody>\n</table>\n</div>" : "",
               s->group == SHEET_TABLES ? "\n</details>" : "");
}
