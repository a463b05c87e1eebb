/* A harmless look-alike of an implant, for the test. It appends to a file ten times a second.
 * Usage: implant FILE [service|parent] */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *file;
static volatile int is_stopped;

static void beat(void) {
    while (!is_stopped) {
        FILE *out = fopen(file, "a");
        if (out) {
            fputs("cordon-look-alike\n", out);
            fclose(out);
        }
        usleep(100000);
    }
}

#ifdef _WIN32
#include <windows.h>

static void WINAPI control(DWORD request) { is_stopped |= request == SERVICE_CONTROL_STOP; }

static void WINAPI serve(DWORD count, char **words) {
    SERVICE_STATUS_HANDLE manager = RegisterServiceCtrlHandler(words[0], control);
    SERVICE_STATUS status = {SERVICE_WIN32_OWN_PROCESS, SERVICE_RUNNING, SERVICE_ACCEPT_STOP};
    SetServiceStatus(manager, &status);
    beat();
    status.dwCurrentState = SERVICE_STOPPED;
    SetServiceStatus(manager, &status);
}
#endif

int main(int count, char **words) {
    file = words[1];
#ifdef _WIN32
    if (count > 2 && !strcmp(words[2], "service"))
        return !StartServiceCtrlDispatcher((SERVICE_TABLE_ENTRY[]){{"", serve}, {0}});
    if (count > 2)
        _spawnl(_P_NOWAIT, words[0], words[0], file, NULL);
#endif
    beat();
}
