/* given.c — the options that the user gave to a run, as opposed to those that Tally derived.
 *
 * A manifest has the flags as typed, except those of the network, which are recovered from the stored
 * communicator.  If it has no flags, as that of a program, all used options count. */

#include "base/aliases.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/request/settings.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* They change no result, or are the seed.  The communicator is read separately. */
static const char ignored[] =
    "seed out comm probe log_every checkpoint_every keep trace trace_spans timeout";

static void set(report_page *p, json_t *to, const char *name, const char *value)
{
    p->memory.failed |= json_object_set_new(to, name, json_string(value)) != 0;
}

/* Splits each spec into its member and keys, unless it is nested.  The caller owns the result. */
static json_t *split(report_page *p, json_t *options)
{
    json_t *keys = json_object(), *value;
    const char *name;

    json_object_foreach(options, name, value)
    {
        const char *text = tally_json_text_at(options, name);
        const bool has_keys = tally_settings_family(name) && !strpbrk(text, "[( ");
        size_t n = strcspn(text, has_keys ? ":" : "");

        set(p, keys, name, report_format(p, "%.*s", (int)n, text));
        for (text += n; *text++; text += n) {
            const int key = (int)strcspn(text, "=,"), skip = key + (text[key] == '=');

            n = strcspn(text, ",");
            set(p, keys, report_format(p, "%s.%.*s", name, key, text),
                report_format(p, "%.*s", (int)n - skip, text + skip));
        }
    }
    return keys;
}

/* The same text for "1e-2" and "0.01", and for a member and its alias. */
static const char *normalize(report_page *p, const char *name, const char *value)
{
    const tally_family *family = tally_settings_family(name);
    const tally_about *member = family ? tally_family_lookup(family, value) : NULL;
    double x;

    if (member) return member->name;
    return !strchr(value, 'x') && tally_text_real(value, &x)
               ? report_format(p, "%.15g", x)
               : value;
}

/* words: NULL for "--name value". */
static void add(report_page *p, report_run *r, const char *name, const char *value,
                const char *words)
{
    set(p, r->given, name, normalize(p, name, value));
    set(p, r->words, name,
        words ? words : report_format(p, "%s %s", report_flag(p, name), value));
}

static void add_network(report_page *p, report_run *r)
{
    const int ranks = report_given_ranks(r);
    const double node = fmax(strtod(report_run_key(r, "comm.node"), NULL), 1),
                 mbit = 8e-6 / strtod(report_run_key(r, "comm.beta"), NULL),
                 us = 1e6 * strtod(report_run_key(r, "comm.alpha"), NULL);
    const char *tcp = report_run_key(r, "comm.tcp");
    const bool is_rdma =
        *tcp == '0' || strcmp(report_run_key(r, "comm.tcp_byte"), "0") == 0;

    if (strtod(tally_json_text_at(r->given, "ranks"), NULL) >= ranks)
        add(p, r, "ranks", "all", "(all ranks)");
    if (!report_is_simulated(r)) {
        add(p, r, "hosts", report_format(p, "%d", ranks),
            report_format(p, "-n %d", ranks));
        add(p, r, "comm", "real", "(not simulated)");
        return;
    }
    add(p, r, "hosts", report_format(p, "%g", ranks / node), NULL);
    add(p, r, "ranks-per-host", report_format(p, "%g", node), node > 1 ? NULL : "");
    add(p, r, "link",
        report_format(p, "%g%s,%g%s%s", mbit < 999.9 ? mbit : mbit / 1000,
                      mbit < 999.9 ? "mbit" : "gbit", us < 999.9 ? us : us / 1000,
                      us < 999.9 ? "us" : "ms",
                      is_rdma ? ",rdma"
                      : *tcp  ? ",tcp"
                              : ""),
        NULL);
}

void report_read_given(report_page *p, report_run *r)
{
    json_t *flags = json_object_get(r->manifest, "flags"), *value;
    json_auto_t *typed = split(p, flags ? flags : r->used);
    const char *name, *words = NULL, *resolved = "";

    r->stored = split(p, r->used);
    r->given = json_object();
    r->words = json_object();
    add(p, r, "strategy", "allreduce", "");
    json_object_foreach(typed, name, value)
    {
        if (json_object_get(flags, name)) /* its keys follow */
            words = report_format(p, "%s %s", report_flag(p, name),
                                  tally_json_text_at(flags, name));
        if (!tally_config_field_is_of(name, ignored) &&
            (!strstr(name, ".seed") || tally_config_field_is_of(name, "data")))
            add(p, r, name, json_string_value(value), words);
    }
    add_network(p, r);
    json_object_foreach(r->stored, name, value)
    {
        if (!tally_config_field_is_of(name, ignored) && !strstr(name, ".seed") &&
            !tally_config_field_is_of(name, "data model"))
            resolved = report_format(p, "%s %s", resolved, json_string_value(value));
        if (strncmp(name, "comm.", 5) == 0 &&
            !tally_config_field_is_of(name + 5, "ranks node alpha beta seed"))
            add(p, r, name, json_string_value(value), NULL);
    }
    report_read_recorded(p, r, resolved);
    if (r->title) set(p, r->given, REPORT_TITLE, r->title);
}

static bool differs(const report_run *a, const report_run *b, const char *name)
{
    return strcmp(tally_json_text_at(a->given, name),
                  tally_json_text_at(b->given, name)) != 0;
}

/* Whether a difference in this name follows from another one.  One rank uses no link. */
static bool is_derived(const report_run *a, const report_run *b, const char *name)
{
    if (strcmp(name, "link") == 0 &&
        (report_given_ranks(a) == 1) != (report_given_ranks(b) == 1))
        return true;
    if (strcmp(name, "comm.gap") == 0 || strncmp(name, "comm.tcp", 8) == 0)
        return differs(a, b, "link");
    if (strncmp(name, "comm.", 5) == 0 ||
        tally_config_field_is_of(name, "link ranks-per-host"))
        return differs(a, b, "comm");
    return strncmp(name, "attack.", 7) == 0 && differs(a, b, "attack");
}

/* options: a list; "*": any. */
static bool was_given_otherwise(const report_run *a, const report_run *b,
                                const char *options)
{
    const char *name;
    json_t *value;

    json_object_foreach(a->given, name, value)
    {
        if (!report_is_recorded(name) &&
            (*options == '*' || tally_config_field_is_of(name, options)) &&
            !json_equal(value, json_object_get(b->given, name)) &&
            !report_given_agrees(a, b, name, false))
            return true;
    }
    return false;
}

bool report_given_agrees(const report_run *a, const report_run *b, const char *name,
                         bool counts_derived)
{
    char option[TALLY_LABEL_MOST];

    if (counts_derived || !differs(a, b, name)) return !differs(a, b, name);
    if (strcmp(name, REPORT_TITLE) == 0) return false;
    if (report_is_recorded(name)) {
        const char *causes = report_recorded_causes(a, b, name);

        return !causes || was_given_otherwise(a, b, causes) ||
               was_given_otherwise(b, a, causes);
    }
    if (is_derived(a, b, name)) return true;
    if (json_object_get(a->manifest, "flags") && json_object_get(b->manifest, "flags"))
        return false;
    /* Without flags, a value may be a default, or have been derived from the ranks. */
    if (differs(a, b, "hosts") &&
        tally_config_field_is_of(name, strchr(name, '.')
                                           ? "rule schedule exchange"
                                           : "rate batch accumulate bucket warmup"))
        return true;
    snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
    return *report_run_option(a, option) &&
           strcmp(report_run_option(a, option), report_run_option(b, option)) == 0;
}
