# SPDX-License-Identifier: Apache-2.0
# Helpers that build container images without a registry, and keep them below $POD_DIR.

in_storage() {
    buildah --root "$POD_DIR/images" --runroot "$POD_DIR/images.run" --storage-driver vfs "$@"
}

# image_of_folder FOLDER NAME [OPTION...]: build the image NAME from the files in FOLDER.
# The OPTIONs are those of `buildah config`.
image_of_folder() {
    local container
    container=$(in_storage from scratch)
    in_storage add -q "$container" "$1" / >/dev/null
    in_storage config --env PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:3}" "$container"
    in_storage commit -q --rm "$container" "$2" >/dev/null
}

# image_save NAME FILE: write the image to FILE as an OCI archive.
image_save() { in_storage push -q "$1" "oci-archive:$2:$1"; }
