/* series.c — a series is a set of runs that differ only in the seed.  Its legend names what differs
 * from the other series. */

#include "tools/report/series/series.h"

#include "data/json.h"
#include "plan/request/names.h"
#include "tools/report/annotations.h"
#include "tools/report/page.h"

#include <string.h>

/* Runs that differ in more options are unrelated, and are named by their folders. */
enum { MAX_LEGEND_OPTIONS = 7 };

static bool is_excepted(const char *name, const char *except)
{
    return strcmp(name, except) == 0 || tally_config_field_is_of(name, except);
}

size_t report_count_differences(const report_page *p, size_t i, size_t k,
                                const char *except, bool counts_derived)
{
    const report_run *a = &p->runs[i], *b = &p->runs[k];
    const char *name;
    json_t *value;
    size_t count = 0;

    if (strcmp(except, "attack.ranks") == 0 &&
        !(*report_attack(a) && *report_attack(b)))
        except = "attack"; /* a run without an attack has no attackers */
    json_object_foreach(p->varied, name, value)
    {
        count += !is_excepted(name, except) &&
                 !report_given_agrees(a, b, name, counts_derived);
    }
    return count;
}

/* Agreement is not transitive: a run on one rank agrees with those on any link.  So a run must agree with
 * all that have been chosen, and those with exactly the options of run k come first. */
report_set report_runs_like(const report_page *p, size_t k, const char *except)
{
    report_set like = report_only(k);

    for (size_t n = 0; n < 2 * p->count; n++) {
        const size_t i = n % p->count;
        report_set rest = like;

        while (rest &&
               !report_count_differences(p, i, report_first(rest), except, n == i))
            rest &= rest - 1;
        if (!rest) like |= report_only(i);
    }
    return like;
}

/* What stands for a series that no option tells apart. */
static const char *name_default(report_page *p, size_t k)
{
    const char *strategy = tally_json_text_at(p->runs[k].given, "strategy");

    if (json_object_get(p->varied, "attack") && !*report_attack(&p->runs[k]))
        return "no attack";
    return strcmp(strategy, "allreduce") != 0 ? strategy
                                              : report_method(p, &p->runs[k]);
}

/* A user's name stands for all that its runs share. */
static bool needs_words(const report_page *p, const report_run *r, const char *name)
{
    if (!r->title)
        return json_object_get(p->varied, name) ||
               (strcmp(name, "attack") == 0 && *report_attack(r) && !*p->shared_attack);
    for (const report_run *other = p->runs; other < p->runs + p->count; other++)
        if (report_given_agrees(r, other, REPORT_TITLE, false) &&
            !report_given_agrees(r, other, name, false))
            return true;
    return false;
}

/* The name of a method needs no flag. */
static const char *without_flag(const char *name, const char *words)
{
    return *words == '-' && tally_config_field_is_of(name, "strategy codec") &&
                   (!strchr(name, '.') || strchr(words, ':'))
               ? strchr(words, ' ') + 1
               : words;
}

const char *report_words_of(report_page *p, size_t k, const char *except)
{
    const report_run *r = &p->runs[k];
    const char *text = r->title ? r->title : "", *last = "", *name;
    json_t *value;

    json_object_foreach(r->words, name, value)
    {
        const char *words = json_string_value(value);

        if (!needs_words(p, r, name) || !*words || is_excepted(name, except) ||
            strcmp(words, last) == 0)
            continue;
        if (strcmp(words, tally_json_text_at(r->words, except)) == 0) /* in one spec */
            words = report_format(p, "%s %s", report_flag(p, name),
                                  tally_json_text_at(r->given, name));
        const bool continues_spec = strncmp(name, "codec.", 6) == 0 &&
                                    strncmp(last, "--compression", 13) == 0 &&
                                    strncmp(words, "--compression.", 14) == 0;

        if (!*text && report_is_recorded(name)) text = name_default(p, k);
        if (continues_spec)
            text = report_format(p, "%s%c%s=%s", text, strpbrk(last, ":.") ? ',' : ':',
                                 name + 6, strchr(words, ' ') + 1);
        else
            text = report_format(p, "%s%s%s", text, *text ? " " : "",
                                 without_flag(name, words));
        last = words;
    }
    return text;
}

