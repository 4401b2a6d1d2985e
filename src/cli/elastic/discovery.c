/* discovery.c — the list of hosts that a job may use.
 *
 *     NAME    NAME slots=K    NAME:K    # a comment
 *
 * These lines come from a file, a script, --host or Slurm; without any, the list is this
 * host.  A name that is repeated adds its slots, as in PBS's node file. */

#include "cli/elastic/discovery.h"

#include "base/file.h"
#include "base/system/clock.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SCRIPT_SECONDS = 60, MAX_LIST_BYTES = 1 << 24, MAX_SLOTS = 4096 };

bool discovery_in_slurm(void)
{
    return getenv("SLURM_JOB_ID") && getenv("SLURM_JOB_NODELIST");
}

static bool lists_allocation(const elastic_job *job)
{
    return !job->host_file && !job->host_names && !job->discovery_script &&
           discovery_in_slurm();
}

static const char *source_of(const elastic_job *job)
{
    return job->host_file          ? job->host_file
           : job->discovery_script ? job->discovery_script
           : job->host_names       ? "--host"
                                   : "scontrol show hostnames";
}

/* ---- the text ---- */

static tally_status add_host(host_list *list, const char *name, uint64_t slots)
{
    for (listed_host *h = list->hosts; h && h < list->hosts + list->count; h++)
        if (strcmp(h->name, name) == 0) {
            h->slots = (h->slots ? h->slots : 1) + (slots ? slots : 1);
            return TALLY_OK;
        }
    TALLY_TRY(tally_array_reserve(&list->hosts, &list->capacity, list->count + 1,
                                  sizeof *list->hosts));
    snprintf(list->hosts[list->count].name, HOST_NAME_BYTES, "%s", name);
    list->hosts[list->count++].slots = slots;
    return TALLY_OK;
}

/* It becomes an argument of ssh. */
static bool is_host_name(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";

    return *name && *name != '-' && !name[strspn(name, allowed)] &&
           strlen(name) < HOST_NAME_BYTES;
}

static tally_status parse_line(host_list *list, char *line, const char *source,
                               int number)
{
    const char *slots_text = NULL;
    uint64_t slots = 0;
    char *rest;

    line[strcspn(line, "#")] = '\0';
    char *name = strtok_r(line, " \t\r", &rest);

    if (!name) return TALLY_OK;
    char *colon = strchr(name, ':');
    bool valid = true;

    if (colon) *colon = '\0';
    if (colon) slots_text = colon + 1;
    for (const char *word; (word = strtok_r(NULL, " \t\r", &rest));)
        if (strncmp(word, "slots=", 6) == 0)
            slots_text = word + 6;
        else
            valid &= strncmp(word, "max", 3) == 0; /* Open MPI's max_slots */
    if (slots_text)
        valid &= tally_text_count(slots_text, &slots) && slots && slots <= MAX_SLOTS;
    if (valid && is_host_name(name)) return add_host(list, name, slots);
    return TALLY_FAIL(FORMAT, "%s:%d: expected NAME, NAME slots=K or NAME:K", source,
                      number);
}

/* SLURM_TASKS_PER_NODE is "2(x3),1" for 2, 2, 2 and 1 tasks. */
static void take_slots_of_slurm(host_list *list)
{
    char *text = getenv("SLURM_TASKS_PER_NODE");

    for (size_t i = 0; text; text = strchr(text, ',')) {
        const uint64_t tasks = strtoull(text + (*text == ','), &text, 10);
        uint64_t nodes =
            strncmp(text, "(x", 2) == 0 ? strtoull(text + 2, &text, 10) : 1;

        while (nodes-- > 0 && i < list->count)
            list->hosts[i++].slots = tasks;
    }
}

static bool same_text(const tally_strbuf *a, const tally_strbuf *b)
{
    return a->n == b->n && (!a->n || memcmp(a->at, b->at, a->n) == 0);
}

/* d->list <- d->latest. */
static tally_status accept_latest(discovery *d, bool *changed)
{
    TALLY_SCOPED_ARENA arena = {0};
    char *copy = tally_arena_adopt(&arena, strdup(d->latest.n ? d->latest.at : ""));
    char *rest = copy;
    host_list list = {0};
    tally_status status = tally_strbuf_status(&d->latest);

    if (!copy) return TALLY_FAIL(MEMORY, "no memory for the list of hosts");
    d->failing &= !same_text(&d->latest, &d->accepted);
    if (same_text(&d->latest, &d->accepted)) return status;
    for (int number = 1; !status && rest; number++)
        status = parse_line(&list, strsep(&rest, "\n"), source_of(d->job), number);
    free(status ? list.hosts : d->list.hosts);
    TALLY_TRY(status);
    if (lists_allocation(d->job)) take_slots_of_slurm(&list);
    d->list = list;
    tally_strbuf_close(&d->accepted);
    if (d->latest.n) tally_strbuf_add(&d->accepted, d->latest.at, d->latest.n);
    *changed = true;
    return TALLY_OK;
}

