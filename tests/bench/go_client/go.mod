// SPDX-License-Identifier: Apache-2.0
module holdfast/tests/bench/go_client

go 1.26.0

require example.org/holdfast v0.0.0

require (
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	golang.org/x/sys v0.49.0 // indirect
)

replace example.org/holdfast => ../../../clients/go
