# hearsay as a container: `docker build -t hearsay . && docker run --rm --init hearsay --help`.
# See docker-compose.yml for a coordinator, its robots and their Redis.

FROM node:26.12.0-trixie-slim AS dependencies
WORKDIR /app
COPY package.json package-lock.json ./
# No install script runs. The Node that npm would bring along is an optional dependency and is left
# out: the image has its own.
RUN npm ci --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund

FROM node:26.12.0-trixie-slim
ENV NODE_ENV=production \
    LANG=C.UTF-8 \
    HEARSAY_DIR=/data
WORKDIR /app
COPY package.json LICENSE ./
COPY --from=dependencies /app/node_modules node_modules
COPY proto proto
COPY robots robots
COPY coordinator coordinator
COPY apps apps
COPY cli cli
COPY bin bin
# /data gets its owner before it becomes a volume, so that a new one belongs to the same user.
RUN mkdir .cache /data && chown node:node .cache /data && \
    ln -s /app/bin/hearsay.mjs /usr/local/bin/hearsay
USER node
# Compiled once, here: later the file system is read-only. The cache of one user is none to another.
RUN hearsay --version
VOLUME /data
# Give it --init: process 1 cannot be killed or paused from within, as robots sometimes are.
ENTRYPOINT ["hearsay"]
CMD ["--help"]
