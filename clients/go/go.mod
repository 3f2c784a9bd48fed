// SPDX-License-Identifier: Apache-2.0
module example.org/holdfast

go 1.26.0

require golang.org/x/sys v0.49.0

require go.yaml.in/yaml/v3 v3.0.6
