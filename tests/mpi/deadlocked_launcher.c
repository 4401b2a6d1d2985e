/* deadlocked_launcher CODE COMMAND... — starts one rank, and deadlocks before it can return CODE. */

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

extern int orte_exit_status;
int orte_exit_status; /* as in Open MPI */

int main(int count, char **words)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    if (count < 3) return 2;
    if (fork() == 0) return execvp(words[2], words + 2);
    orte_exit_status = atoi(words[1]);
    pthread_mutex_lock(&lock);
    pthread_mutex_lock(&lock);
    return 1;
}
