apiVersion: v2
name: tandem
description: One region of Tandem, or the witness of two regions
# Both are the version of the program. The second is the tag of the image.
version: 0.14.0
appVersion: "0.14.0"
kubeVersion: ">=1.27.0-0"
