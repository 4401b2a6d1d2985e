/* From the words and the environment to mpirun's command, on a host of 8 cores. */

#include "cli/elastic/snapshots.h"
#include "cli/launch/render.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#define A "127.0.0.2"
#define B "127.0.0.3"

static char line[8192];

static void forget_environment(void)
{
    clearenv();
    setenv("PATH", "/bin", 1);
    setenv("OMPI_MCA_mca_base_param_files", "/dev/null", 1);
}

TestSuite(plan, .init = forget_environment);

static void set_file(const char *variable, const char *text)
{
    char path[32];
    const int file = memfd_create(variable, 0);

    cr_assert(dprintf(file, "%s", text) >= 0);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    setenv(variable, path, 1);
}

static tally_status render(launcher_kind kind, const char *arguments)
{
    SCOPED_COMMAND words = {0};
    SCOPED_COMMAND command = {0};
    TALLY_SCOPED_STRBUF text = {0};
    launch_request r;
    launch_plan p = {.request = &r, .cores = 8, .has_all_cores = true};

    p.launcher = (mpi_launcher){&r, kind, "mpirun", "/nonexistent"};
    command_add_parsed(&words, arguments);
    tally_status status = request_read(&r, "/opt/tally", words.count, words.words);

    if (!status) status = snapshots_apply(&r);
    if (!status) status = request_check_elastic(&r);
    if (!status) status = allocation_read(&p.hosts, &p.launcher);
    if (!status) status = shell_choose(&p.shell, &p.launcher);
    if (!status) status = plan_make(&p);
    if (!status) status = plan_render(&p, &command);
    snprintf(line, sizeof line, "%s", command_quote(&command, &text));
    plan_close(&p);
    request_close(&r);
    return status;
}

static void has(const char *part)
{
    cr_assert(strstr(line, part) != NULL, "%s lacks %s", line, part);
}

static void lacks(const char *part)
{
    cr_assert(strstr(line, part) == NULL, "%s has %s", line, part);
}

Test(plan, ranks_share_the_cores)
{
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "-n 3 ./a"));
    has("--bind-to core --map-by slot:PE=2 -x OMP_NUM_THREADS=2 /opt/tally launch --rank ./a");
    expect_ok(render(LAUNCHER_HYDRA, "train"));
    has("-n 8 -bind-to core:1");
}

static void expect_allocation(const char *variable)
{
    for (launcher_kind k = LAUNCHER_OPEN_MPI_4; k <= LAUNCHER_HYDRA; k++) {
        expect_ok(render(k, "train"));
        has("-n 3 ");
        has("--host " A ":2," B ":1 ");
        expect_ok(render(k, "--host " B " train"));
        lacks(A);
    }
    unsetenv(variable);
}

Test(plan, each_scheduler_gives_its_hosts_unless_an_option_does)
{
    set_file("PBS_NODEFILE", A "\n" B "\n" A "\n");
    expect_allocation("PBS_NODEFILE");
    setenv("LSB_MCPU_HOSTS", A " 2 " B " 1 ", 1);
    expect_allocation("LSB_MCPU_HOSTS");
    setenv("LSB_HOSTS", A " " A " " B, 1);
    expect_allocation("LSB_HOSTS");
    set_file("PE_HOSTFILE", A " 2 all.q@a UNDEFINED\n" B " 1 all.q@b 0,1\n");
    expect_allocation("PE_HOSTFILE");
}

Test(plan, a_broken_allocation_is_named)
{
    setenv("LSB_MCPU_HOSTS", A " 2 " B, 1);
    expect_fail(render(LAUNCHER_HYDRA, "train"), FILE,
                "LSB_MCPU_HOSTS of LSF: expected");
    set_file("PBS_NODEFILE", "");
    expect_fail(render(LAUNCHER_HYDRA, "train"), FILE, "PBS: it lists no host");
    set_file("PBS_NODEFILE", "-v\n");
    expect_fail(render(LAUNCHER_HYDRA, "train"), FILE, "-v is not a host name");
}

Test(plan, mpirun_counts_the_slots_of_its_default_host_file)
{
    set_file("HYDRA_HOST_FILE", A ":2\n");
    expect_ok(render(LAUNCHER_HYDRA, "train"));
    lacks("-n ");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "train"));
    has("-n 8");
    set_file("OMPI_MCA_orte_default_hostfile", A " slots=2\n");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "train"));
    lacks("-n ");
    has("PRTE_MCA_prte_default_hostfile=");
}

