name: Set up
description: Installs the tools of a workflow in its container
inputs:
  workflow:
    description: ci, nightly or release
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 22
    - id: tools
      if: inputs.workflow != 'ci'
      uses: mamba-org/setup-micromamba@v2
      with:
        environment-file: .ci/tools.yml
        init-shell: none
    - run: .ci/setup "$WORKFLOW"
      shell: bash
      env:
        WORKFLOW: ${{ inputs.workflow }}
        TOOLS_PREFIX: ${{ steps.tools.outputs.environment-path }}
