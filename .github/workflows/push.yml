name: Push

on:
  push:
    branches: ['**']
  pull_request:

permissions:
  contents: read

concurrency:
  group: push-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    uses: ./.github/workflows/linux.yml

  quick-tests:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      # With CI set, tests would demand the programs that .ci/run installs on Linux.
      - shell: pwsh
        run: |
          Remove-Item Env:CI
          ./build.ps1 test --blame-hang-timeout 10m --blame-hang-dump-type none