Test(plan, other_hosts_get_absolute_paths_and_variables_but_no_credentials)
{
    setenv("HF_HOME", "/scratch", 1);
    setenv("HF_TOKEN", "secret", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A " ls -l"));
    has("-x PATH -x HF_HOME ");
    has("/opt/tally /bin/ls -l");
    lacks("-x HF_TOKEN");
    set_file("OMPI_MCA_mca_base_param_files", "mca_base_env_list = SITE=1\n");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A " train"));
    has(";HF_HOME;SITE=1");
    lacks("-x ");
}

Test(plan, the_remote_shell_has_the_arguments_of_the_site)
{
    set_file("OMPI_MCA_mca_base_param_files",
             "plm_rsh_args = -p 2222 # port\nplm_rsh_agent = absent : ssh\n");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host me@" A " train"));
    has("SHELL=ssh -p 2222 -T");
    has("LOGINS=me@" A);
    has("--host " A ":1 ");
    lacks("--host me@");
}

Test(plan, the_site_binds_unless_the_placement_is_automatic)
{
    setenv("PRTE_MCA_rmaps_default_mapping_policy", ":oversubscribe", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "-n 2 train"));
    has("--bind-to none");
    setenv("OMPI_MCA_hwloc_base_binding_policy", "core", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "-n 2 train"));
    lacks("--bind-to");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "-n auto train"));
    has("--bind-to none --map-by ppr:");
    expect_ok(render(LAUNCHER_OTHER, "-n auto train"));
    has("launch --rank --domains=");
}

Test(plan, intel_mpi_gets_slots_and_the_remote_shell_in_its_own_forms)
{
    expect_ok(
        render(LAUNCHER_INTEL, "--host " A ":4," B ":2 --remote-shell rsh train"));
    has("-n 6 -ppn 2 -hosts " A "," A "," B " ");
    has("I_MPI_HYDRA_BOOTSTRAP_EXEC=/usr/bin/env");
    lacks("HYDRA_LAUNCHER");
    expect_ok(render(LAUNCHER_INTEL, "-n 9 train"));
    has("I_MPI_PIN=0");
    lacks("-bind-to");
    setenv("I_MPI_PIN_DOMAIN", "numa", 1);
    expect_ok(render(LAUNCHER_INTEL, "-n 2 train"));
    lacks("I_MPI_PIN");
}

Test(plan, intel_mpi_gets_an_interface_only_by_its_name)
{
    expect_ok(render(LAUNCHER_INTEL, "--host " A " --interface lo train"));
    has("-iface lo ");
    expect_ok(render(LAUNCHER_INTEL, "--host " A " --interface 127.0.0.0/8 train"));
    lacks("-iface");
}

Test(plan, automatic_placement_does_not_contradict_a_ban_on_oversubscription)
{
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "-n auto --nooversubscribe train"));
    lacks("OVERSUBSCRIBE");
    setenv("OMPI_MCA_rmaps_base_no_oversubscribe", "1", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "-n auto --host " A " train"));
    lacks("OVERSUBSCRIBE");
    setenv("OMPI_MCA_rmaps_base_no_oversubscribe", "0", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "-n auto --host " A " train"));
    has(":node:OVERSUBSCRIBE");
}

Test(plan, srun_gets_the_host_of_each_task_and_no_remote_shell)
{
    expect_ok(render(LAUNCHER_SRUN, "-n 4 --host " A ":2," B " train"));
    has("--distribution arbitrary --nodelist " A "," A "," B "," A " ");
    lacks("--nodes");
    lacks("--host");
    expect_fail(render(LAUNCHER_SRUN, "--host " A " --remote-shell rsh train"), OPTION,
                "--remote-shell needs");
}

Test(plan, counts_of_slurm_repeat)
{
    setenv("COUNTS", "2(x3),1,4(x2)", 1);
    for (uint64_t node = 0; node < 7; node++)
        cr_expect(allocation_slurm_count("COUNTS", node) ==
                  (uint64_t)("2221440"[node] - '0'));
}

Test(plan, training_is_recognized_behind_a_wrapper)
{
    expect_ok(render(LAUNCHER_OPEN_MPI_5,
                     "apptainer exec a.sif tally train --snapshot-every 5"));
    has("--snapshot-every 5 --output ");
    has("tally-run-");
}

Test(plan, only_survive_turns_on_the_recovery_of_open_mpi)
{
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--survive train --snapshot-every 0"));
    has("--enable-recovery --with-ft ulfm");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--survive train --snapshot-every 5"));
    lacks("--enable-recovery");
}

