#!/bin/sh
# Installs the emulators of Google Cloud Storage and Azure Blob Storage.
set -e
GOBIN=$TOOLS/bin go install github.com/fsouza/fake-gcs-server@v1.56.1
npm install --loglevel=error --ignore-scripts --global --prefix "$TOOLS" azurite@3.38.0
