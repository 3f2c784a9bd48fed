// SPDX-License-Identifier: Apache-2.0
// Only marks the top of the module. Each version has a file of its own beside it.
module holdfast/tests/peers/etcd
