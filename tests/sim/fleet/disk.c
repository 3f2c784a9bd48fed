/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated state files and worker threads; see disk.h. */
#include "tests/sim/fleet/disk.h"

#include <errno.h>
#include <stdlib.h>

#include "tests/sim/fleet/task.h"

enum { FILE_SIZE_MAX = 1024 * 1024 };

static int64_t draw_write_time(struct disk *disk)
{
    return between(&disk->random, disk->write_time / 2, disk->write_time);
}

/* ---- files --------------------------------------------------------------- */

struct sim_file {
    struct hf_durable_file file; /* Must be the first member. */
    struct disk *disk;
    struct hf_buf *content;
    /*
     * The content that is being written. Empty while no write is in progress.
     */
    struct hf_buf draft;
    int64_t written_at;
    int errnum;
};

static int file_read(struct hf_durable_file *base, struct hf_buf *to)
{
    const struct hf_buf *content = ((struct sim_file *)base)->content;

    if (!content->size)
        return ENOENT;
    return hf_buf_add(to, content->data, content->size) ? EFBIG : 0;
}

static void file_start_write(struct hf_durable_file *base,
                             const struct hf_buf *content)
{
    struct sim_file *file = (struct sim_file *)base;

    file->errnum = file->disk->full_count ? ENOSPC : 0;
    if (file->errnum || task_is_killed())
        return;
    hf_buf_init(&file->draft, FILE_SIZE_MAX);
    hf_assert(!hf_buf_add(&file->draft, content->data, content->size));
    file->written_at = world.now + draw_write_time(file->disk);
}

static void file_start_append(struct hf_durable_file *base,
                              const struct hf_buf *content)
{
    struct sim_file *file = (struct sim_file *)base;
    struct hf_buf whole = HF_BUF_INIT(FILE_SIZE_MAX);

    file->errnum = file_read(base, &whole);
    hf_assert(!hf_buf_add(&whole, content->data, content->size));
    if (!file->errnum)
        file_start_write(base, &whole);
    hf_buf_clear(&whole);
}

static int file_finish_write(struct hf_durable_file *base, bool blocks)
{
    struct sim_file *file = (struct sim_file *)base;

    if (file->draft.size && world.now < file->written_at) {
        if (!blocks)
            return EINPROGRESS;
        task_sleep(file->written_at - world.now);
    }
    if (file->draft.size && world.now >= file->written_at) {
        struct hf_buf old = *file->content;

        *file->content = file->draft;
        file->draft = old;
    }
    hf_buf_clear(&file->draft);
    return file->errnum;
}

static void file_close(struct hf_durable_file *file)
{
    (void)file_finish_write(file, true);
    free(file);
}

struct hf_durable_file *disk_open(struct disk *disk, size_t index)
{
    static const struct hf_durable_file_ops ops = {
        .read = file_read,
        .start_write = file_start_write,
        .start_append = file_start_append,
        .finish_write = file_finish_write,
        .close = file_close,
    };
    struct sim_file *file = world_alloc(sizeof(*file));

    hf_assert(index < DISK_FILES_MAX);
    file->file = (struct hf_durable_file){&ops, "a state file"};
    file->disk = disk;
    file->content = &disk->files[index];
    return &file->file;
}

void disk_wipe(struct disk *disk)
{
    for (size_t i = 0; i < DISK_FILES_MAX; i++)
        hf_buf_clear(&disk->files[i]);
}

/* ---- workers ------------------------------------------------------------- */

struct sim_worker {
    struct arbiter_worker worker; /* Must be the first member. */
    struct disk *disk;
    arbiter_worker_function *function;
    void *argument;
    struct task *loop;
    struct task *task;
    bool is_parked;
};

static bool worker_park(struct arbiter_worker *base)
{
    struct sim_worker *worker = (struct sim_worker *)base;

    if (task_is_killed())
        return false;
    worker->is_parked = true;
    task_wake(worker->loop);
    while (worker->is_parked && !task_is_killed())
        task_wait(NEVER);
    /*
     * Wait for the disk only one time in four, because a real worker does not
     * write each time it is resumed.
     */
    if (one_in(&worker->disk->random, 4))
        task_sleep(draw_write_time(worker->disk));
    return !task_is_killed();
}

static bool worker_is_parked(const struct arbiter_worker *worker)
{
    return ((const struct sim_worker *)worker)->is_parked;
}

static void worker_resume(struct arbiter_worker *base)
{
    struct sim_worker *worker = (struct sim_worker *)base;

    worker->is_parked = false;
    task_wake(worker->task);
}

static bool worker_stop(struct arbiter_worker *worker)
{
    task_kill(((struct sim_worker *)worker)->task);
    free(worker);
    return true;
}

static void run_worker(void *argument)
{
    struct sim_worker *worker = argument;

    worker->function(&worker->worker, worker->argument);
    hf_assert(task_is_killed());
}

struct arbiter_worker *disk_start_worker(struct disk *disk,
                                         arbiter_worker_function *function,
                                         void *argument)
{
    static const struct arbiter_worker_ops ops = {
        .park = worker_park,
        .is_parked = worker_is_parked,
        .resume = worker_resume,
        .stop = worker_stop,
    };
    struct sim_worker *worker = world_alloc(sizeof(*worker));

    worker->worker = (struct arbiter_worker){&ops, &disk->machine->sys};
    worker->disk = disk;
    worker->function = function;
    worker->argument = argument;
    worker->loop = task_current();
    worker->task = task_start(disk->machine, run_worker, worker);
    return &worker->worker;
}