/* ---- its sources ---- */

/* A text counts once it has been read twice, since an editor may have been writing it. */
static tally_status read_file(discovery *d, bool *changed)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    d->due = tally_monotonic_seconds() + d->job->timeout / 10;
    TALLY_TRY(tally_file_read(d->job->host_file, MAX_LIST_BYTES, &text, &n));
    if (same_text(&d->latest, &(tally_strbuf){text, n}))
        return accept_latest(d, changed);
    tally_strbuf_close(&d->latest);
    tally_strbuf_add(&d->latest, text, n);
    return TALLY_OK;
}

static tally_status start_script(discovery *d)
{
    SCOPED_COMMAND command = {0};
    const char *script = d->job->discovery_script;

    if (script)
        command_add(&command, "%s%s",
                    !strchr(script, '/') && tally_file_exists(script) ? "./" : "",
                    script);
    else
        command_add_split(&command, source_of(d->job));
    tally_strbuf_close(&d->latest);
    d->due = tally_monotonic_seconds() + SCRIPT_SECONDS;
    TALLY_TRY(child_start(&d->script, &command, CHILD_OUTPUT, SIGKILL));
    fcntl(d->script.out, F_SETFL, O_NONBLOCK);
    return TALLY_OK;
}

static void end_script(discovery *d)
{
    if (d->script.pid) close(d->script.out);
    child_kill(&d->script);
    d->due = tally_monotonic_seconds() + d->job->timeout;
}

static tally_status read_script(discovery *d, bool *changed)
{
    const bool ended = child_has_ended(&d->script);
    char bytes[4096];
    ssize_t n;

    while (d->latest.n < MAX_LIST_BYTES &&
           (n = read(d->script.out, bytes, sizeof bytes)) > 0)
        tally_strbuf_add(&d->latest, bytes, (size_t)n);
    if (!ended && tally_monotonic_seconds() < d->due) return TALLY_OK;
    end_script(d);
    if (!ended)
        return TALLY_FAIL(FILE, "%s has not ended within %d s", source_of(d->job),
                          SCRIPT_SECONDS);
    if (d->script.code == 0) return accept_latest(d, changed);
    return TALLY_FAIL(FILE, "%s has failed with code %d", source_of(d->job),
                      d->script.code);
}

static tally_status read_first(discovery *d)
{
    const elastic_job *job = d->job;
    bool changed;

    if (job->host_file) {
        TALLY_TRY(read_file(d, &changed));
        return accept_latest(d, &changed);
    }
    if (job->host_names) {
        tally_strbuf_add_replacing(&d->latest, tally_passage_of(job->host_names), ",",
                                   "\n");
        return accept_latest(d, &changed);
    }
    if (!job->discovery_script && !lists_allocation(job))
        return add_host(&d->list, "localhost", job->max_processes);
    TALLY_TRY(start_script(d));
    while (d->script.pid) {
        poll(NULL, 0, 10);
        TALLY_TRY(read_script(d, &changed));
    }
    return TALLY_OK;
}

/* ---- open, update and close ---- */

tally_status discovery_open(discovery *d)
{
    const elastic_job *job = d->job;

    TALLY_TRY(read_first(d));
    if (job->host_file || job->discovery_script || d->list.count >= job->min_hosts)
        return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "the job has %zu host%s, fewer than --min-hosts %llu; only a "
                      "--hostfile or --host-discovery-script can add more",
                      d->list.count, tally_text_plural(d->list.count),
                      (unsigned long long)job->min_hosts);
}

bool discovery_update(discovery *d)
{
    const bool due = tally_monotonic_seconds() >= d->due;
    tally_status status = TALLY_OK;
    bool changed = false;

    if (d->script.pid)
        status = read_script(d, &changed);
    else if (due && d->job->host_file)
        status = read_file(d, &changed);
    else if (due && d->job->discovery_script)
        status = start_script(d);
    if (status && !d->failing)
        fprintf(stderr, "tally launch: warning: %s; the hosts stay as they were\n",
                tally_error_sentence());
    d->failing = (d->failing || status) && !changed;
    return changed;
}

void discovery_close(discovery *d)
{
    end_script(d);
    free(d->list.hosts);
    tally_strbuf_close(&d->accepted);
    tally_strbuf_close(&d->latest);
}
