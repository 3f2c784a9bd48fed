# SPDX-License-Identifier: Apache-2.0
# The directory in which the example scripts are installed. fenced.crontab looks for them
# there.
exampledir = $(docdir)/examples
nobase_dist_doc_DATA = \
	examples/README.md \
	examples/alertmanager.yml \
	examples/ansible/inventory.yaml \
	examples/ansible/roles/holdfast/defaults/main.yaml \
	examples/ansible/roles/holdfast/tasks/host.yaml \
	examples/ansible/roles/holdfast/tasks/join.yaml \
	examples/ansible/roles/holdfast/tasks/main.yaml \
	examples/ansible/roles/holdfast/tasks/policy.yaml \
	examples/ansible/roles/holdfast/tasks/server.yaml \
	examples/ansible/site.yaml \
	examples/cloud-init.yaml \
	examples/cluster.crontab \
	examples/envoy-ca.yaml \
	examples/envoy-certificate.yaml \
	examples/envoy-spire.patch \
	examples/holdfast-envoy.service \
	examples/envoy.yaml \
	examples/fenced.crontab \
	examples/holdfast-arbiter.service \
	examples/holdfast-archive.service \
	examples/holdfast-archive.timer \
	examples/holdfast-audit.service \
	examples/holdfast-etcd.service \
	examples/holdfast-notify.service \
	examples/holdfast-renew.service \
	examples/holdfast-renew.timer \
	examples/holdfast-snapshot.service \
	examples/holdfast-snapshot.timer \
	examples/holdfast.tmpfiles.conf \
	examples/kubernetes/Containerfile \
	examples/kubernetes/cronjob.yaml \
	examples/kubernetes/deployment.yaml \
	examples/kubernetes/settings.yaml \
	examples/nginx.conf \
	examples/pg-nightly.sql \
	examples/plain.crontab \
	examples/prometheus.yml \
	examples/systemd/backup.service.d/lockrun.conf \
	examples/systemd/report.service \
	examples/systemd/report.timer \
	examples/systemd/scheduler.service \
	examples/worker.c
dist_example_SCRIPTS = \
	examples/backup.sh \
	examples/cluster.sh \
	examples/entrypoint.sh \
	examples/fleet.sh \
	examples/job.sh \
	examples/loop.sh \
	examples/s3-publish.sh \
	examples/tour.sh
