/* Heartbeats between many hosts: whom an agent watches, and whom the supervisor excludes. */

#include "cli/elastic/policy/partition.h"

#include "cli/elastic/agent/peers.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { MAX_WATCHED = 18 };

static const launch_request request;
static const launch_plan plan = {.request = &request};
static const elastic_job job = {.plan = &plan};
static history run_history;
static host_table table = {.job = &job, .history = &run_history};
static partition_detector detector;

/* The channels have no descriptors, so what is sent stays in their queues. */
static void connect_hosts(size_t count)
{
    table.at = calloc(table.count = count, sizeof *table.at);
    EACH_HOST(h, &table) *h = (host){
        .processes = 1, .agent = {-1, -1, .open = true}
    };
    expect_ok(partition_open(&detector, &table));
    EACH_HOST(h, &table)
    {
        json_auto_t *endpoint = json_pack("{s:s, s:i}", "type", "endpoint", "port", 0);

        partition_take(&detector, &table, h, endpoint);
    }
}

static void close_hosts(void)
{
    EACH_HOST(h, &table) channel_close(&h->agent);
    partition_close(&detector);
    free(table.at);
}

/* The first is "listen", and the second "endpoints". */
static json_t *message_to(size_t i, bool second)
{
    const char *text = table.at[i].agent.unsent.at;

    return json_loads(second ? strchr(text, '\n') : text, JSON_DISABLE_EOF_CHECK, NULL);
}

/* Cuts `count` hosts from `first` on off from the others.  Returns whether one of them is excluded. */
static bool excludes_among(size_t first, size_t count)
{
    const host *other;

    for (size_t i = 0; i < table.count; i++) {
        json_auto_t *message = message_to(i, true);
        json_auto_t *silence = json_pack("{s:s, s:[]}", "type", "silence", "lost");
        const json_t *endpoints = json_object_get(message, "endpoints");

        cr_assert(json_array_size(endpoints) <= MAX_WATCHED + 1, "host %zu", i);
        for (size_t k = 0; k < json_array_size(endpoints); k++) {
            json_t *peer = json_object_get(json_array_get(endpoints, k), "index");

            if (((size_t)json_integer_value(peer) - first < count) !=
                (i - first < count))
                json_array_append(json_object_get(silence, "lost"), peer);
        }
        partition_take(&detector, &table, &table.at[i], silence);
    }
    const host *chosen = partition_find(&detector, &table, &other);

    return chosen && (size_t)(chosen - table.at) - first < count;
}

Test(partition, few_peers_find_a_host_or_a_minority_that_is_cut_off)
{
    static const size_t sizes[] = {3, 16, 17, 24, 100, 1024};

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const size_t n = sizes[i];

        connect_hosts(n);
        cr_assert(excludes_among(1, 1), "%zu hosts", n);
        cr_assert(excludes_among(0, n / 3), "%zu hosts", n);
        cr_assert(excludes_among(n / 2, 2 * n / 5), "%zu hosts", n);
        close_hosts();
    }
}

Test(partition, an_agent_spreads_its_heartbeats_over_their_period)
{
    const double period = 1000, timeout = HEARTBEATS_PER_TIMEOUT * period;
    agent_peers peers = {0};
    channel supervisor = {0};

    connect_hosts(64);
    json_auto_t *listen = message_to(0, false);
    json_auto_t *endpoints = message_to(0, true);

    json_object_set_new(listen, "launch", json_integer(1));
    cr_assert(peers_take(&peers, listen, &supervisor));
    cr_assert(peers_take(&peers, endpoints, &supervisor));
    for (uint64_t quarter = 0; quarter < 4; quarter++) {
        peers_advance(&peers, timeout, &supervisor);
        cr_assert(peers.datagrams->sent == quarter * peers.count / 4 + 1);
        peers.period_start -= period / 4;
    }
    peers_close(&peers);
    close_hosts();
}

Test(hosts, the_supervisor_raises_its_limit_of_descriptors)
{
    enum { HOSTS = 100 };

    static listed_host listed[HOSTS];
    struct rlimit files;

    for (int i = 0; i < HOSTS; i++)
        snprintf(listed[i].name, sizeof listed[i].name, "host%d", i);
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = HOSTS;
    cr_assert(setrlimit(RLIMIT_NOFILE, &files) == 0);
    expect_ok(hosts_take_list(&table, &(host_list){.hosts = listed, .count = HOSTS}));
    getrlimit(RLIMIT_NOFILE, &files);
    cr_assert(files.rlim_cur >= 2 * HOSTS + 5);
    free(table.at);
}
