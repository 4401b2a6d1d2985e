/* family.c — members of a family by name: built in from its list.def, or registered. */

#include "tally/option.h"

#include "base/aliases.h"
#include "base/spec/registered.h"
#include "base/status.h"
#include "base/text.h"

#include <stdio.h>
#include <string.h>

enum { REGISTERED_MOST = 256 };

/* The registry of members added at run time: filled before any rank starts, then read.
 */
static struct {
    const tally_family *family;
    const tally_about *about;
} registered[REGISTERED_MOST];

static size_t registered_count;

const tally_about *tally_family_at(const tally_family *family, size_t i)
{
    size_t n = 0;

    for (; family->members[n]; n++)
        if (n == i) return family->members[n];
    for (size_t k = 0; k < registered_count; k++) {
        if (registered[k].family != family) continue;
        if (n++ == i) return registered[k].about;
    }
    return NULL;
}

/* A new built-in member may have a name that programs already register.  Theirs wins. */
static bool is_replaceable(const tally_about *about)
{
    return about->brings && strstr(about->brings, "provides replaceable");
}

static const tally_about *look_up(const tally_family *family, const char *name)
{
    const tally_about *about, *found = NULL;

    for (size_t i = 0; (about = tally_family_at(family, i)); i++) {
        if (strcmp(about->name, name) == 0) found = about;
        if (found && !is_replaceable(found)) break;
    }
    return found;
}

const tally_about *tally_family_lookup(const tally_family *family, const char *name)
{
    const tally_about *about = look_up(family, name);

    if (about) return about;
    return look_up(family, tally_alias_resolve(TALLY_ALIAS_MEMBER, family->name, name));
}

tally_status tally_family_find(const tally_family *family, const char *name,
                               const tally_about **about)
{
    const char *label = tally_family_label(family), *nearest = NULL;

    *about = tally_family_lookup(family, name);
    if (*about) return TALLY_OK;
    const char *advice = tally_alias_advice(TALLY_ALIAS_MEMBER, family->name, name);
    if (advice) return TALLY_FAIL(OPTION, "there is no %s %s; %s", label, name, advice);
    for (size_t i = 0; tally_family_at(family, i); i++)
        tally_text_nearer(name, tally_family_at(family, i)->name, &nearest);
    tally_alias_nearer(TALLY_ALIAS_MEMBER, family->name, name, &nearest);
    if (nearest)
        return TALLY_FAIL(OPTION, "there is no %s %s; did you mean %s?", label, name,
                          nearest);
    return TALLY_FAIL(OPTION, "there is no %s %s; tally info %s lists them", label,
                      name, label);
}

tally_status tally_family_register(const tally_family *family, const tally_about *about)
{
    const tally_about *taken = look_up(family, about->name);

    if (taken && !is_replaceable(taken))
        return TALLY_FAIL(OPTION, "%s %s is already there", tally_family_label(family),
                          about->name);
    if (registered_count == REGISTERED_MOST)
        return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT,
                                  "more than %d registered members", REGISTERED_MOST);
    registered[registered_count].family = family;
    registered[registered_count++].about = about;
    return TALLY_OK;
}

size_t tally_family_registered_count(void)
{
    return registered_count;
}

void tally_family_unregister_after(size_t count)
{
    registered_count = count;
}

tally_status tally_family_open(const tally_family *family, const char *spec,
                               const tally_about **about, void **options)
{
    char name[64], who[128];
    size_t length = strcspn(spec, ":");
    const char *pairs = spec[length] ? spec + length + 1 : NULL;

    if (length == 0 || length >= sizeof name)
        return TALLY_FAIL(OPTION, "%s \"%s\" does not start with a member's name",
                          tally_family_label(family), spec);
    memcpy(name, spec, length);
    name[length] = '\0';
    TALLY_TRY(tally_family_find(family, name, about));
    snprintf(who, sizeof who, "%s %s", tally_family_label(family),
             tally_member_label(family, (*about)->name));
    TALLY_TRY(tally_options_open(who, *about, pairs, options));
    return TALLY_OK;
}
