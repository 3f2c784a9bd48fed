# SPDX-License-Identifier: Apache-2.0
---
# The name of the cluster.
holdfast_cluster: main
# The name in the certificate of a host.
holdfast_name: "{{ inventory_hostname | lower }}"
# The users of a host who may take locks, besides root. They must exist.
holdfast_users: []
# Servers to take out of the cluster. They must no longer be in the group holdfast_servers.
holdfast_removed_servers: []
# Whether a host without credentials takes over its name from an earlier machine, whose
# certificates are then revoked. Set it for a run after you have reinstalled a host.
holdfast_replace: false
# Whether a host that enrolls now may later leave without an alarm.
holdfast_ephemeral: false
# Whether to enroll a host on which a --key has run that all hosts will then share.
holdfast_share_keys: false
# The folder of the policy on the machine that runs Ansible, or "" to leave the policy alone.
holdfast_policy_folder: ""
# The value of the setting notify, or "" to keep the present webhooks. It is a secret.
holdfast_webhooks: ""
# Whether to apply the policy even if listed lines would stop.
holdfast_policy_force: false
