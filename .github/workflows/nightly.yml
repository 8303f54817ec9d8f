name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: |
          parts=$(python3 .ci/testrun parts)
          echo "parts=$parts" >>"$GITHUB_OUTPUT"

  part:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    uses: ./.github/workflows/linux.yml
    with:
      nightly-part: ${{ matrix.part }}
