#include "comm/transport/mpi/settings.h"

#include "support/expect.h"
#include "support/system.h"

#include <stdio.h>
#include <stdlib.h>

static void expect_set(const char *name, const char *value)
{
    char found[64];

    cr_assert(tally_setting_read(name, found, sizeof found), "%s", name);
    cr_assert(eq(str, found, (char *)value), "%s", name);
}

/* HOME is a folder of ours, and the system's file sets nothing that these tests read. */
static const char *start(const char *settings)
{
    const char *root = system_make();

    setenv("HOME", root, 1);
    unsetenv("OMPI_MCA_pml");
    system_put("/.openmpi/mca-params.conf", settings);
    return root;
}

Test(settings, a_parameter_file_wins_over_our_default)
{
    start("# tally_a = 1\\n  tally_b=two words \\ntally_bc = 3\\n");
    tally_setting_default("tally_a", "ours");
    tally_setting_default("tally_b", "ours");
    cr_assert(eq(str, getenv("OMPI_MCA_tally_a"), "ours"));
    cr_assert(getenv("OMPI_MCA_tally_b") == NULL);
    expect_set("tally_b", "two words");
    expect_set("tally_bc", "3");
    system_remove();
}

Test(settings, a_variable_wins_over_a_file)
{
    start("tally_a = 1\\n");
    setenv("OMPI_MCA_tally_a", "2", 1);
    tally_setting_default("tally_a", "ours");
    expect_set("tally_a", "2");
    system_remove();
}

Test(settings, files_that_mpirun_was_given_count)
{
    const char *root = start("tally_a = 1\\n");
    char path[128];

    system_put("/tune", "-x A=1 -mca tally_a 5 -mca tally_b 6\\n");
    system_put("/others", "tally_a = 7\\n");
    snprintf(path, sizeof path, "%s/none,%s/tune", root, root);
    setenv("OMPI_MCA_mca_base_envar_file_prefix", path, 1);
    expect_set("tally_a", "5");
    expect_set("tally_b", "6");
    unsetenv("OMPI_MCA_mca_base_envar_file_prefix");
    snprintf(path, sizeof path, "%s/others", root);
    setenv("OMPI_MCA_mca_base_param_files", path, 1);
    expect_set("tally_a", "7");
    system_remove();
}

/* Debian's own file leaves ucx out; who names components has chosen. */
Test(settings, components_are_left_out_besides_others)
{
    start("pml = ^ucx\\n");
    tally_setting_exclude("pml", "cm");
    cr_assert(eq(str, getenv("OMPI_MCA_pml"), "^ucx,cm"));
    system_remove();
    start("pml = ob1\\n");
    tally_setting_exclude("pml", "cm");
    cr_assert(getenv("OMPI_MCA_pml") == NULL);
    system_remove();
    start("");
    tally_setting_exclude("tally_kind", "cm");
    cr_assert(eq(str, getenv("OMPI_MCA_tally_kind"), "^cm"));
    system_remove();
}
