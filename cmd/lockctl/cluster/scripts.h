/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text of the shell scripts in this folder. They are compiled into lockctl,
 * because a restore runs them on machines that need not have Holdfast.
 */
#ifndef LOCKCTL_CLUSTER_SCRIPTS_H
#define LOCKCTL_CLUSTER_SCRIPTS_H

extern const char member_login_script[];
extern const char member_restore_script[];
extern const char server_files_script[];
extern const char server_list_script[];

#endif
