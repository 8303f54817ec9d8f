# .ci/run, for the other workflows.
name: Linux

on:
  workflow_call:
    inputs:
      nightly-part:
        description: A part of the nightly set; empty for the ordinary run.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    # Longer than the build and the hang timeout of .ci/testrun/runner.py together, so that a hanging test is named.
    timeout-minutes: 150
    # The tests use Debian 12's servers, mounts and network namespaces.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${PART:+"$PART"}
        env:
          PART: ${{ inputs.nightly-part }}
          PROFILE: ${{ inputs.nightly-part && 'nightly' || 'full' }}
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ inputs.nightly-part || 'full' }}
          path: out/ci
