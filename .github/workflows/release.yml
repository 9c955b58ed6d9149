# Builds the container image and publishes both packages when a tag such as v0.3.0 is pushed.
# See "Releasing" in CONTRIBUTING.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          package-manager-cache: false
      - name: Compare package.json with the tag and the repository
        run: |
          expect() {
            actual=$(jq -r "$1" package.json)
            if [ "$actual" != "$2" ]; then
              echo "::error file=package.json::$1 must be $2, got $actual"
              exit 1
            fi
          }
          expect .version "${GITHUB_REF_NAME#v}"
          expect .repository.url "git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm run test:release

  # A separate job, because the tests download and run programs that the lockfile does not pin.
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          package-manager-cache: false
      - run: npm run build -- "$RUNNER_TEMP/packages"
      - uses: actions/upload-artifact@v5
        id: upload
        with:
          name: packages
          path: ${{ runner.temp }}/packages

  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build the image and check its version
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build --tag "hearsay:$version" .
          docker run --rm --read-only "hearsay:$version" --version | grep -Fx "$version"
          docker save --output "$RUNNER_TEMP/hearsay-$version.tar" "hearsay:$version"
      - uses: actions/upload-artifact@v5
        with:
          name: image
          path: ${{ runner.temp }}/hearsay-*.tar

  # A separate job, so that no dependency runs with the permission to publish.
  publish:
    needs: [check, pack, image]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
          registry-url: https://registry.npmjs.org
      - uses: actions/download-artifact@v6
        with:
          # Another job could replace an artifact under the same name, but not under the same ID.
          artifact-ids: ${{ needs.pack.outputs.artifact }}
          merge-multiple: true
      - name: Publish
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          version=${GITHUB_REF_NAME#v}
          case $version in *-*) tag=next ;; *) tag=latest ;; esac
          for name in hearsay-mesh hearsay; do
            # Skip a package that an earlier attempt has published, so that the job can be rerun.
            if [ -n "$(npm view "$name@$version" version 2>/dev/null)" ]; then continue; fi
            npm publish "./$name-$version.tgz" --provenance --access public --tag "$tag"
          done
