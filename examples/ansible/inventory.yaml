# SPDX-License-Identifier: Apache-2.0
---
# List three or five servers, by the names under which all machines reach them.
holdfast_servers:
  hosts:
    s1:
    s2:
    s3:
holdfast_hosts:
  hosts:
    web1:
  vars:
    holdfast_users: [alice]
