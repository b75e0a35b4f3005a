# Builds the course's website and publishes it on GitHub Pages. docs/hosting.md explains how to enable it.
name: Publish the site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages
  cancel-in-progress: false

jobs:
  build:
    # A learner's clone also has this file, so a push publishes nothing until the repository's owner opts in.
    if: vars.PUBLISH_SITE == 'true' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      - name: Install the servers that come as system packages
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends rabbitmq-server gearman-job-server thrift-compiler

      # The package draws the recorded outputs, so any change to it starts an empty cache. After a change to the
      # notebooks alone, the previous cache is restored, and only the lessons whose code has changed run again.
      - uses: actions/cache@v5
        with:
          path: ${{ runner.temp }}/site-cache
          key: site-${{ hashFiles('labsupport/**', 'lessons/idl/**') }}-${{ hashFiles('solutions/**/*.ipynb') }}
          restore-keys: site-${{ hashFiles('labsupport/**', 'lessons/idl/**') }}-

      - name: Build the site
        run: python -m labsupport site --out "$RUNNER_TEMP/site" --cache "$RUNNER_TEMP/site-cache"

      - uses: actions/upload-pages-artifact@v5
        with:
          path: ${{ runner.temp }}/site

  deploy:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
