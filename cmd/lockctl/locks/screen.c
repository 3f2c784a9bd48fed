/* SPDX-License-Identifier: Apache-2.0 */
/* Full-screen output and single-key input; see screen.h. */
#include "cmd/lockctl/locks/screen.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/file.h"

/* The escape sequences that switch to the alternate screen, hide the cursor and
 * turn off line wrapping; and those that undo this. */
static const char enter_sequence[] = "\033[?1049h\033[?25l\033[?7l\033[H\033[J";
static const char leave_sequence[] = "\033[?7h\033[?25h\033[?1049l";

/* The usual signals that end a process by default. We read them from a
 * signalfd, in order to restore the terminal first. */
static const int fatal_signals[] = {
    SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGPIPE, SIGALRM,   SIGUSR1,
    SIGUSR2, SIGXCPU, SIGPROF, SIGIO,   SIGPWR,  SIGVTALRM, SIGXFSZ};

/* Writes to the terminal and ignores errors. If the terminal is gone, the next
 * screen_wait receives SIGHUP. */
static void put(const char *text, size_t size)
{
    (void)hf_write_all(STDOUT_FILENO, text, size);
}

static void read_size(struct screen *screen)
{
    struct winsize size;

    screen->rows = 24;
    screen->columns = 80;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 &&
        size.ws_col > 0) {
        screen->rows = size.ws_row;
        screen->columns = size.ws_col;
    }
}

static void enter_screen(struct screen *screen)
{
    struct termios raw = screen->former;

    /* ISIG stays on, so that ^C and ^Z still send signals. */
    raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    raw.c_cc[VMIN] = 0;
    raw.c_cc[VTIME] = 0;
    (void)tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
    put(enter_sequence, sizeof(enter_sequence) - 1);
    read_size(screen);
}

static void leave_screen(struct screen *screen)
{
    put(leave_sequence, sizeof(leave_sequence) - 1);
    (void)tcsetattr(STDIN_FILENO, TCSADRAIN, &screen->former);
}

enum hf_err screen_init(struct screen *screen, struct hf_error *error)
{
    const char *kind = getenv("TERM");
    sigset_t signals;

    memset(screen, 0, sizeof(*screen));
    if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO))
        return hf_error_set(error, HF_ERR_USAGE,
                            "not a terminal: add --batch for plain "
                            "text");
    if (!kind || !*kind || strcmp(kind, "dumb") == 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "this terminal cannot show a full screen (see "
                            "TERM): add --batch for plain text");
    if (tcgetattr(STDIN_FILENO, &screen->former))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot read the terminal settings");
    (void)sigemptyset(&signals);
    for (size_t i = 0; i < sizeof(fatal_signals) / sizeof(fatal_signals[0]);
         i++)
        (void)sigaddset(&signals, fatal_signals[i]);
    (void)sigaddset(&signals, SIGTSTP);
    (void)sigaddset(&signals, SIGWINCH);
    screen->signal_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (screen->signal_fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot wait for signals");
    (void)sigprocmask(SIG_BLOCK, &signals, &screen->former_signals);
    enter_screen(screen);
    return HF_ERR_OK;
}

void screen_clear(struct screen *screen)
{
    leave_screen(screen);
    (void)sigprocmask(SIG_SETMASK, &screen->former_signals, NULL);
    (void)close(screen->signal_fd);
}

void screen_die(int signal)
{
    sigset_t signals;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, signal);
    (void)sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)raise(signal);
}

/* Handles ^Z: restores the terminal and stops the process. When the process is
 * resumed, takes over the terminal again. */
static void suspend(struct screen *screen)
{
    sigset_t signals;

    leave_screen(screen);
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTSTP);
    (void)sigprocmask(SIG_UNBLOCK, &signals, NULL);
    (void)raise(SIGTSTP);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    (void)tcgetattr(STDIN_FILENO, &screen->former);
    enter_screen(screen);
}

void screen_draw(struct screen *screen, const struct hf_buf *picture)
{
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};
    struct hf_buf frame = HF_BUF_INIT(1 << 20);
    const char *at = picture->data;
    const char *end = at + picture->size;

    if (poll(&out, 1, 0) != 1 || !(out.revents & POLLOUT))
        return;
    (void)hf_buf_add_str(&frame, "\033[H");
    for (size_t row = 0; row < screen->rows && at < end; row++) {
        const char *stop_at = memchr(at, '\n', (size_t)(end - at));

        if (!stop_at)
            stop_at = end;
        (void)hf_buf_printf(&frame, "%s", row ? "\r\n" : "");
        (void)hf_buf_add(&frame, at, (size_t)(stop_at - at));
        (void)hf_buf_add_str(&frame, "\033[K");
        at = stop_at < end ? stop_at + 1 : end;
    }
    (void)hf_buf_add_str(&frame, "\033[J");
    if (!frame.failed)
        put(frame.data, frame.size);
    hf_buf_clear(&frame);
}

/* Reads one key, which is a single byte or the escape sequence of an arrow key.
 * Any further keys stay in the buffer for the next call. */
static enum screen_event read_key(void)
{
    char keys[4] = "";
    ssize_t size = read(STDIN_FILENO, keys, 1);

    if (size <= 0)
        return size < 0 && errno == EINTR ? SCREEN_NOTHING : SCREEN_QUIT;
    if (keys[0] == '\033' && read(STDIN_FILENO, keys + 1, 2) != 2)
        return SCREEN_NOTHING;
    if (strcmp(keys, "\033[A") == 0 || strcmp(keys, "\033OA") == 0)
        return SCREEN_UP;
    if (strcmp(keys, "\033[B") == 0 || strcmp(keys, "\033OB") == 0)
        return SCREEN_DOWN;
    switch (keys[0]) {
    case 'q':
    case 'Q':
    case 4: /* ^D */
        return SCREEN_QUIT;
    case 's':
        return SCREEN_SORT;
    case 'k':
        return SCREEN_UP;
    case 'j':
        return SCREEN_DOWN;
    default:
        return SCREEN_NOTHING;
    }
}

static enum screen_event read_signal(struct screen *screen, int *signal)
{
    struct signalfd_siginfo info;

    if (read(screen->signal_fd, &info, sizeof(info)) != sizeof(info))
        return SCREEN_NOTHING;
    if (info.ssi_signo == SIGTSTP) {
        suspend(screen);
        return SCREEN_NOTHING;
    }
    if (info.ssi_signo == SIGWINCH) {
        read_size(screen);
        return SCREEN_NOTHING;
    }
    *signal = (int)info.ssi_signo;
    return SCREEN_SIGNAL;
}

enum screen_event screen_wait(struct screen *screen, int limit_ms, int *signal)
{
    struct pollfd watched[] = {{.fd = screen->signal_fd, .events = POLLIN},
                               {.fd = STDIN_FILENO, .events = POLLIN}};

    if (poll(watched, 2, limit_ms) <= 0)
        return SCREEN_NOTHING;
    if (watched[0].revents)
        return read_signal(screen, signal);
    return read_key();
}
