#!/bin/sh
# Installs the emulators of Google Cloud Storage and Azure Blob Storage. Later versions of Azurite need Node 22.
set -e
GOBIN=$TOOLS/bin go install github.com/fsouza/fake-gcs-server@v1.56.1
npm install --loglevel=error --ignore-scripts --global --prefix "$TOOLS" azurite@3.35.0
