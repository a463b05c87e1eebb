// SPDX-License-Identifier: MIT OR GPL-2.0-only
// What the probes use of Linux. The loader finds each field by its name in the running kernel's BTF.

typedef unsigned short u16;
typedef unsigned int u32;
typedef unsigned long long u64;

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
typedef struct { int counter; } atomic_t;
struct qstr { const char *name; };
struct dentry { struct dentry *d_parent; struct qstr d_name; };
struct vfsmount { struct dentry *mnt_root; };
struct mount { struct mount *mnt_parent; struct dentry *mnt_mountpoint; struct vfsmount mnt; };
struct path { struct vfsmount *mnt; struct dentry *dentry; };
struct super_block { u64 s_magic; };
struct inode { u16 i_mode; u64 i_ino; u32 i_generation; struct super_block *i_sb; };
struct file { struct path f_path; struct inode *f_inode; u32 f_flags, f_mode; void *private_data, *f_cred; };
struct fdtable { u32 max_fds; struct file **fd; };
struct files_struct { struct fdtable *fdt; };
struct fs_struct { struct path root, pwd; };
struct mm_struct { u64 arg_start, arg_end; struct file *exe_file; };
struct linux_binprm { const char *filename, *interp; };
struct kernfs_node { const char *name; };
struct cgroup_subsys_state { struct cgroup_subsys_state *parent; };
struct cgroup { struct cgroup_subsys_state self; struct kernfs_node *kn; };
struct css_set { struct cgroup *dfl_cgrp; };
struct cgroup_namespace { struct css_set *root_cset; };
struct nsproxy { struct cgroup_namespace *cgroup_ns; };
struct ns_common { u32 inum; };
struct pid_namespace { struct ns_common ns; struct task_struct *child_reaper; };
struct pid { u32 level; struct upid { int nr; struct pid_namespace *ns; } numbers[1]; };
struct signal_struct { atomic_t live; };
struct thread_info { u64 flags; u32 status; };
struct task_struct {
    struct thread_info thread_info;
    int pid, tgid;
    u32 flags, sessionid;
    u64 start_boottime;
    struct task_struct *group_leader, *real_parent;
    struct pid *thread_pid;
    struct mm_struct *mm;
    struct fs_struct *fs;
    struct files_struct *files;
    struct css_set *cgroups;
    struct nsproxy *nsproxy;
    struct signal_struct *signal;
};
struct in6_addr { u32 words[4]; };
struct sock_common {
    u32 skc_daddr, skc_rcv_saddr;
    u16 skc_dport, skc_family;
    struct in6_addr skc_v6_daddr, skc_v6_rcv_saddr;
};
struct sock { struct sock_common __sk_common; u16 sk_protocol; u32 sk_max_ack_backlog; struct socket *sk_socket; };
struct inet_sock { u16 inet_sport; };
struct socket { struct sock *sk; };

#if defined(TARGET_x86_64)
struct pt_regs { u64 orig_ax, di, si, dx, r10; };
#define CALL_NUMBER(regs) ((int)regs->orig_ax)
#define CALL_ARGUMENTS(regs) {regs->di, regs->si, regs->dx, regs->r10}
#define IS_32_BIT_CALL(task) (READ(task->thread_info.status) & 2)
enum { OPEN = 2, CREAT = 85, OPENAT = 257, OPEN_BY_HANDLE_AT = 304, OPENAT2 = 437, CONNECT = 42, ACCEPT = 43 };
enum { ACCEPT4 = 288, UNLINK = 87, UNLINKAT = 263, RENAME = 82, RENAMEAT = 264, RENAMEAT2 = 316 };
#elif defined(TARGET_aarch64)
struct pt_regs { u64 regs[31], orig_x0; int syscallno; };
#define CALL_NUMBER(saved) (saved->syscallno)
#define CALL_ARGUMENTS(saved) {saved->orig_x0, READ(saved->regs[1]), READ(saved->regs[2]), READ(saved->regs[3])}
#define IS_32_BIT_CALL(task) (READ(task->thread_info.flags) & 1 << 22)
// A negative number stands for a call that this architecture lacks.
enum { OPEN = -2, CREAT = -3, OPENAT = 56, OPEN_BY_HANDLE_AT = 265, OPENAT2 = 437, CONNECT = 203, ACCEPT = 202 };
enum { ACCEPT4 = 242, UNLINK = -4, UNLINKAT = 35, RENAME = -5, RENAMEAT = 38, RENAMEAT2 = 276 };
#endif
#pragma clang attribute pop