Test(plan, hosts_that_differ_only_in_their_domain_stay_apart)
{
    setenv("SLURM_JOB_ID", "1", 1); /* no name is resolved */
    setenv("SLURM_JOB_NODELIST", "a", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host n.east.test,n.west.test train"));
    has("OMPI_MCA_orte_keep_fqdn_hostnames=1");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--host n.east.test,n.west.test train"));
    has("PRTE_MCA_prte_keep_fqdn_hostnames=1");
}

Test(plan, the_daemons_of_a_slurm_job_outlive_sigterm_while_it_trains)
{
    setenv("SLURM_JOB_ID", "1", 1);
    setenv("SLURM_JOB_NODELIST", "a", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A "," B " train"));
    has("OMPI_MCA_orte_launch_agent=");
    has(" launch --daemon orted");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--host " A "," B " train"));
    has("PRTE_MCA_prte_launch_agent=");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A "," B " ./program"));
    lacks("--daemon");
    setenv("OMPI_MCA_orte_launch_agent", "own", 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A "," B " train"));
    lacks("--daemon");
}

static void render_host_file(launcher_kind kind, const char *text)
{
    char arguments[64];

    set_file("FILE", text);
    snprintf(arguments, sizeof arguments, "--hostfile %s train", getenv("FILE"));
    expect_ok(render(kind, arguments));
}

Test(plan, a_host_file_in_the_form_of_another_mpi_becomes_a_list)
{
    render_host_file(LAUNCHER_OPEN_MPI_5, A ":2\n" B "\n");
    has("--host '" A ":2," B ":*'");
    lacks("hostfile");
    render_host_file(LAUNCHER_HYDRA, A " slots=2\n" B "\n");
    has("--host " A ":2," B ":1 ");
    lacks("hostfile");
    render_host_file(LAUNCHER_OPEN_MPI_4, A " slots=2 max_slots=4\n");
    has("--hostfile");
    lacks("--host ");
}

Test(plan, the_daemons_of_other_hosts_raise_their_limit_of_open_files)
{
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A " train"));
    has("OMPI_MCA_opal_set_max_sys_limits=openfiles");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--host " A " train"));
    has("PRTE_MCA_prte_set_max_sys_limits=openfiles");
    expect_ok(render(LAUNCHER_HYDRA, "--host " A ":256 train"));
    has("launch --shell");
    expect_ok(render(LAUNCHER_HYDRA, "--host " A ":64 train"));
    lacks("launch --shell");
}

static void expect_forwarded(const char *name, const char *value, bool is_forwarded)
{
    char option[64];

    setenv(name, value, 1);
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A " train"));
    snprintf(option, sizeof option, "-x %s ", name);
    (is_forwarded ? has : lacks)(option);
    snprintf(option, sizeof option, "-u %s ", name);
    expect_ok(render(LAUNCHER_HYDRA, "--host " A " train"));
    (is_forwarded ? lacks : has)(option);
    unsetenv(name);
}

Test(plan, credentials_stay_here_under_any_name)
{
    setenv("SERVICE_API_KEY", "made-up-0123456789", 1);
    setenv("DB_PASSWORD", "postgres", 1);
    expect_forwarded("HF_TOKEN_2", "a", false);
    expect_forwarded("HF_API_TOKEN_WRITE", "a", false);
    expect_forwarded("HF_APIKEY", "a", false);
    expect_forwarded("TALLY_S3_PASS", "a", false);
    expect_forwarded("HF_COPY", "postgres", false);
    expect_forwarded("HF_HEADERS", "x: made-up-0123456789", false);
    expect_forwarded("HF_OTHER", "hf_madeupmadeupmadeupmadeupmadeupmade", false);
    expect_forwarded("HF_ENDPOINT", "https://me:word@hub.test", false);
    expect_forwarded("HF_ENDPOINT", "https://word@hub.test", false);
    expect_forwarded("HF_ENDPOINT", "https://hub.test/?a=1&access_token=b", false);
    expect_forwarded("HF_PROXY", "me:word@proxy.test:3128", false);
    expect_forwarded("HF_TOKEN", "made-up\n", false);
    expect_forwarded("HF_TOKEN", "12345", false);
    expect_forwarded("HF_SIGNER", "-----BEGIN PRIVATE KEY-----\nmade-up\n", false);
    expect_forwarded("HF_STORE", "Server=db.test;Password=word", false);
    expect_forwarded("HF_STORE", "s3://me:1a/b@bucket", false);
    expect_forwarded("HF_ENDPOINT", "https://hub.test:8080/a?monkey=1", true);
    expect_forwarded("HF_HOME", "/home/me@site/postgres", true);
    expect_forwarded("HF_TOKEN_PATH", "/shared/token", true);
    expect_forwarded("HF_HUB_DISABLE_IMPLICIT_TOKEN", "1", true);
    expect_forwarded("TORCH_MAX_TOKENS", "2000000", true);
    expect_forwarded("TOKENIZERS_CACHE", "cache", true);
}

