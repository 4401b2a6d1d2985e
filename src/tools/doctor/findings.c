/* findings.c — how a check reports a finding and words its fix. */

#include "base/digits.h"
#include "base/printable.h"
#include "tools/doctor/doctor.h"

#include <stdarg.h>
#include <stdio.h>

static const char *const level_names[] = {"ok", "warning", "wrong"};

const char *doctor_label(const doctor_check *check)
{
    return check->label ? check->label : check->name;
}

void doctor_say(doctor *d, doctor_level level, const char *fix, const char *format, ...)
{
    char said[768];
    va_list list;

    va_start(list, format);
    vsnprintf(said, sizeof said, format, list);
    va_end(list);
    d->count[level]++;
    if (d->findings.style == CLI_JSON) {
        cli_table_text(&d->findings, level_names[level]);
        cli_table_text(&d->findings, d->check->name);
        cli_table_text(&d->findings, said);
        cli_table_text(&d->findings, fix ? fix : "");
        return;
    }
    tally_printable_make(said);
    printf("%-8s %-9s %s\n", level_names[level], doctor_label(d->check), said);
    if (fix) printf("%18s -> %s\n", "", fix);
}

const char *doctor_fix_setting(doctor *d, const char *name, const char *value)
{
    if (d->launcher == TALLY_OPEN_MPI)
        return cli_format(&d->texts, "mpirun --mca %s %s", name, value);
    return cli_format(&d->texts, "export OMPI_MCA_%s=%s", name, value);
}

const char *doctor_fix_variable(doctor *d, const char *name, const char *value)
{
    if (d->launcher == TALLY_OPEN_MPI)
        return cli_format(&d->texts, "mpirun -x %s=%s", name, value);
    if (d->launcher == TALLY_HYDRA)
        return cli_format(&d->texts, "mpiexec -genv %s %s", name, value);
    return cli_format(&d->texts, "export %s=%s", name, value);
}

const char *doctor_where(doctor *d, int rank)
{
    return d->comm->nodes > 1 ? cli_format(&d->texts, " on %s", d->places[rank].host)
                              : "";
}

const char *doctor_who(doctor *d, int rank)
{
    return cli_format(&d->texts, "rank %d%s", rank, doctor_where(d, rank));
}

tally_crowd doctor_crowd(const doctor *d, int rank)
{
    return tally_binding_crowd(d->bindings, d->comm->size,
                               d->bindings[rank].place.machine);
}

int doctor_leader(const doctor *d, int node)
{
    return tally_nodes_rank(d->comm->topology, node, 0);
}

bool doctor_leads(const doctor *d, int rank)
{
    return d->comm->topology->place[rank] == 0;
}

const char *doctor_bytes(doctor *d, double bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    int k = 0;

    for (; bytes >= 1000 && k < 4; k++)
        bytes /= 1024;
    return cli_format(&d->texts, "%s %s", TALLY_DIGITS(bytes, 3), units[k]);
}