enum { AF_INET = 2, AF_INET6 = 10, IPPROTO_TCP = 6, IPPROTO_UDP = 17, IPPROTO_MPTCP = 262 };
enum { ENOENT = 2, ETIMEDOUT = 110, ECONNREFUSED = 111, EHOSTUNREACH = 113, EINPROGRESS = 115, ERESTARTSYS = 512 };
enum { MAX_ERRNO = 4095, AT_FDCWD = -100, AT_REMOVEDIR = 0x200, S_IFMT = 0170000, S_IFREG = 0100000, PF_KTHREAD = 0x200000 };
enum { FMODE_READ = 1, FMODE_WRITE = 2, FMODE_EXEC = 0x20, FMODE_CREATED = 0x100000 };
enum { PROC_MAGIC = 0x9fa0, SYSFS_MAGIC = 0x62656572, CGROUP_MAGIC = 0x27e0eb, CGROUP2_MAGIC = 0x63677270 };
enum { ARRAY = 2, PERCPU_ARRAY = 6, LRU_HASH = 9, RINGBUF = 27, BPF_F_MMAPABLE = 1024 };
enum { BPF_RB_AVAIL_DATA = 0, BPF_RB_NO_WAKEUP = 1, BPF_RB_FORCE_WAKEUP = 2 };

// None of these helpers can change a process, a file or a packet.
static void *(*const map_lookup)(void *map, const void *key) = (void *)1;
static long (*const map_update)(void *map, const void *key, const void *value, u64 flags) = (void *)2;
static long (*const map_delete)(void *map, const void *key) = (void *)3;
static u64 (*const current_pid_tgid)(void) = (void *)14;
static u64 (*const current_uid_gid)(void) = (void *)15;
static struct task_struct *(*const current_task)(void) = (void *)35;
static u64 (*const current_cgroup_id)(void) = (void *)80;
static long (*const read_user)(void *to, u32 size, const void *from) = (void *)112;
static long (*const read_kernel)(void *to, u32 size, const void *from) = (void *)113;
static long (*const read_user_text)(void *to, u32 size, const void *from) = (void *)114;
static long (*const read_kernel_text)(void *to, u32 size, const void *from) = (void *)115;
static u64 (*const jiffies)(void) = (void *)118;
static u64 (*const boot_ns)(void) = (void *)125;
static long (*const ring_output)(void *ring, void *data, u64 size, u64 flags) = (void *)130;
static u64 (*const ring_query)(void *ring, u64 flags) = (void *)134;

// The value at a place in the kernel's memory, or zero if the address is invalid.
#define READ(place) ({ __auto_type from = &(place); typeof(*from) value; read_kernel(&value, sizeof value, from); value; })
// The verifier knows the types of a hook's arguments, and allows plain loads through them. Those are many times faster.
#define LOAD(is_typed, place) (is_typed ? (place) : READ(place))
enum { UNTYPED, TYPED };
#define OFFSET(type, field) __builtin_preserve_field_info(((type *)0)->field, 0)
// Keeps the compiler from checking the bounds of one copy of a value and using another, which the verifier rejects.
#define PIN(variable) asm volatile("" : "+r"(variable))
#define SECTION(name) __attribute__((section(name), used))
#define INLINE static inline __attribute__((always_inline))
// The verifier checks such a function once, and not at each call. Linux 5.10 lets it take only numbers.
#define GLOBAL __attribute__((noinline)) int
#define MAP(name, kind, key_type, value_type, entries, flags) struct { \
    int (*type)[kind], (*key_size)[sizeof(key_type)], (*value_size)[sizeof(value_type)]; \
    int (*max_entries)[entries], (*map_flags)[flags]; \
} name SECTION(".maps")
