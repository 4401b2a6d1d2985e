/* transport.c — names the transport that the MPI library has selected.
 *
 * MPI has no call for this, and its control variables (MPI_T) show only what was requested.
 *
 *     Open MPI     the components that are still open after MPI_Init, which closes the others
 *     MPICH        the device in its version string, unless it was built with several
 *     Intel MPI    I_MPI_FABRICS, by default shm:ofi, if it has loaded libfabric
 *
 * UCX and libfabric choose a transport or provider of their own, which they do not publish.  The
 * variables that restrict their choice are shown. */

#include "comm/transport/mpi/transport.h"

#include "base/text.h"
#include "comm/transport/mpi/fabric.h"
#include "comm/transport/mpi/library.h"
#include "comm/transport/mpi/settings.h"

#include <dlfcn.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void append(tally_transport *t, const char *first, const char *second)
{
    size_t used = strlen(t->name);

    tally_text_append(t->name, sizeof t->name, &used, "%s%s", first, second);
}

static void append_setting(tally_transport *t, const char *label, const char *value)
{
    if (!value || !value[0]) return;
    append(t, label, value);
}

static void append_settings(tally_transport *t)
{
    const bool is_ucx = strstr(t->name, "ucx"), is_ofi = strstr(t->name, "ofi");

    if (is_ucx) append_setting(t, ", UCX_TLS=", getenv("UCX_TLS"));
    if (is_ucx) append_setting(t, ", UCX_NET_DEVICES=", getenv("UCX_NET_DEVICES"));
    if (is_ofi) append_setting(t, ", FI_PROVIDER=", getenv("FI_PROVIDER"));
}

/* ---- Open MPI ---- */

/* Closing a component removes its group of parameters (opal/mca/base/mca_base_var_group.h). */
static bool is_open(const char *framework, const char *component)
{
    int (*find)(const char *name, int *index);
    void *symbol = dlsym(RTLD_DEFAULT, "mca_base_var_group_find_by_name");
    char name[64];
    int index;

    memcpy(&find, &symbol, sizeof find);
    snprintf(name, sizeof name, "%s_%s", framework, component);
    return symbol && find(name, &index) == 0;
}

/* Version 5 has vader as an alias of sm, and leaves uct open without a device. */
static bool is_usable(const char *framework, const char *component)
{
    if (strcmp(component, "vader") == 0 && is_open(framework, "sm")) return false;
    if (strcmp(component, "uct") == 0 && !tally_fabric_is_present()) return false;
    return is_open(framework, component);
}

/* Appends the label and those of the components, which end with NULL, that are usable.  Returns
 * their number. */
static int append_open(tally_transport *t, const char *label, const char *framework,
                       const char *const *components)
{
    int count = 0;

    for (; *components; components++)
        if (is_usable(framework, *components))
            append(t, count++ ? "," : label, *components);
    return count;
}

static void identify_open_mpi(tally_transport *t)
{
    static const char *const pmls[] = {"ob1", "ucx", "cm", "yalla", "pami", NULL};
    static const char *const mtls[] = {"ofi", "psm2", "psm", "portals4", "mxm", NULL};
    static const char *const fabrics[] = {"openib", "ofi",      "uct", "usnic",
                                          "ugni",   "portals4", NULL};
    static const char *const others[] = {"tcp", "vader", "sm", "smcuda", "self", NULL};
    char provider[64];

    if (append_open(t, "pml ", "ompi_pml", pmls) != 1) {
        t->name[0] = '\0';
    } else if (is_open("ompi_pml", "ob1")) {
        const int count = append_open(t, ", btl ", "opal_btl", fabrics);

        append_open(t, count ? "," : ", btl ", "opal_btl", others);
        t->is_tcp = count == 0 && is_open("opal_btl", "tcp");
    } else if (is_open("ompi_pml", "cm")) {
        append_open(t, ", mtl ", "ompi_mtl", mtls);
        if (is_open("ompi_mtl", "ofi") &&
            tally_setting_read("mtl_ofi_provider_include", provider, sizeof provider))
            append_setting(t, ", mtl_ofi_provider_include=", provider);
    }
}

/* ---- MPICH and its derivatives ---- */

/* "MPICH Device:\tch4:ucx", "MVAPICH2 Device:\tch3:mrail" */
static void identify_device(tally_transport *t, const char *line)
{
    char device[64];

    if (sscanf(line, "Device: %63s", device) != 1) return;
    if (strchr(device, ','))
        append(t, "unknown: one of ", device);
    else
        append(t, device, "");
}

static int is_libfabric(struct dl_phdr_info *library, size_t size, void *unused)
{
    (void)size, (void)unused;
    return strstr(library->dlpi_name, "libfabric.so") != NULL;
}

static void identify_intel_mpi(tally_transport *t)
{
    const char *fabrics = getenv("I_MPI_FABRICS");

    if (!dl_iterate_phdr(is_libfabric, NULL)) return;
    append(t, fabrics ? fabrics : "shm:ofi", "");
    append_setting(t, ", I_MPI_OFI_PROVIDER=", getenv("I_MPI_OFI_PROVIDER"));
}

tally_transport tally_transport_identify(const char *version)
{
    const char *device = strstr(version, "Device:");
    tally_transport t = {.name = ""};

    if (strstr(version, "Open MPI"))
        identify_open_mpi(&t);
    else if (strstr(version, "Intel(R) MPI"))
        identify_intel_mpi(&t);
    else if (device)
        identify_device(&t, device);
    if (!t.name[0]) append(&t, "unknown", "");
    append_settings(&t);
    for (char *at = t.name; *at; at++) /* JSON needs valid UTF-8 */
        if (*at < ' ' || *at > '~') *at = '?';
    return t;
}

tally_transport tally_transport_of(const tally_comm *c)
{
    const bool is_simulated = c->ops->spend != NULL;

    return is_simulated || !tally_library_threads()[0]
               ? (tally_transport){.name = "none"}
               : tally_library_transport();
}
