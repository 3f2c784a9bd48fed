// SPDX-License-Identifier: Apache-2.0
// Only marks the top of the module. It is built with tests/peers/etcd/3.6.mod.
module holdfast/tests/bench/load
