/* exposure.c — whether MPI sends from a public address without encryption.
 *
 * MPI neither encrypts nor authenticates: see docs/SECURITY.md. */

#include "tools/doctor/doctor.h"
#include "tools/doctor/interfaces.h"

static bool is_public(uint32_t address)
{
    /* RFC 1918, 6598 (carrier-grade NAT), 3927 (link-local) and the loopback. */
    static const struct {
        uint32_t prefix;
        int bits;
    } reserved[] = {
        {0x0a000000, 8 },
        {0xac100000, 12},
        {0xc0a80000, 16},
        {0x64400000, 10},
        {0xa9fe0000, 16},
        {0x7f000000, 8 }
    };

    for (size_t k = 0; k < sizeof reserved / sizeof *reserved; k++)
        if ((address ^ reserved[k].prefix) >> (32 - reserved[k].bits) == 0)
            return false;
    return address != 0;
}

static void judge(doctor *d, const void *records)
{
    const doctor_interfaces *all = records;
    bool encrypted = !d->may_use_rdma;

    if (d->comm->nodes == 1) return;
    for (int r = 0; r < d->comm->size; r++)
        for (int k = 0; k < all[r].count; k++) {
            const doctor_interface *i = &all[r].at[k];

            if (!i->is_used || i->is_wireguard) continue;
            encrypted = false;
            if (!is_public(i->address)) continue;
            doctor_say(
                d, DOCTOR_WARNING,
                all[r].has_fabric
                    ? "select a private network: tally launch --interface SUBNET"
                    : "join the hosts with WireGuard, then: tally launch --interface wg0",
                "MPI may use the public address %u.%u.%u.%u (%s) of %s, without "
                "encryption or authentication",
                i->address >> 24, i->address >> 16 & 255, i->address >> 8 & 255,
                i->address & 255, i->name, d->places[r].host);
            return;
        }
    doctor_say(
        d, DOCTOR_OK, NULL,
        encrypted && doctor_min_mtu(all)
            ? "MPI's traffic is encrypted by WireGuard"
            : "MPI uses no public IPv4 address; it does not encrypt its traffic");
}

const doctor_check tally_check_exposure = {
    "exposure", "whether MPI uses a public address without encryption",
    sizeof(doctor_interfaces), doctor_look_at_interfaces, judge};
