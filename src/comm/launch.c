/* launch.c — the family of communicators; launches a body on every rank of one. */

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
    .brief = "the transport that carries messages between ranks",
    .members = members,
};

tally_status tally_register_comm(const tally_comm_ops *ops)
{
    return tally_family_register(&tally_comm_family, &ops->about);
}

static const char *resolve_auto(const char *spec)
{
    if (strcmp(spec, "auto") != 0) return spec;
#ifdef TALLY_HAS_MPI
    if (tally_launcher_present(getenv)) return "mpi";
#endif
    return "self";
}

tally_status tally_launch_body(tally_comm *c, void *context)
{
    const tally_launch_args *args = context;
    tally_status status = args->body(c, args->context);

    free(c->waited);
    tally_nodes_close(c->topology);
    c->topology = NULL;
    c->waited = NULL;
    c->waited_room = 0;
    return status;
}

/* Looks up a member and parses its options. */
static tally_status find(const char *spec, const tally_about **about, void **options)
{
    spec = resolve_auto(spec);
#ifndef TALLY_HAS_MPI
    if (strcmp(spec, "mpi") == 0 || strncmp(spec, "mpi:", 4) == 0)
        return TALLY_FAIL(UNSUPPORTED,
                          "comm mpi: this build of Tally has no MPI; rebuild it with "
                          "-DTALLY_MPI=ON");
#endif
    return tally_family_open(&tally_comm_family, spec, about, options);
}

tally_status tally_launch(const char *spec, tally_body body, void *context)
{
    tally_launch_args args = {body, context};
    const tally_about *about;
    void *options;

    TALLY_TRY(find(spec, &about, &options));
    /* tally_about is the first field of tally_comm_ops. */
    const tally_comm_ops *ops = (const tally_comm_ops *)(const void *)about;
    tally_status status = ops->launch(options, tally_launch_body, &args);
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
        ops->open
            ? ops->open(options, from, c)
            : TALLY_FAIL(UNSUPPORTED,
                         "comm %s starts its own ranks: use tally_launch, or open "
                         "comm self or mpi",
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
    tally_launch_args args = {body, context};

    return tally_self_enter(tally_launch_body, &args);
}
