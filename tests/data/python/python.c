#include "data/python/python.h"

#include "support/expect.h"

#include <signal.h>
#include <unistd.h>

Test(python, the_child_ignores_the_signals_that_mpirun_sends_to_the_group)
{
    const tally_script script = {"def handle(request): return {}", "sys", ""};
    tally_python p = {0};
    json_auto_t *reply = NULL;

    expect_ok(tally_python_open(&p, &script, "this test"));
    cr_assert(getpgid(p.child) == getpgrp());
    kill(p.child, SIGUSR1);
    kill(p.child, SIGUSR2);
    expect_ok(tally_python_call(&p, json_object(), &reply));
    tally_python_close(&p);
}
