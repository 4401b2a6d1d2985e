/* own_names.c — a program's variables with the names of functions inside libtally. */

int run_log, mpi_open, pipeline_open;
