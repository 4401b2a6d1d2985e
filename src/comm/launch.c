/* launch.c — the family of comms, and the start of one: a body for each rank. */

#include "comm/comm.h"
#include "comm/nodes.h"
#include "comm/transport/mpi/launcher.h"

#include <stdlib.h>
#include <string.h>

static const tally_about *const members[] = {
#define COMM(name) &tally_comm_##name.about,
#include "comm/list.def"
#undef COMM
    NULL,
};

const tally_family tally_comm_family = {
    .name = "comm",
    .flag = "--comm",
    .brief = "how ranks send messages to each other",
    .members = members,
};

tally_status tally_register_comm(const tally_comm_ops *ops)
{
    return tally_family_register(&tally_comm_family, &ops->about);
}

static const char *chosen(const char *spec)
{
    if (strcmp(spec, "auto") != 0) return spec;
#ifdef TALLY_HAS_MPI
    if (tally_launcher_present(getenv)) return "mpi";
#endif
    return "self";
}

typedef struct visit {
    tally_body body;
    void *context;
} visit;

static tally_status run_body(tally_comm *c, void *context)
{
    const visit *v = context;
    tally_status status = v->body(c, v->context);

    free(c->waited);
    tally_nodes_close(c->topology);
    c->topology = NULL;
    c->waited = NULL;
    c->waited_room = 0;
    return status;
}

/* A member by its spec, with its options. */
static tally_status find(const char *spec, const tally_about **about, void **options)
{
    spec = chosen(spec);
#ifndef TALLY_HAS_MPI
    if (strcmp(spec, "mpi") == 0 || strncmp(spec, "mpi:", 4) == 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "comm mpi: this build of Tally has no MPI; build "
                          "it with -DTALLY_MPI=ON");
#endif
    return tally_family_open(&tally_comm_family, spec, about, options);
}

tally_status tally_launch(const char *spec, tally_body body, void *context)
{
    visit v = {body, context};
    const tally_about *about;
    void *options;

    TALLY_TRY(find(spec, &about, &options));
    /* The head of a comm's table is its first field. */
    const tally_comm_ops *ops = (const tally_comm_ops *)(const void *)about;
    tally_status status = ops->launch(options, run_body, &v);
    tally_options_close(about, options);
    return status;
}

static tally_status open_from(tally_comm **c, const char *spec, const void *from)
{
    const tally_about *about = NULL;
    void *options = NULL;

    TALLY_TRY(find(spec, &about, &options));
    const tally_comm_ops *ops = (const tally_comm_ops *)(const void *)about;
    tally_status status =
        ops->open ? ops->open(options, from, c)
                  : TALLY_FAIL(UNSUPPORTED,
                               "comm %s runs its ranks itself: start them with "
                               "tally_launch, or open self or mpi",
                               about->name);
    if (status) {
        tally_options_close(about, options);
        return status;
    }
    (*c)->opened = about;
    (*c)->own_options = options;
    return TALLY_OK;
}

tally_status tally_comm_open(tally_comm **c, const char *spec)
{
    return open_from(c, spec, NULL);
}

tally_status tally_comm_open_mpi(tally_comm **c, const void *mpi_comm)
{
    return open_from(c, "mpi", mpi_comm);
}

tally_status tally_launch_alone(tally_body body, void *context)
{
    visit v = {body, context};

    return tally_self_enter(run_body, &v);
}