const char *report_omitted(report_page *p, report_set runs, const char *reason)
{
    const char *text = "";

    for (; runs; runs &= runs - 1)
        text = report_format(p, "%s%s%s", text, *text ? ", " : "",
                             p->name[report_first(runs)]);
    return *text ? report_format(p, "Omitted (%s): %s. ", reason, text) : "";
}

/* A single run also has its name, which the tables show, unless hosts tell it apart or the name is a path. */
const char *report_name_without_hosts(report_page *p, size_t k)
{
    const bool is_described = p->runs[k].title || p->are_related;
    const int others = report_count(p->series[k]) - 1;
    const char *words = is_described ? report_words_of(p, k, "hosts") : "";

    if (is_described && (others || p->runs[k].title || strchr(p->name[k], '/') ||
                         json_object_get(p->varied, "hosts")))
        return *words ? words : name_default(p, k);
    if (others) return report_format(p, "%s and %d more", p->name[k], others);
    if (!*words) return p->name[k];
    return strstr(words, p->name[k]) ? words
                                     : report_format(p, "%s: %s", p->name[k], words);
}

static const char *name_series(report_page *p, size_t k)
{
    const report_run *r = &p->runs[k];
    const char *name = report_name_without_hosts(p, k),
               *hosts = tally_json_text_at(r->given, "hosts");

    if (!(p->are_related || r->title) || !needs_words(p, r, "hosts")) return name;
    return report_format(p, "%s on %s %s%s", name, hosts,
                         report_is_simulated(r) ? "host" : "rank",
                         strcmp(hosts, "1") == 0 ? "" : "s");
}

/* The keys of an option that varies do not count.  Runs that the user has named need no legend of options. */
static bool are_related(report_page *p)
{
    size_t options = 0, named = 0;
    const char *name;
    json_t *value;

    json_object_foreach(p->varied, name, value)
    {
        const int n = (int)strcspn(name, ".");

        options +=
            !report_is_recorded(name) &&
            !(name[n] && json_object_get(p->varied, report_format(p, "%.*s", n, name)));
    }
    for (size_t k = 0; k < p->count; k++)
        named += p->runs[k].title != NULL;
    return options <= MAX_LEGEND_OPTIONS || named == p->count;
}

void report_find_series(report_page *p)
{
    const char *name;
    json_t *value;

    p->varied = json_object();
    for (report_run *r = p->runs; r < p->runs + p->count; r++) {
        report_read_given(p, r);
        const char *attack =
            *report_attack(r) ? tally_json_text_at(r->words, "attack") : "";

        p->shared_attack =
            r == p->runs || strcmp(attack, p->shared_attack) == 0 ? attack : "";
    }
    for (report_run *a = p->runs; a < p->runs + p->count; a++)
        json_object_foreach(a->given, name, value)
        {
            for (report_run *b = p->runs;
                 b < p->runs + p->count && !json_object_get(p->varied, name); b++)
                if (!report_given_agrees(a, b, name, false))
                    p->memory.failed |=
                        json_object_set_nocheck(p->varied, name, value) != 0;
        }
    p->are_related = are_related(p);
    for (report_set left = report_all(p); left;) {
        const size_t first = report_first(left);
        const report_set runs = left & report_runs_like(p, first, "");

        for (report_set rest = runs; rest; rest &= rest - 1) {
            const size_t k = report_first(rest);

            p->series[k] = runs;
            p->series_name[k] = name_series(p, first);
            p->legend[k] = report_with_used_ranks(p, first, p->series_name[k]);
        }
        left &= ~runs;
    }
}
