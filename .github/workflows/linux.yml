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
    timeout-minutes: 90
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
          dotnet-version: 10.0.x
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${PART:+"$PART"}
        env:
          PART: ${{ inputs.nightly-part }}
          PROFILE: ${{ inputs.nightly-part && 'nightly' || 'full' }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ inputs.nightly-part || 'full' }}
          path: out/ci
