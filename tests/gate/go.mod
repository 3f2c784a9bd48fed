module holdfast/gate

go 1.26.0

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/lib/pq v1.10.9
	golang.org/x/sys v0.49.0
)

require example.org/holdfast v0.0.0

require go.yaml.in/yaml/v3 v3.0.6 // indirect

replace example.org/holdfast => ../../clients/go