Test(plan, ordinary_variables_are_not_taken_for_credentials)
{
    setenv("DB_PASSWORD", "postgres", 1);
    setenv("TEST_TOKEN", "test", 1);
    setenv("USER", "postgres", 1);
    expect_ok(render(LAUNCHER_HYDRA, "--host " A " train"));
    lacks("USER");
    expect_forwarded("HF_SPLIT", "test", true);
    expect_forwarded("TORCH_SORT_KEY", "length", true);
    expect_forwarded("TORCH_CACHE_KEY", "made-up-0123456789-0123456789", false);
    expect_forwarded("HF_EOS_TOKEN", "<|endoftext|>", true);
    expect_forwarded("HF_PAD_TOKEN_ID", "128001", true);
    expect_forwarded("HF_DATA", "abfss://container@account.test/rows", true);
    expect_forwarded("HF_ENDPOINT", "https://hub.test:8080/model@main", true);
}

Test(plan, a_launcher_that_sends_its_environment_gets_only_named_credentials)
{
    setenv("HF_TOKEN", "made-up", 1);
    setenv("SLURM_JWT", "own", 1);
    expect_ok(render(LAUNCHER_HYDRA, "-n 2 train"));
    lacks("HF_TOKEN");
    expect_ok(render(LAUNCHER_INTEL, "--host " A " -x HF_TOKEN train"));
    lacks("HF_TOKEN");
    expect_ok(render(LAUNCHER_HYDRA, "--host " A " -genvlist PATH,HF_TOKEN train"));
    lacks("-u ");
    expect_ok(
        render(LAUNCHER_HYDRA, "--host " A " -genvlist PATH,HF_TOKEN_PATH train"));
    has("-u HF_TOKEN ");
    expect_ok(render(LAUNCHER_SRUN, "--host " A " --export=ALL train"));
    lacks("HF_TOKEN");
    setenv("SLURM_JOB_ID", "1", 1);
    for (launcher_kind k = LAUNCHER_OPEN_MPI_4; k <= LAUNCHER_SRUN; k++) {
        expect_ok(render(k, "--host " A " train"));
        has("env -u HF_TOKEN ");
        lacks("SLURM_JWT");
    }
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--host " A " -x HF_TOKEN train"));
    lacks("-u ");
}

Test(plan, only_a_launch_that_stays_on_this_host_keeps_credentials)
{
    setenv("HF_TOKEN", "made-up", 1);
    for (launcher_kind k = LAUNCHER_OPEN_MPI_4; k <= LAUNCHER_OTHER; k++) {
        expect_ok(render(k, "--host " A " train"));
        has("env -u HF_TOKEN ");
        expect_ok(render(k, "-n 1 /bin/true : --host " A " /bin/true"));
        has("env -u HF_TOKEN ");
        expect_ok(render(k, "-configfile jobs /bin/true"));
        has("env -u HF_TOKEN ");
        expect_ok(render(k, "-n 2 train"));
        (k < LAUNCHER_SRUN ? lacks : has)("-u HF_TOKEN ");
    }
}

Test(plan, each_launcher_gets_the_credentials_that_its_options_name)
{
    setenv("HF_TOKEN", "made-up", 1);
    setenv("WANDB_API_KEY", "also-made-up", 1);
    for (char *const *option = (char *[]){"-x HF_TOKEN train", "-E HF_TOKEN train",
                                          "--export=PATH,HF_TOKEN train", NULL};
         *option; option++) {
        expect_ok(render(LAUNCHER_OTHER, *option));
        has("-u WANDB_API_KEY ");
        lacks("-u HF_TOKEN ");
    }
    expect_ok(render(LAUNCHER_SRUN, "-x HF_TOKEN -x node7 train"));
    lacks("HF_TOKEN");
    has("-x node7");
}

Test(plan, an_interface_overrides_parameter_files_but_not_variables)
{
    set_file("OMPI_MCA_mca_base_param_files",
             "btl_tcp_if_include = eth9\noob_tcp_if_exclude = lo\n");
    expect_ok(render(LAUNCHER_OPEN_MPI_4, "--interface lo train"));
    has("--mca btl_tcp_if_include lo --mca oob_tcp_if_exclude ");
    lacks("exclude lo");
    set_file("OMPI_MCA_mca_base_param_files",
             "btl_tcp_if_exclude = lo\nprte_if_include = eth9\n");
    expect_ok(render(LAUNCHER_OPEN_MPI_5, "--interface lo train"));
    has("--mca btl_tcp_if_exclude ");
    has("--prtemca prte_if_include lo");
    setenv("OMPI_MCA_oob_tcp_if_include", "eth9", 1);
    expect_fail(render(LAUNCHER_OPEN_MPI_4, "--interface lo train"), OPTION,
                "remove one");
}
