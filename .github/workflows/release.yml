# Attaches the files of a release to a draft, which the owner publishes. Nothing goes to a registry.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  linux:
    uses: ./.github/workflows/linux.yml

  draft:
    needs: linux
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Check that the tag is the program's version
        run: test "$GITHUB_REF_NAME" = "v$(dotnet msbuild src/Node -getProperty:Version)"
      - run: sudo apt-get update && sudo apt-get install -y rpm zip
      - run: deploy/packaging/release.sh
      - run: >
          RELEASE_FOLDER=$PWD/out/release dotnet test tests/repository/Repository.Tests -c Release --filter ReleaseTests
          -- RunConfiguration.TreatNoTestsAsError=true
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' out/release/*
        env:
          GH_TOKEN: ${{ github.token }}
